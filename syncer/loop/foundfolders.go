package loop

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/tempname"
)

// This file makes one revision of a folder that is moved into the tree, or copied there without a pause.
// Its paths are parked until it is listed and read, and has rested. Then one batch takes all of them.

// minFolderRest is how long a folder that has just appeared must get no new file. One that has grown for longer must rest as
// long as that, up to Config.Settle, because a large copy stalls now and then. After Config.Burst it need not rest.
const minFolderRest = 100 * time.Millisecond

// maxFolderChanges and maxFolderBytes bound the batch of one folder. Each node keeps a changeset in memory
// until its last part, and has 64 MB for those of all authors.
const (
	maxFolderChanges = 1 << 17
	maxFolderBytes   = 24 << 20
)

// Listing reports directories that have just appeared, or that a scan has found in the place of another one.
// The hints of their content follow, and then Listed.
type Listing struct {
	Dirs []manifest.Path
	// Moved has the ctime of those that were renamed, or got their attributes, after the last change of their entries.
	// It only tells which temporary names are content.
	Moved map[manifest.Path]int64
}

// Listed reports that the scans of some directories have ended, and all their hints were sent before.
type Listed struct{ Dirs []manifest.Path }

func (Listing) event() {}
func (Listed) event()  {}

// foundFolder is a directory of the disk that the log lacks or that has replaced a committed one, with everything below it.
type foundFolder struct {
	top         manifest.Path
	since       time.Time
	grown       time.Time // when a file event last reported a new path; zero: none has, so the folder need not rest
	unlisted    pathSet
	unread      *work   // the last path whose look it has waited for, or nil
	parked      pathSet // may have paths that have left since
	isRechecked bool    // its busy files have got another look since it has last grown
	isReplaced  bool    // see replacedfolders.go
	isReady     bool    // it was complete, and waits only for other folders

	movedAt map[manifest.Path]int64 // see Listing.Moved
}

// foundFolders has the topmost folders that may still be incomplete.
type foundFolders struct {
	byTop map[manifest.Path]*foundFolder
	since time.Time // from then on there have been some
}

// findFolder returns the record of the new folder that has a directory. It is nil if the directory is committed.
func (l *Loop) findFolder(dir manifest.Path) *foundFolder {
	if !l.view.Manifest.Entry(dir).Absent() || l.isNeverFound(dir) {
		return nil
	}
	if f := atOrAbove(l.found.byTop, dir); f != nil {
		return f
	}
	return l.found.add(l.topOfNew(dir), l.now)
}

// isNeverFound reports whether the paths of a directory do not wait for each other.
// A first import has its own batches, and the gateways of a shared directory have met the folder already.
func (l *Loop) isNeverFound(dir manifest.Path) bool {
	isImported := l.firstImport.open || l.firstImport.has(dir)
	return isImported || l.location.sharedAt(dir) || tempname.IsChallenge(dir)
}

func (all *foundFolders) add(top manifest.Path, now time.Time) *foundFolder {
	if len(all.byTop) == 0 {
		*all = foundFolders{byTop: map[manifest.Path]*foundFolder{}, since: now}
	}
	f := &foundFolder{top: top, since: now, movedAt: map[manifest.Path]int64{}}
	all.byTop[top] = f
	return f
}

// topOfNew returns the topmost path at or above a new one that is not committed.
func (l *Loop) topOfNew(p manifest.Path) manifest.Path {
	if p.Dir() == "" || !l.view.Manifest.Entry(p.Dir()).Absent() {
		return p
	}

	for i := range len(p) { // from the top, because each path of a deep new folder has many new directories above it
		if p[i] == '/' && l.view.Manifest.Entry(p[:i]).Absent() {
			return p[:i]
		}
	}
	return p
}

func (l *Loop) listing(ev Listing) {
	for _, dir := range ev.Dirs {
		f := l.findReplacedFolder(dir)
		if f == nil {
			f = l.findFolder(dir)
		}
		if f == nil {
			continue
		}

		f.grown, f.isReady = l.now, false
		f.unlisted.add(dir)
		if movedAt, isMoved := ev.Moved[dir]; isMoved {
			f.movedAt[dir] = movedAt
		}
	}
}

func (l *Loop) listed(ev Listed) {
	for _, dir := range ev.Dirs {
		for p := dir; p != ""; p = p.Dir() {
			if f := l.found.byTop[p]; f != nil {
				f.unlisted.drop(dir)
			}
		}
	}
}

