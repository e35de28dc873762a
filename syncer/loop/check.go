package loop

import (
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/manifest"
)

// This file is about edits that the check of the settings refuses (hooks.check). Such an
// edit is not proposed. It stays on this disk with a note.
//
// A refusal is about a whole tree: the committed files with all refused edits. So the refused
// edits are checked again, as one batch, whenever that tree has changed. The check also reads
// what the loop cannot see, such as ignored files. So they are also checked again after each
// complete scan, which includes the first one of a run, and after growing pauses.

const (
	minRecheckInterval     = 2 * time.Second
	maxRecheckInterval     = 5 * time.Minute
	ignoredRecheckInterval = 5 * time.Second
)

// refusals are the edits that the check has refused, and the state of their next check.
type refusals struct {
	// seen has each path whose note isRechecked. The value is its last look, or nil.
	seen    map[manifest.Path]*Observation
	due     bool      // what the check would see may have changed since it ran
	looking bool      // the paths are looked at, so that no outdated edit is checked
	batch   uint64    // of the newest check
	at      time.Time // when the next check is due without a change; zero: not planned
	pauses  int       // how often that time has come since the last change

	awaited   bool   // a scan has made the check due, and `wait` begins with a scan
	since     uint32 // with awaited: the loop's newest mark at that scan
	overtaken bool   // with awaited: another batch has gone first, so the next one is this check

	approved pathSet // an operator had approved these before the check refused them
	// unconfirmed has the deletions of an earlier run, until two looks of this run have found them.
	// The file may have come back since its note was saved.
	unconfirmed pathSet
}

// newRefusals finds the refused edits among the saved notes.
func newRefusals(saved map[manifest.Path]Note) refusals {
	r := refusals{seen: map[manifest.Path]*Observation{}, unconfirmed: pathSet{}}
	for p, n := range saved {
		r.noted(p, n)
		if n.isRechecked() && n.Entry.Absent() {
			r.unconfirmed.add(p)
		}
	}
	return r
}

// noted keeps the list of paths in step with the notes. The zero Note means that p has none.
func (r *refusals) noted(p manifest.Path, n Note) {
	_, was := r.seen[p]
	switch {
	case n.isRechecked() && !was:
		r.seen[p] = nil
	case !n.isRechecked() && was:
		delete(r.seen, p)
		delete(r.approved, p)
		delete(r.unconfirmed, p)
		r.changed()
	}
}

// looked keeps the look at a refused path, so that an unchanged file is not read again.
func (r *refusals) looked(obs *Observation) {
	if _, refused := r.seen[obs.Path]; refused {
		r.seen[obs.Path] = obs
		delete(r.unconfirmed, obs.Path)
	}
}

// changed records that the check would see another tree than at its last run.
func (r *refusals) changed() { r.due, r.pauses, r.at = true, 0, time.Time{} }

// scanned makes the check due, and includes it in each wait that begins after the mark.
func (r *refusals) scanned(mark uint32) {
	if r.due = true; !r.awaited {
		r.awaited, r.since = true, mark
	}
}

// ignoredChanged brings the next check forward. It does not begin at once, because a log file in
// the tree changes all the time.
func (r *refusals) ignoredChanged(now time.Time, timers *timerHeap) {
	if r.at.After(now.Add(ignoredRecheckInterval)) {
		r.at = now.Add(ignoredRecheckInterval)
		timers.add(r.at, "")
	}
}

// keepApproval takes the approval of a refused path out of the rulings, because an approval does not overrule the check.
func (r *refusals) keepApproval(p manifest.Path, rulings map[manifest.Path]Verb) {
	if rulings[p] != Approve {
		return
	}
	delete(rulings, p)
	r.approved.add(p)
}

// needsApproval reports whether a refused edit may not be proposed, because the tree takes only approved edits.
func (r *refusals) needsApproval(p manifest.Path, tree *readOnlyEdits) bool {
	return tree.closed() && !r.approved.has(p)
}

// holdProposal ends the proposal of a path with a note.
func (l *Loop) holdProposal(w *work, n Note) {
	c, _ := l.view.Manifest.Get(w.path)
	n.Entry, n.Base = *w.proposal.entry, c.Revision
	n = l.keepWithSuccessor(w.path, n)
	l.note(w.path, n)
	l.progress.noteRefused(w.path, n.Entry)
	l.refusals.looked(w.obs)
	l.refusals.keepApproval(w.path, l.rulings)
	w.trouble.tries, w.trouble.why, w.proposal.failed, w.proposal.asParent = 0, "", false, false
	l.wakeBelow(w, false) // they may be what the directory lacked
	if w.again || w.otherRoot {
		w.otherRoot = false
		l.lookNow(w)
		return
	}
	l.enter(w, known) // the log may have changed the path meanwhile, so it is decided again
	l.ready.add(w.path)
}

// Passed says that the check has passed some changes, which are proposed next.
type Passed struct{ Changes []manifest.Change }

