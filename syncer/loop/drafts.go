package loop

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
	"github.com/gatesync/gatesync/syncer/tempname"
)

// This file keeps edits from the log until their writer has finished (Config.Drafts). The gateway's planner decides when that is.
// Such a path is delayed like a temporary name, but only after the guards have judged it.

// refillFactor times Config.BusyAfter is how long a program may take to fill a file that it has emptied.
const refillFactor = 3

// busyWrites is in how many seconds a path must be written to count as changing constantly.
const busyWrites = 4

// Draft sums up the unfinished edits of a tree.
type Draft struct {
	Path manifest.Path // the first one, or "" if there is none; a routine one only if all are
	Last time.Time     // the last write, except for files that change constantly
	// Lacks is true if a file is removed, emptied or still open. A rename does not count.
	Lacks    bool
	Routine  bool             // all are directories, or files that Config.IsRoutine names
	Others   *[]manifest.Path // the paths that are not routine; nil if there are none, or without Config.IsRoutine
	Finished time.Time        // all writes up to then are finished
	Writes   *[]Write         // of all files and links; nil if there are none, or without Config.IsRoutine
}

// Write is the last write of an unfinished file or link.
type Write struct {
	Path      manifest.Path
	Content   manifest.Digest // zero for a removal
	At        time.Time
	IsRoutine bool
}

// Finished says that the writes up to a time form a whole edit. It has no effect after a later write.
type Finished struct{ UpTo time.Time }

func (Finished) event() {}

// series is what is known about the recent writes of one path.
type series struct {
	first, last time.Time
	seconds     int            // in which it was written
	entry       manifest.Entry // of the last look that could read it
	inUse       bool           // a program has opened it since
	short       bool           // it is missing, or has not regained its size after it was emptied
	shortSince  time.Time      // when it was first short
}

type drafts struct {
	events   map[manifest.Path]time.Time // the last file event since a look could read the path
	series   map[manifest.Path]*series
	aside    map[manifest.Path]series // see NoteAside
	open     pathSet                  // the unfinished paths
	last     time.Time
	finished time.Time
	gatherBy time.Time // until then, proposals wait for the looks at the finished edit
	sum      *Draft    // nil: outdated
}

// writeSigns is what one look and the file events before it show of a write to a path.
type writeSigns struct {
	at        time.Time // of the last file event, or else of the look
	read      bool      // the look could read the path, and is still current
	differs   bool      // the path has another entry than before
	rewritten bool      // a program has written the file, perhaps with the same content
	fleeting  bool      // the path had an event and is gone, and no step of this node explains that
}

// noteWrite records what a look shows of a write, before its work takes the look.
func (l *Loop) noteWrite(w *work, obs Observation) {
	agreed, _ := l.anc.Get(w.path)
	signs := l.signsOfWrite(w, obs, agreed)

	if signs.differs || signs.rewritten || signs.fleeting {
		l.touches.add(w.path, signs.at)
	}
	if signs.differs && obs.Entry.IsLeaf() && !obs.Ignored && !obs.Entry.Same(agreed.Entry) {
		l.streaks.wrote(w.path, signs.at)
	}
	if signs.read {
		delete(l.drafts.events, w.path)
	}
	if !l.belongsToDraft(w, obs, signs) {
		return
	}

	// A slow program must not keep a removal from its time. But without such a time, it may be a person who saves again and again.
	spansPauses := len(l.drafts.open) > 0 && l.cfg.IsRoutine == nil
	s := l.drafts.seriesOf(w.path, signs.at, l.cfg.BusyAfter, spansPauses)
	if signs.read {
		s.saw(obs.Entry, agreed.Entry)
	} else if obs.Result == Busy && w.trouble.tries == 0 {
		s.inUse = agreed.Entry.HasContent()
	}
	l.drafts.wrote(w.path, s, l.cfg.BusyAfter)
}

// signsOfWrite compares a look with the newest earlier knowledge of its path: the last look, a note, or the ancestor.
func (l *Loop) signsOfWrite(w *work, obs Observation, agreed Ancestor) writeSigns {
	was, stamp := agreed.Entry, agreed.Stamp
	if w.obs.Result != 0 {
		was, stamp = w.obs.Entry, w.obs.Stamp
	} else if n, noted := l.notes.get(w.path); noted {
		was = n.Entry
	}

	signs := writeSigns{at: l.now}
	signs.read = !w.again && obs.Result != Busy && obs.Result != Unreadable
	signs.differs = signs.read && !obs.Entry.Same(was)

	// Only a file event reveals a write that leaves the entry as it was.
	if at, witnessed := l.drafts.events[w.path]; witnessed {
		stampChanged := obs.Entry.IsLeaf() && obs.Stamp.CTime != stamp.CTime
		signs.at = at
		signs.rewritten = !was.IsDir() && (!signs.read || stampChanged)
		signs.fleeting = obs.Result == Gone && w.step == nil
	}
	return signs
}