// noteGrowth takes a file event. A file that was read once does not count, because it may be a log.
func (l *Loop) noteGrowth(w *work) {
	if f := atOrAbove(l.found.byTop, w.path); f != nil && !f.grown.IsZero() && w.obs.Result == 0 {
		f.grown, f.isRechecked, f.isReady = l.now, false, false
	}
}

// isInFoundFolder keeps the new paths of a folder together, and the edits of a replaced one.
func isInFoundFolder(f waitFacts) (wait, bool) {
	folder := atOrAbove(f.found.byTop, f.w.path)
	return wait{}, folder != nil && (folder.isReplaced || !f.position.latest.IsZero())
}

// cameWithFolder reports whether a path with a temporary name is content of a found folder, and no file of a running writer.
// That holds if it is older than the move of a directory above it, or if a copy has given it an old time.
func (all *foundFolders) cameWithFolder(w *work) bool {
	f := atOrAbove(all.byTop, w.path)
	hasTimes := w.obs.Stamp.CTime != 0 // a directory has none, and comes as the parent of its files
	if f == nil || f.grown.IsZero() || !hasTimes {
		return false
	}

	for dir := w.path.Dir(); dir != ""; dir = dir.Dir() {
		if movedAt, isMoved := f.movedAt[dir]; isMoved && w.obs.Stamp.CTime < movedAt && !tempname.IsDir(dir) {
			return true
		}
	}
	isOld := w.obs.Stamp.MTime < f.since.Add(-TemporaryDelay).UnixNano()
	return isOld && w.obs.Entry.Kind == manifest.File && tempname.MayBeContent(w.path)
}

// folderIsFound makes all edits wait for a moment, because they may need the files of a new folder.
func folderIsFound(f waitFacts) (wait, bool) {
	until := f.found.since.Add(f.cfg.Settle)
	return wait{until: until}, len(f.found.byTop) > 0 && f.now.Before(until)
}

// restedAt returns when a folder will have rested.
func (f *foundFolder) restedAt(cfg Config) time.Time {
	if f.grown.IsZero() {
		return time.Time{}
	}
	rest := min(max(minFolderRest, f.grown.Sub(f.since)), cfg.Settle)
	return lists.Earliest(f.grown.Add(rest), f.since.Add(cfg.Burst))
}

// awaitsLook reports whether a path is about to be read, or to be told from a restored backup. One that a program keeps busy is not.
func (w *work) awaitsLook() bool {
	switch {
	case w.dropped:
		return false
	case w.state == waiting:
		return w.waits().cause == byInquiry
	}
	return w.state == looking || w.state == lookDue && !w.stuck()
}

// isUnread reports whether the folder of a path waits for its look. It does not wait for a held path.
func (l *Loop) isUnread(w *work) bool {
	if !w.awaitsLook() {
		return false
	}
	_, isHeld := l.notes.get(w.path)
	return !isHeld
}

// awaitListing reports whether the scan of a new directory has yet to end.
func (all *foundFolders) awaitListing() bool {
	for _, f := range all.byTop {
		if len(f.unlisted) > 0 {
			return true
		}
	}
	return false
}

// readsFolderOf reports whether a folder is still being listed or read that may have the files which are missing since some time.
// Only its looks can tell a rename from a loss, however long they take. A folder that keeps growing does not count.
func (l *Loop) readsFolderOf(firstMissing time.Time) bool {
	for _, f := range l.found.byTop {
		cameLater := f.since.After(firstMissing.Add(l.cfg.Settle))
		keepsGrowing := f.grown.After(firstMissing.Add(l.cfg.Burst))
		if cameLater || keepsGrowing {
			continue
		}

		isLastUnread := f.unread != nil && l.isUnread(f.unread)
		if len(f.unlisted) > 0 || isLastUnread || l.works.anyUnder(f.top, l.isUnread) {
			return true
		}
	}
	return false
}

// parkFolderAgain parks the queued top of a folder if another look has taken one of its files out of the queue. It reports whether it did.
func (l *Loop) parkFolderAgain(top *work) bool {
	isDivided := l.works.countUnder(top.path, l.cfg.FolderChanges) == l.cfg.FolderChanges
	again := l.found.byTop[top.path]
	hasParkedFile := again != nil && len(again.parked) > 0
	if isDivided || !hasParkedFile && !l.works.anyUnder(top.path, l.isUnread) || l.findFolder(top.path) == nil {
		return false
	}

	l.proposals.drop(top.path)
	return !l.queueOrPark(top, position{latest: l.now})
}