// CheckAgain makes the next check of the refused edits due now.
type CheckAgain struct{}

func (Passed) event()     {}
func (CheckAgain) event() {}

// passed ends the refusal of some edits. Their commit may wait for a rollout, and the rollout for a reload.
func (l *Loop) passed(ev Passed) {
	for _, c := range ev.Changes {
		if n := l.notes.at(c.Path); n.isRechecked() && n.Entry.Same(c.New) {
			l.notes.passed.add(c.Path)
			l.notes.touch(c.Path)
			if w := l.works.get(c.Path); w != nil {
				w.unsettledSince = 0 // each running wait includes it
			}
		}
	}
}

// checkAnswered takes the answer to a batch, before its paths do.
func (l *Loop) checkAnswered(ev Proposed, paths []manifest.Path) {
	r := &l.refusals
	if ev.isRefused() {
		l.notes.passed, l.notes.sum = pathSet{}, nil
	}
	switch {
	case ev.Batch != r.batch:
		r.overtaken = r.awaited
		// Two batches that were checked at the same time may pass together.
		r.due = r.due || ev.isRefused() && len(l.proposals.batches) > 0
	case !ev.isRefused():
		// The refusal has ended. If the batch was not committed, its paths go on like other edits.
		for _, p := range paths {
			if r.approved.has(p) && l.rulings[p] == 0 {
				l.rulings[p] = Approve
			}
			if _, refused := r.seen[p]; refused {
				l.forget(p)
			}
		}
	}
}

// mayRecheck reports whether there are refused edits that this tree could propose.
func (l *Loop) mayRecheck() bool {
	return len(l.refusals.seen) > 0 && (!l.readOnly.closed() || len(l.refusals.approved) > 0) && !l.root.joiner()
}

// awaitsRecheck reports whether a wait that began at a mark includes a check that has not begun.
func (l *Loop) awaitsRecheck(mark uint32) bool {
	return l.refusals.awaited && l.refusals.since < mark && l.mayRecheck() && l.mayAct() && !l.root.paused && len(l.drafts.open) == 0
}

// prepareRecheck takes the next step towards checking the refused edits again, and reports whether they are
// the next batch. New edits go first, because the executor checks them together with the refused ones.
func (l *Loop) prepareRecheck() bool {
	r := &l.refusals
	if len(r.seen) == 0 && len(l.proposals.batches) == 0 {
		*r = refusals{seen: r.seen}
	}
	if !l.mayRecheck() {
		return false
	}
	if !r.at.IsZero() && !l.now.Before(r.at) {
		r.due, r.at = true, time.Time{}
		r.pauses++
	}
	if r.at.IsZero() {
		r.at = l.now.Add(backoff.Delay(minRecheckInterval, maxRecheckInterval, r.pauses))
		l.timers.add(r.at, "")
	}
	free := l.proposals.laneFree(l.view.Last())
	switch {
	case !r.due:
	case len(l.drafts.open) > 0, !r.overtaken && (len(l.proposals.batches) > 0 || !free):
		r.looking = false
	case !r.looking:
		r.looking = true
		for p := range r.seen {
			if l.works.get(p) == nil {
				l.lookNow(l.recheckWork(p))
			}
		}
	}
	return r.looking && free && r.decided(l.works)
}

// recheckWork begins the work on a refused path. After a scan, each running `wait` includes it.
func (l *Loop) recheckWork(p manifest.Path) *work {
	w := l.works.ensure(p)
	if l.refusals.awaited {
		w.unsettledSince = 0
	}
	return w
}

// decided reports whether each refused path has been looked at and decided, or is stuck.
func (r *refusals) decided(works *workMap) bool {
	for p := range r.seen {
		if w := works.get(p); w != nil && !w.stuck() {
			return false
		}
	}
	return true
}

// takeRefused adds a refused edit to b. Its note stays until the check has passed it.
func (bb *batchBuilder) takeRefused(c manifest.Change, b *batch) {
	bb.l.recheckWork(c.Path).obs = bb.l.refusals.seen[c.Path]
	b.add(c)
}

// isIdleRefusal reports whether a refused edit is still on the disk, has no work, and may be proposed.
func (l *Loop) isIdleRefusal(p manifest.Path) bool {
	obs := l.refusals.seen[p]
	return obs != nil && l.works.get(p) == nil && obs.Entry.Same(l.notes.at(p).Entry) && !l.refusals.needsApproval(p, &l.readOnly)
}

// refusedEdits returns all refused edits if their next check is due, because a part of them may not pass.
func (bb *batchBuilder) refusedEdits() batch {
	l, r, b := bb.l, &bb.l.refusals, batch{whole: true}
	if !l.prepareRecheck() {
		return b
	}
	fitting := l.fittingRefusals()
	idle := slices.DeleteFunc(slices.Clone(fitting), func(c manifest.Change) bool { return !l.isIdleRefusal(c.Path) })
	for _, c := range r.proposable(idle, l.view.Manifest, 0) {
		bb.takeRefused(c, &b)
	}
	l.releaseMisfits(fitting)
	r.due, r.looking, r.awaited, r.overtaken = false, false, false, false
	return b
}

