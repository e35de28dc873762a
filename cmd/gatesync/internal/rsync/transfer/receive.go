package transfer

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/store/saved"
	"github.com/gatesync/gatesync/manifest"
)

// receiver changes a destination.
type receiver struct {
	session
	listing listing
	items   []*item
	byPath  map[string]*item
	summer  summer

	to           destination
	root         *root
	stagedPrefix string               // begins the names of staged files
	touched      map[string]*existing // the directories that were written to; not nil: as one was before it was made writable

	data    dataDir
	records records
	dirty   bool   // the records have changed
	resumes bool   // the last run was cut
	secret  string // keeps a web server from being asked for staged files

	id       string             // of the run
	saved    map[string]savings // by data directory
	backups  map[string]bool    // the paths that -b has made
	arriving int64              // the bytes that are yet to be staged
}

// receive runs the receiver's side of a transfer.
func (s session) receive() error {
	entries, l, err := s.readList()
	if err != nil {
		return err
	}
	var totals Totals
	for _, e := range entries {
		totals.Add(*e)
	}
	s.report(Event{What: Listed, Totals: &totals})
	if len(entries) > 0 || strings.HasSuffix(s.Destination, "/") {
		r := &receiver{
			session: s, listing: l, byPath: make(map[string]*item, len(entries)), summer: newSummer(), touched: map[string]*existing{},
			root: &root{dirs: map[string]*os.File{}, followed: map[string]bool{}, key: s.host.key},
			id:   saved.RunAt(time.Now()), saved: map[string]savings{}, backups: map[string]bool{},
		}
		if err := r.run(entries); err != nil {
			return err
		}
	}
	return s.peer.send(message{Ask: askNothing})
}

func (s session) readList() (entries []*Entry, _ listing, err error) {
	var m message
	for m.Listing == nil {
		if m, err = s.peer.receive(); err != nil {
			return nil, listing{}, err
		}
		if entries = append(entries, m.Entries...); len(entries) > maxEntries {
			return nil, listing{}, Errorf(ExitUnsupported, "the source has more than %d entries; copy it in parts", maxEntries)
		}
	}
	if s.local != nil {
		entries = <-s.local
	} else if err = checkList(entries); err == nil && s.Pull {
		err = s.checkRequested(entries)
	}
	if err == nil {
		err = s.assignOwners(entries, *m.Listing)
	}
	return entries, *m.Listing, err
}

func (r *receiver) run(entries []*Entry) error {
	defer func() {
		r.root.close()
		release(r.data.lock)
	}()
	if err := r.open(entries); err != nil {
		return err
	}
	if err := r.survey(entries); err != nil {
		return err
	}
	r.limitToKey()
	if err := r.checkOverlap(); err != nil {
		return err
	}
	extras := r.findExtras()
	if err := r.compare(extras); err != nil {
		return err
	}
	extras = r.permitted(extras)
	if !r.DeleteAfter {
		r.announceDeletions(extras)
	}
	if r.DryRun {
		for _, it := range r.items {
			r.announce(it)
		}
	} else if err := r.change(extras); err != nil {
		return err
	}
	if r.DeleteAfter {
		r.announceDeletions(extras)
	}
	return nil
}

// open finds the destination and its records, and creates it if it is missing.
func (r *receiver) open(entries []*Entry) (err error) {
	if r.to, err = r.destinationOf(entries); err != nil {
		return err
	}
	key, err := filepath.Abs(r.to.dir)
	if err != nil {
		return err
	}
	if err := r.host.key.check(r.to.dir); err != nil {
		return err
	}

	if r.data, err = r.openDataDir(key); err != nil {
		return err
	}
	if _, err := os.Stat(r.to.dir); err == nil { // the run that had the lock may have made it
		r.to.missing = false
	}
	machine, _ := os.Hostname() // it only tells the users of a shared mount apart
	r.stagedPrefix = fmt.Sprintf("%s-copy-%x", manifest.MarkerDir, sumOf(machine + cmp.Or(r.data.path, rand.Text()))[:4])
	r.root.real, r.records = realpath.Of(r.to.dir), readCache[records](r.data.records)
	if r.records.Brought == nil {
		r.records.Brought, r.dirty = map[string]brought{}, true
		if err := r.inheritPushes(key, entries); err != nil {
			return err
		}
	}
	r.findCut()

	if err := r.checkMounts(entries); err != nil {
		return err
	}
	if err := r.checkBackupDir(); err != nil {
		return err
	}

	if r.to.missing {
		r.records.Brought, r.records.Guard, r.dirty = map[string]brought{}, guardMemory{}, true
		if err := r.create(entries); err != nil || r.DryRun {
			return err
		}
	}
	if r.root.top, err = r.host.key.open(pathTo(r.to.dir, true), unix.O_PATH|unix.O_DIRECTORY); err != nil {
		return fmt.Errorf("%s: %w", r.to.dir, err)
	}
	return nil
}

func (r *receiver) create(entries []*Entry) (err error) {
	mode := fs.ModePerm
	if len(entries) > 0 && entries[0].Path == "" {
		mode &= fs.FileMode(r.Chmod.Apply(entries[0].Mode, true, r.host.Umask)) | 0o700
	}
	if !r.DryRun {
		err = r.to.create(r.host.key, r.MakePath, mode)
	}
	if err == nil && r.to.rename == "" {
		r.report(Event{What: Created, Text: strings.TrimRight(r.to.dir, "/")})
	}
	return err
}

func (r *receiver) fail(it *item, err error) {
	it.skipped = true
	r.warn(it.Path, err)
}