// belongsToDraft reports whether a write is kept from the log until its writer has finished.
func (l *Loop) belongsToDraft(w *work, obs Observation, signs writeSigns) bool {
	written := signs.differs || signs.rewritten
	if !l.cfg.Drafts || !written {
		return false
	}

	awaited := w.proposal.urgent && (w.proposal.entry == nil || !signs.differs)
	exempt := obs.Ignored || tempname.IsChallenge(w.path)
	alreadyFinished := signs.at.Before(l.drafts.finished)
	return !awaited && !exempt && !alreadyFinished
}

// seriesOf returns the series to which a write belongs.
func (d *drafts) seriesOf(p manifest.Path, at time.Time, busyAfter time.Duration, spansPauses bool) *series {
	s := cmp.Or(d.series[p], &series{})
	if at.Sub(s.last) >= busyAfter && (!spansPauses || s.last.IsZero()) {
		s.first, s.seconds, s.shortSince = at, 0, time.Time{}
	}
	if at.Unix() != s.last.Unix() {
		s.seconds++
	}
	d.series[p], s.last = s, at
	return s
}

func (s *series) saw(e, agreed manifest.Entry) {
	grows := s.entry.IsLeaf() && e.Size > s.entry.Size
	s.short = agreed.IsLeaf() && (e.Absent() || e.Kind == manifest.File && e.Size < agreed.Size && (e.Size == 0 || grows))
	s.entry = e
	s.inUse = false
	if s.short {
		s.shortSince = cmp.Or(s.shortSince, s.last)
	}
}

// constant reports whether a program writes the path all the time, so that it will not finish.
func (s *series) constant(busyAfter time.Duration) bool {
	return busyAfter > 0 && s.seconds >= busyWrites &&
		s.last.Sub(s.first) >= busyAfter && s.last.Sub(s.shortSince) >= refillFactor*busyAfter
}

func (d *drafts) wrote(p manifest.Path, s *series, busyAfter time.Duration) {
	constant := s.constant(busyAfter)
	if constant && !s.short {
		s.shortSince = time.Time{}
		d.close(p)
		return
	}
	if !constant && s.last.After(d.last) {
		d.last = s.last
	}
	d.open.add(p)
	d.sum = nil
}

// close lets a path go on.
func (d *drafts) close(p manifest.Path) {
	if d.open.has(p) {
		d.open.drop(p)
		d.sum = nil
	}
}

// forget ends the series of a path that is unfinished.
func (d *drafts) forget(p manifest.Path) {
	if d.open.has(p) {
		delete(d.series, p)
		d.close(p)
	}
}

func isUnfinished(f waitFacts) (wait, bool) { return wait{}, f.drafts.open.has(f.w.path) }

// editIsUnread keeps the files of a finished edit in one batch.
func editIsUnread(f waitFacts) (wait, bool) {
	return wait{until: f.drafts.gatherBy}, f.now.Before(f.drafts.gatherBy) && f.works.stillLooking()
}

// awaitsWriter delays an edit that its writer may not have finished, and reports whether it did. A first import has no gateway to harm.
func (l *Loop) awaitsWriter(w *work) bool {
	if l.rulings[w.path] != 0 || w.isNeededAsParent() || l.firstImport.open || l.firstImport.has(w.path) {
		l.drafts.forget(w.path)
	}
	if !l.mustWait(afterJudgement, w) {
		return false
	}
	l.unjudged.missing.drop(w.path)
	return true
}

// finishDrafts lets all unfinished edits go on together.
func (l *Loop) finishDrafts(upTo time.Time) {
	d := &l.drafts
	if d.last.After(upTo) {
		return
	}
	d.finished = upTo
	l.releaseDrafts(time.Time{})
}

// finishDraftsOf lets the edits go on for which a command answers. A command that answers only for its own writes leaves
// Draft.Finished as it is, because that finishes the edits of all trees.
func (l *Loop) finishDraftsOf(command Recheck) {
	if command.Since.IsZero() {
		l.finishDrafts(l.now)
		return
	}
	l.releaseDrafts(command.Since)
}