// releaseMisfits makes ordinary edits of the refused ones that do not fit the log any more, for
// example because another node has deleted their directory.
func (l *Loop) releaseMisfits(fitting []manifest.Change) {
	for _, p := range slices.SortedFunc(maps.Keys(l.refusals.seen), manifest.Compare) {
		if !hasChange(fitting, p) && l.works.get(p) == nil {
			l.forget(p)
			l.lookNow(l.recheckWork(p))
		}
	}
}

// hasChange reports whether one of some changes in path order is about p.
func hasChange(changes []manifest.Change, p manifest.Path) bool {
	_, found := slices.BinarySearchFunc(changes, p, func(c manifest.Change, p manifest.Path) int { return manifest.Compare(c.Path, p) })
	return found
}

// Unchecked lists the edits that the check has refused, as changes that the log would take. They
// are part of the next check, because a later edit may be what they lacked. An edit is left out
// while the disk or the log has a newer state of its path that is not decided yet.
func (l *Loop) Unchecked() []manifest.Change {
	current := slices.DeleteFunc(l.fittingRefusals(), func(c manifest.Change) bool {
		if l.refusals.seen[c.Path] == nil || l.refusals.unconfirmed.has(c.Path) || l.refusals.needsApproval(c.Path, &l.readOnly) {
			return true
		}
		w := l.works.get(c.Path)
		if w == nil {
			return false
		}
		busy := w.trouble.tries > 0 && (w.state == lookDue || w.state == looking)
		return busy || w.news.pending != 0 || w.obs != &unseen && !w.obs.Entry.Same(c.New)
	})
	if len(current) == 0 {
		return current
	}
	return l.refusals.proposable(current, l.view.Manifest, l.proposedLosses(current))
}

// proposedLosses returns by how many files the running proposals shrink the tree, apart from some changes in path order.
func (l *Loop) proposedLosses(besides []manifest.Change) (lost int) {
	for w := range l.works.each {
		if w.state != proposed {
			continue
		}
		if !hasChange(besides, w.path) && l.view.Manifest.Entry(w.path).IsLeaf() {
			lost++
		}
		if w.proposal.entry.IsLeaf() {
			lost--
		}
	}
	return max(0, lost)
}

// fittingRefusals lists the refused edits that still fit the log.
func (l *Loop) fittingRefusals() []manifest.Change {
	var out []manifest.Change
	for _, p := range slices.SortedFunc(maps.Keys(l.refusals.seen), manifest.Compare) {
		if c, _ := l.view.Manifest.Get(p); l.notes.at(p).Base == c.Revision {
			out = append(out, manifest.Change{Path: p, Expect: c.Revision, New: l.notes.at(p).Entry})
		}
	}
	return l.refusals.proposable(out, l.view.Manifest, 0)
}

// proposable returns the well-formed changes, without the deletions if they would empty the tree. The
// deletion guard has let those pass because of other files, so it must judge them again.
// alsoLost counts the files that other changes remove at the same time.
func (r *refusals) proposable(changes []manifest.Change, committed *manifest.Manifest, alsoLost int) []manifest.Change {
	changes = wellFormed(changes, committed)
	deletesFile := func(c manifest.Change) bool { return c.New.Absent() && committed.Entry(c.Path).IsLeaf() }
	deleted, unapproved := 0, false
	for _, c := range changes {
		switch {
		case c.New.IsLeaf():
			return changes
		case deletesFile(c):
			deleted, unapproved = deleted+1, unapproved || !r.approved.has(c.Path)
		}
	}
	if !unapproved || deleted+alsoLost < committed.Leaves() {
		return changes
	}
	return wellFormed(slices.DeleteFunc(changes, deletesFile), committed)
}

// wellFormed leaves out the changes that lack their directory, and those that remove a directory
// without its content. The changes are in path order.
func wellFormed(changes []manifest.Change, committed *manifest.Manifest) []manifest.Change {
	kept := make(map[manifest.Path]manifest.Entry, len(changes))
	after := func(p manifest.Path) manifest.Entry {
		if e, changed := kept[p]; changed {
			return e
		}
		return committed.Entry(p)
	}
	for _, c := range changes {
		if dir := c.Path.Dir(); c.New.Absent() || dir == "" || after(dir).IsDir() {
			kept[c.Path] = c.New
		}
	}
	return slices.DeleteFunc(changes, func(c manifest.Change) bool {
		_, fits := kept[c.Path]
		stays := func(p manifest.Path) bool { return !after(p).Absent() }
		return !fits || !c.New.IsDir() && anyPathUnder(committed, c.Path, stays)
	})
}