// warn reports a failure, if err is one.
func (r *receiver) warn(path string, err error) {
	if err != nil {
		r.report.text(Failed, "%s: %v", cmp.Or(path, "."), err)
	}
}

// request names files to the sender.
func (r *receiver) request(what ask, wants []want) error {
	for len(wants) > 0 {
		n := 0
		for size := 0; n < len(wants) && size < pieceSize; n++ {
			size += 8 + len(wants[n].Signature)
		}
		if err := r.peer.queue(message{Wants: wants[:n]}); err != nil {
			return err
		}
		wants = wants[n:]
	}
	return r.peer.send(message{Ask: what})
}

// compare gets the sums of both ends, and decides about each item.
func (r *receiver) compare(extras []*extra) error {
	wants := make([]want, 0, len(r.items))
	for _, it := range r.items {
		if !it.skipped && it.mayBeEqual() {
			wants = append(wants, want{Index: it.index})
		}
	}
	if err := r.request(askSums, wants); err != nil {
		return err
	}
	began := time.Now()
	for _, it := range r.items {
		if !it.skipped && it.old != nil {
			r.identify(it.old)
		}
	}
	for _, x := range extras {
		if r.records.Brought[x.Path].Sum != "" { // any other is an edit
			r.identify(x.existing)
		}
	}
	if err := r.readSums(wants); err != nil {
		return err
	}
	for _, it := range r.items {
		it.change = r.changeOf(it)
		if it.isEqual() && it.old.stamp.settled(began) {
			r.remember(it.Path, brought{it.sum, it.old.stamp})
		} else if it.isEqual() {
			r.remember(it.Path, brought{Sum: it.sum})
		}
	}
	return context.Cause(r.peer.ctx)
}

// readSums reads the answer to askSums.
func (r *receiver) readSums(wants []want) error {
	for len(wants) > 0 {
		m, err := r.peer.receive()
		if len(m.Sums) == 0 || len(m.Sums) > len(wants) {
			return cmp.Or(err, errProtocol)
		}
		for i, content := range m.Sums {
			r.items[wants[i].Index].sum = content
		}
		wants = wants[len(m.Sums):]
	}
	return nil
}

// identify sets the sum of an entry, if it can be read.
func (r *receiver) identify(old *existing) {
	switch known := r.records.Brought[old.Path]; {
	case old.IsLink():
		old.sum = linkSum(old.Link)
	case !old.IsFile() || r.peer.ctx.Err() != nil:
	case known.Stamp == old.stamp:
		old.sum = known.Sum
	default:
		f, err := r.root.open(old.Path, unix.O_RDONLY)
		if err != nil {
			return
		}
		defer release(f)
		err = r.summer.copy(io.MultiWriter(r.summer, r.peer.sink()), f, old.Size)
		content := r.summer.take()
		if err == nil {
			old.sum = content
		}
	}
}

func (r *receiver) remember(path string, b brought) {
	if r.records.Brought[path] != b && !r.restores {
		r.records.Brought[path], r.dirty = b, true
	}
}

// permitted returns the deletions that the guard and --max-delete allow.
func (r *receiver) permitted(extras []*extra) []*extra {
	if len(extras) == 0 && !r.Delete {
		return nil
	}
	if len(extras) > 0 || len(r.records.Guard.AddedInHold) > 0 {
		r.dirty = true // the guard's memory may change
	}

	allowed := len(extras)
	guardIsOff := r.AllowMassDelete || r.LimitDeletions
	if guardIsOff || len(extras) == 0 {
		r.records.Guard = guardMemory{}
	} else if r.records.Guard.judge(r.items, extras, r.hasHiddenInCommon()) {
		allowed = 0
		r.holdDeletions(extras)
	}
	if limit := max(r.MaxDelete, 0); r.LimitDeletions && allowed > limit {
		r.report(Event{What: Limited, Count: int64(allowed - limit)})
		allowed = limit
	}

	// An entry that stays keeps the new one with its path from being placed.
	for _, x := range extras[allowed:] {
		if x.blocks != nil && !x.blocks.skipped {
			r.fail(x.blocks, errInTheWay)
		}
	}
	return extras[:allowed]
}

// hasHiddenInCommon reports whether the destination has one of the paths that the rules exclude at the source.
func (r *receiver) hasHiddenInCommon() bool {
	return slices.ContainsFunc(r.listing.Hidden, func(path string) bool {
		if !filepath.IsLocal(path) {
			return false
		}
		old, _ := r.root.look(path) // an unreadable path shows nothing
		return old != nil
	})
}

// holdDeletions reports the files that the guard keeps. A source of empty directories must not replace files either.
func (r *receiver) holdDeletions(extras []*extra) {
	for _, x := range extras {
		if !x.IsDir() {
			r.report(Event{What: Held, Text: x.Path})
		}
	}
	for _, it := range r.items {
		replacesFile := it.IsDir() && it.old != nil && !it.existed()
		if replacesFile && !it.skipped {
			it.skipped = true
			r.report(Event{What: Held, Text: it.Path})
		}
	}
}

func (r *receiver) announce(it *item) {
	if !it.dropped() && (it.change != 0 || r.ListUnchanged) {
		e := *it.Entry
		e.Path = it.shown
		r.report(Event{What: Changed, Entry: e, Change: it.change, Count: int64(len(r.items) - it.index - 1)})
	}
}

func (r *receiver) announceDeletions(extras []*extra) {
	for _, x := range extras {
		r.report(Event{What: Deleted, Entry: x.Entry})
	}
}