// predates reports whether a path is unfinished, and was last written before some time.
func (d *drafts) predates(p manifest.Path, since time.Time) bool {
	return d.open.has(p) && d.writtenAt(p).Before(since)
}

// writtenAt returns when the author has last written an unfinished path. Its return after NoteAside is no write.
func (d *drafts) writtenAt(p manifest.Path) time.Time {
	if d.hasReturned(p) {
		return d.aside[p].last
	}
	return d.series[p].last
}

func (d *drafts) hasReturned(p manifest.Path) bool {
	was, wasAside := d.aside[p]
	return wasAside && was.entry.Same(d.series[p].entry)
}

// NoteAside remembers some unfinished edits that are about to leave the disk for a while. It reports whether any is unfinished.
func (l *Loop) NoteAside(paths []manifest.Path) bool {
	d := &l.drafts
	aside := map[manifest.Path]series{}
	for _, p := range paths {
		if d.open.has(p) {
			aside[p] = series{entry: d.series[p].entry, last: d.writtenAt(p)}
		}
	}
	d.aside = aside
	return len(aside) > 0
}

// WasAsideWrittenSince reports whether one of the edits of NoteAside was written since some time.
func (l *Loop) WasAsideWrittenSince(since time.Time) bool {
	for _, s := range l.drafts.aside {
		if !s.last.Before(since) {
			return true
		}
	}
	return false
}

// releaseDrafts lets the paths go on together that were written since some time.
func (l *Loop) releaseDrafts(since time.Time) {
	d := &l.drafts
	d.sum = nil
	for p, s := range d.series {
		if d.predates(p, since) {
			continue
		}

		if d.hasReturned(p) {
			delete(d.aside, p)
		}
		if d.open.has(p) {
			d.gatherBy = l.now.Add(l.cfg.Settle)
		}
		if w := l.works.get(p); w != nil && w.delayed() {
			l.lookNow(w) // a command in another tree may be faster than the file event of the last write
			if !w.missingSince.IsZero() {
				l.awaitJudgement(p)
			}
		}

		d.forget(p)
		if l.now.Sub(s.last) > l.cfg.BusyAfter {
			delete(d.series, p)
		}
	}
}

// draft returns the present summary.
func (l *Loop) draft() Draft {
	d := &l.drafts
	if d.sum != nil {
		return *d.sum
	}
	d.sum = &Draft{Last: d.last, Finished: d.finished}
	removed := map[deletions.Content]int{}
	var others []manifest.Path
	for p := range d.open {
		d.sum.Path = min(cmp.Or(d.sum.Path, p), p)
		a, _ := l.anc.Get(p)
		if l.cfg.IsRoutine != nil && !l.isRoutine(p, a.Entry) {
			others = append(others, p)
		}

		switch s := d.series[p]; {
		case s.short && s.entry.Absent():
			removed[deletions.ContentOf(a.Entry)]++
		case s.short, s.inUse:
			d.sum.Lacks = true
		case s.entry.IsLeaf():
			removed[deletions.ContentOf(s.entry)]--
		}
	}
	d.sum.Routine = l.cfg.IsRoutine != nil && len(d.open) > 0 && len(others) == 0
	if len(others) > 0 {
		d.sum.Path, d.sum.Others = slices.Min(others), &others
	}

	if writes := l.unfinishedWrites(); len(writes) > 0 {
		d.sum.Writes = &writes
	}

	for _, n := range removed {
		d.sum.Lacks = d.sum.Lacks || n > 0
	}
	return *d.sum
}

// isRoutine reports whether an unfinished path may go on after a time. A directory alone gives a gateway nothing to load.
func (l *Loop) isRoutine(p manifest.Path, agreed manifest.Entry) bool {
	isDir := l.drafts.series[p].entry.IsDir() || agreed.IsDir()
	return isDir || l.cfg.IsRoutine(p)
}

func (l *Loop) unfinishedWrites() (writes []Write) {
	if l.cfg.IsRoutine == nil {
		return nil
	}

	for _, p := range l.drafts.open.sorted() {
		agreed, _ := l.anc.Get(p)
		if s := l.drafts.series[p]; !s.entry.IsDir() && !agreed.Entry.IsDir() {
			writes = append(writes, Write{Path: p, Content: s.entry.Digest, At: s.last, IsRoutine: l.cfg.IsRoutine(p)})
		}
	}
	return writes
}

// `gatesync held` shows these like guards. No note has them.
const (
	GuardUnfinished Guard = "unfinished" // an edit has waited for its writer for long
	GuardReload     Guard = "reload"     // another tree keeps the gateway from loading this one
)