// isComplete reports whether a folder may be proposed. A command that waits shows that its writer has ended.
func (l *Loop) isComplete(f *foundFolder) bool {
	isGrowing := len(f.unlisted) == 0 && l.now.Before(f.grown.Add(l.cfg.Settle))
	if isGrowing && len(f.parked) >= l.cfg.FolderChanges {
		return true
	}

	top := l.works.byPath[f.top]
	isAwaited := top != nil && top.proposal.urgent
	if at := f.restedAt(l.cfg); l.now.Before(at) && !isAwaited {
		l.timers.wakeBy(at)
		return false
	}
	if len(f.unlisted) > 0 || f.unread != nil && f.unread.awaitsLook() {
		return false
	}

	mayRecheck := !f.isRechecked && !f.grown.IsZero()
	f.unread, f.isRechecked = nil, true
	for w := range l.works.under(f.top) {
		if mayRecheck && w.stuck() { // a slow copy may just have closed it
			l.recheck(w)
		}
		if l.isUnread(w) {
			f.unread = w
		}
	}
	return f.unread == nil
}

// completeFolders returns the tops of the folders that may be proposed now, in path order.
func (l *Loop) completeFolders() (tops []manifest.Path) {
	var incomplete []*foundFolder // of the replaced ones
	for _, f := range l.found.byTop {
		f.isReady = f.isReady || l.isComplete(f)
		if f.isReplaced && !f.isReady {
			incomplete = append(incomplete, f)
		}
	}

	for top, f := range l.found.byTop {
		if f.isReady && !l.awaitsReplaced(f, incomplete) {
			tops = append(tops, top)
		}
	}
	slices.SortFunc(tops, manifest.Compare)
	return tops
}

// releaseFound queues the paths of the complete folders.
func (l *Loop) releaseFound() {
	for _, top := range l.completeFolders() {
		paths := l.found.byTop[top].parked.sorted()
		paths = slices.DeleteFunc(paths, func(p manifest.Path) bool { return !l.proposals.parked.has(p) })
		if l.found.byTop[top].isReplaced && len(paths) > 0 {
			l.replaced.tops.add(top)
			l.replaced.until = l.now.Add(maxDeletionWaits * l.cfg.Settle)
		}
		delete(l.found.byTop, top)

		var latest time.Time // all of them follow the same deletions
		for _, p := range paths {
			latest = lists.Latest(latest, l.works.get(p).waits().position.latest)
		}
		for _, p := range paths {
			w := l.works.get(p)
			if isNew := !w.waits().position.latest.IsZero(); isNew {
				w.record().position.latest = latest
			}
			l.askParkedAgain(w)
		}
	}
}

// folder adds the queued paths below a directory that is committed or in b, as far as they fit into one changeset.
// A link to a file of the same folder need not wait for it.
func (bb *batchBuilder) folder(top manifest.Path, b *batch) {
	q := &bb.l.proposals
	var moved manifest.Path
	for _, w := range bb.l.inOrderOfBatch(top) {
		isLink := q.links.has(w.path)
		switch {
		case b.hasLargestFolder(bb.l.cfg):
			return
		case b.in.has(w.path), !bb.parentExists(w.path, b):
		case !isLink && !q.small.has(w.path) && !q.big.has(w.path):
		case bb.replacesDir(w):
		case isLink && manifest.LeadsTo(w.path, w.obs.Entry.LinkTarget()).Under(top), !bb.waits(w, b):
			bb.add(w.path, b)
			if _, isMoved := bb.l.deletions.moves.from[w.path]; isMoved && moved == "" {
				moved = w.path
			}
		}
	}

	if moved != "" {
		bb.oldDirs(moved, b)
	}
}

// hasLargestFolder reports whether b is full even for the rest of a folder.
func (b *batch) hasLargestFolder(c Config) bool {
	return len(b.changes) >= c.FolderChanges || b.bytes >= maxFolderBytes
}

// isNewFolder reports whether a queued path is the top of a folder that one batch takes. A large import is divided by size alone.
func (bb *batchBuilder) isNewFolder(w *work) bool {
	l := bb.l
	return w.obs.Entry.IsDir() && !l.firstImport.large && l.view.Manifest.Entry(w.path).Absent() && l.topOfNew(w.path) == w.path
}

// folderWithBigFile proposes the new folder of a big file in a batch of its own, if that folder is queued.
func (bb *batchBuilder) folderWithBigFile(file manifest.Path) {
	top := bb.l.topOfNew(file)
	if top == file || !bb.l.proposals.small.has(top) || !bb.isNewFolder(bb.l.works.get(top)) {
		return
	}

	var b batch
	bb.take(top, &b)
	if len(b.changes) > 0 {
		bb.l.send(b)
	}
}
