package syncer

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

const (
	// scanShare bounds the cost of periodic scans. The pause between two scans is
	// at least this many times as long as the last scan took (half a percent).
	scanShare = 200
	// limitedInterval is the scan interval of a tree that cannot be watched
	// completely.
	limitedInterval = 5 * time.Second
	// scanRetryInterval is the pause after a failed scan.
	scanRetryInterval = time.Second
)

// scanner compares the tree with the stamps of the ancestor, and posts hints for
// paths that may differ. It decides nothing, so a slow scan, or a change during a
// scan, does no harm. One scan runs at a time. Scans of single directories (new
// or moved ones) come before complete scans, and repeated requests lead to one
// scan.
type scanner struct {
	s    *Syncer
	wake await.Signal

	mu     sync.Mutex
	whole  bool
	dirs   map[manifest.Path]bool
	asked  uint64 // number of complete scans that were requested …
	ended  uint64 // … and number of the last one that has ended
	failed error  // error of the last complete scan
	last   ScanStatus
	done   await.Broadcast

	// Owned by run:
	unread    []loop.Trouble // directories that could not be listed
	retryAt   time.Time      // when they are tried again, zero: not planned
	retries   int            // how often they were tried again in a row
	wholeNext bool           // single directories were scanned last, so a requested complete scan comes next
}

// ScanStatus describes the last complete scan.
type ScanStatus struct {
	Ended   time.Time
	Took    time.Duration
	Entries int
}

// request asks for the scan of a directory, or with "" for a complete scan. It
// returns the ticket of the last requested complete scan.
func (sc *scanner) request(dir manifest.Path) (ticket uint64) {
	sc.mu.Lock()
	if dir == "" {
		sc.whole = true
		sc.asked++
	} else {
		sc.dirs[dir] = true
	}
	ticket = sc.asked
	sc.mu.Unlock()
	sc.wake.Send()
	return ticket
}

// scanLater implements worktree.Hooks.ScanLater. A request after the tree has closed does nothing.
func (s *Syncer) scanLater(dir manifest.Path, after time.Duration) {
	time.AfterFunc(after, func() {
		s.scanner.request(dir)
		s.inbox.hint(dir)
	})
}

// wait waits for the end of a requested complete scan, and returns its error.
func (sc *scanner) wait(ctx context.Context, ticket uint64) error {
	for {
		next := sc.done.Next()
		sc.mu.Lock()
		over, err := sc.ended >= ticket, sc.failed
		sc.mu.Unlock()
		if over {
			return err
		}
		if _, err := receive(ctx, sc.s.closed, next); err != nil {
			return err
		}
	}
}

func (sc *scanner) status() ScanStatus {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	return sc.last
}

// run scans on request and periodically. Requests for single directories never
// delay a complete scan that is due.
func (sc *scanner) run(ctx context.Context) {
	ended := time.Now() // end of the last complete scan
	for ctx.Err() == nil {
		now := time.Now()
		next := ended.Add(sc.pause())
		if !next.After(now) {
			sc.request("")
		}
		if !sc.retryAt.IsZero() && !sc.retryAt.After(now) {
			for _, d := range sc.unread {
				sc.request(d.Path)
			}
			sc.retryAt = time.Time{}
		}
		scanned, whole := sc.next(ctx)
		if whole {
			ended = time.Now()
		}
		if scanned {
			continue
		}
		if !sc.retryAt.IsZero() && sc.retryAt.Before(next) {
			next = sc.retryAt
		}
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
		case <-time.After(time.Until(next)):
		case <-sc.wake:
		}
	}
}

// tryAgain plans when directories that could not be listed are tried again.
func (sc *scanner) tryAgain() {
	if len(sc.unread) == 0 {
		sc.retryAt, sc.retries = time.Time{}, 0
		return
	}
	if sc.retryAt.IsZero() {
		sc.retryAt = time.Now().Add(loop.Backoff(scanRetryInterval, sc.s.cfg.ScanInterval, sc.retries))
		sc.retries++
	}
}

// pause returns how long to wait before the next periodic scan.
func (sc *scanner) pause() time.Duration {
	d := sc.s.cfg.ScanInterval
	if sc.s.watcher.trouble() != "" {
		d = min(d, limitedInterval)
	}
	sc.mu.Lock()
	defer sc.mu.Unlock()
	if sc.failed != nil {
		return scanRetryInterval
	}
	if !sc.s.scans() {
		return never
	}
	return max(d, scanShare*sc.last.Took)
}

// next does the next requested scan, if there is one.
func (sc *scanner) next(ctx context.Context) (scanned, whole bool) {
	sc.mu.Lock()
	var dirs map[manifest.Path]bool
	var ticket uint64
	switch {
	case len(sc.dirs) > 0 && !(sc.whole && sc.wholeNext):
		dirs, sc.dirs = sc.dirs, map[manifest.Path]bool{}
		sc.wholeNext = true
	case sc.whole:
		sc.whole, sc.wholeNext, ticket = false, false, sc.asked
	default:
		sc.mu.Unlock()
		return false, false
	}
	sc.mu.Unlock()

	start, find := time.Now(), sc.s.tree.Root().Finding()
	complete := ticket > 0 && sc.loopHasRoot(ctx, find)
	entries, err := sc.scan(ctx, dirs)
	if err != nil && ctx.Err() == nil && !errors.Is(err, worktree.ErrRootLost) {
		sc.s.logger.Warn("a scan has failed; the next one tries again", "err", err)
	}
	sc.mu.Lock()
	if ticket > 0 {
		sc.ended, sc.failed = ticket, err
		if err == nil {
			sc.last = ScanStatus{Ended: time.Now(), Took: time.Since(start), Entries: entries}
		}
	}
	sc.mu.Unlock()
	if complete && err == nil {
		sc.s.inbox.post(rootEvent{Event: loop.Scanned{Unread: slices.Clone(sc.unread)}, find: find})
	}
	if len(dirs) > 0 {
		sc.s.inbox.post(loop.Listed{Dirs: slices.Collect(maps.Keys(dirs))})
	}
	sc.tryAgain()
	sc.done.Send()
	return true, ticket > 0
}

// loopHasRoot reports whether the loop has learned of a finding of the root. Until then its ancestors may be those of
// another directory, and a scan can overlook missing files. Another scan follows each finding.
func (sc *scanner) loopHasRoot(ctx context.Context, find uint64) bool {
	known, err := ask(ctx, sc.s, func(*loop.Loop) uint64 { return sc.s.finding })
	return err == nil && known == find
}

// scan compares directories with the ancestor and posts hints. Without
// directories it compares the whole tree.
func (sc *scanner) scan(ctx context.Context, dirs map[manifest.Path]bool) (entries int, err error) {
	g, done, err := sc.s.tree.Root().BorrowVerified()
	if err != nil {
		return 0, err
	}
	defer done()
	known, err := ask(ctx, sc.s, (*loop.Loop).Expected)
	if err != nil {
		return 0, err
	}
	if len(dirs) == 0 {
		sc.s.watcher.scanBegins(g.FS)
		defer sc.s.watcher.scanEnds()
	}
	w := &walk{ctx: ctx, s: sc.s, fs: g.FS}
	had := sc.unread
	if len(dirs) == 0 {
		err = w.compare("", known.Ancestors)
	}
	for d := range dirs {
		w.hints = append(w.hints, d)
		err = errors.Join(err, w.compare(d, known.Ancestors))
	}
	unread := w.unread
	w.unread = nil
	for _, d := range unread { // the error may have been temporary
		err = errors.Join(err, w.compare(d.Path, known.Ancestors))
	}
	if err != nil {
		return w.entries, err
	}
	for _, p := range known.Noted { // the path may agree with the ancestor again, or not exist any more
		unread := slices.ContainsFunc(w.unread, func(t loop.Trouble) bool { return p.Under(t.Path) })
		if !unread && (len(dirs) == 0 || manifest.UnderAny(p, dirs)) {
			w.hints = append(w.hints, p)
		}
	}
	if err := sc.s.tree.Root().Verify(g); err != nil {
		return w.entries, err // an emptied root looks like many deletions
	}
	if len(w.swapped) > 0 {
		sc.s.inbox.post(loop.Listing{Dirs: w.swapped})
		defer sc.s.inbox.post(loop.Listed{Dirs: w.swapped})
	}
	sc.s.inbox.hint(w.hints...)
	sc.unread = w.unread
	if len(dirs) > 0 {
		sc.unread = append(slices.DeleteFunc(slices.Clone(had), func(t loop.Trouble) bool {
			return manifest.AtOrUnderAny(t.Path, dirs)
		}), w.unread...)
		if len(had) > 0 && len(sc.unread) == 0 {
			sc.request("") // only a complete scan can report that everything was read
		}
	}
	return w.entries, nil
}

// walk is one scan. It goes through the tree and the ancestor side by side, both
// in path order.
type walk struct {
	ctx     context.Context
	s       *Syncer
	fs      vfs.FS
	hints   []manifest.Path // paths that may differ
	swapped []manifest.Path // directories that are not the ones of their ancestors
	unread  []loop.Trouble  // directories that could not be listed
	entries int
	closed  map[manifest.Path]bool // the unread directories of the running compare
}

// compare compares everything below dir.
func (w *walk) compare(dir manifest.Path, anc *loop.AncestorMap) error {
	w.closed = map[manifest.Path]bool{}
	lister := worktree.Lister{Ignore: w.s.cfg.Ignore, List: w.list, Visit: w.visit}
	return lister.Run(dir, anc)
}

// visit compares one path with its ancestor. A path that no tree can hold has none, so a look informs the operator.
func (w *walk) visit(p manifest.Path, st vfs.Stat, was loop.Ancestor) error {
	if st.Kind == 0 { // it was not listed
		if !manifest.UnderAny(p, w.closed) && !w.s.cfg.Ignore.Match(p, was.Entry.IsDir()) {
			w.hints = append(w.hints, p)
		}
		return nil
	}
	w.entries++
	isSwapped := st.Kind == manifest.Dir && was.Entry.IsDir() && was.Stamp.Ino != 0 && st.Ino != was.Stamp.Ino && !w.s.onMount()
	if isSwapped {
		w.swapped = append(w.swapped, p)
	}
	if isSwapped || !w.s.tree.Unchanged(st, was) || was.Entry.IsTreeLink() { // the other tree may have moved
		w.hints = append(w.hints, p)
	} else {
		w.s.tree.NoteAccess(p, st, was.Entry)
	}
	return nil
}

// list returns the entries of a directory. It sets the watch first. So either
// the listing or an event reports a file that is made at this moment.
func (w *walk) list(dir manifest.Path) ([]vfs.Entry, error) {
	if err := w.ctx.Err(); err != nil {
		return nil, err
	}
	pulse.Busy(w.ctx, pulse.Short) // each directory is progress
	w.s.watcher.add(dir)
	names, err := w.fs.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, vfs.ErrNotDir):
		return nil, nil // everything below it is missing
	case err != nil && dir != "":
		// The content of the directory is unknown. A look at it informs the
		// operator.
		w.s.logger.Warn("cannot list a directory", "path", dir, "err", err)
		w.hints = append(w.hints, dir)
		w.unread = append(w.unread, loop.Trouble{Path: dir, Why: err.Error()})
		w.closed[dir] = true
		return nil, nil
	}
	return names, err
}
