package loop

import (
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/repair"
)

// This file prepares the steps by which the disk follows the log.

// follow makes the disk equal to the committed entry. If why is not empty, the disk's
// content loses and is saved as a conflict for that reason.
func (l *Loop) follow(w *work, s sides, why repair.CopyReason) {
	l.unqueue(w)
	if l.keepUnknown(w, s) {
		return
	}
	if s.merged == nil {
		l.deletions.overwritten(w.path, s.disk, s.committed.Entry)
	}
	if err := s.committed.Entry.ValidateAt(w.path); err != nil && !s.committed.Entry.Absent() {
		// The machine refuses such entries. If one was committed anyway, it is not
		// written to a disk, and other paths do not wait for it.
		l.note(w.path, Note{Guard: GuardUnfit, Reason: repair.Plain("what is committed there is no entry for a tree: " + err.Error())})
		l.finish(w)
		return
	}
	if s.committed.Entry.IsTreeLink() && l.cfg.LocalTarget != nil {
		if _, err := l.cfg.LocalTarget(s.committed.Entry); err != nil {
			l.holdBack(w, GuardUnlinked, err.Error(), s.disk) // a failing step would take the gateway out of service
			return
		}
	}
	switch {
	case s.committed.Entry.Absent() && s.disk.IsDir() && w.proposal.asParent && !l.replacedAbove(w.path):
		// Another node deleted the directory, and this node has a new file in it.
		if l.rulings[w.path] == Restore {
			delete(l.rulings, w.path) // its removal is off, also if the check refuses the proposal
		}
		l.enqueue(w, s)
		return
	case s.committed.Entry.Absent() && s.disk.Absent():
		l.agree(w, Ancestor{}, false)
		l.finish(w)
		return
	case s.committed.Entry.Absent() && s.disk.IsDir() && l.notes.hasHeldBelow(w.path) && !l.replacedAbove(w.path):
		// Another node deleted the directory, and a file in it is held here.
		l.agree(w, Ancestor{}, false)
		if n := l.notes.at(w.path); n.Guard == GuardCheck && n.Entry.Same(s.disk) && l.rulings[w.path] != Restore {
			l.finish(w) // the refused files in it can be checked again only together with it
			return
		}
		l.holdBack(w, GuardLeft, "it contains held paths", s.disk)
		return
	case s.disk.IsDir() && !s.committed.Entry.IsDir() && (l.location.steward(w.path) || l.rulings[w.path] == Restore):
		w.step = l.plan(l.step(w, s, repair.CopyReason{}))
		l.wait(w)
		l.steps.leaving.add(w.path)
		l.wakeReplaced(w.path)
		if !s.committed.Entry.Absent() {
			l.wakeHeld(w.path)
		}
		return
	}
	if !l.location.steward(w.path) && l.rulings[w.path] != Restore {
		l.lookForCommitted(w) // the steward writes it
		return
	}
	if parent := w.path.Dir(); parent != "" && !s.committed.Entry.Absent() && !l.dirWillExist(parent) {
		l.needDir(parent)
		l.wait(w)
		return
	}
	w.step = l.plan(l.step(w, s, why))
	if w.step.Op == PutFile {
		l.fetch(w, w.step.placed().Blob())
		return
	}
	l.stage(w)
}

// dirWillExist reports whether dir is a directory on disk, or will be after a step that
// goes first.
func (l *Loop) dirWillExist(dir manifest.Path) bool {
	w := l.works.get(dir)
	n := l.notes.at(dir)
	hidden := n.Guard == GuardHidden || n.Guard.covers()
	holdsEdit := n.Guard.IsRefusal() || n.Guard.IsEdit() || n.Guard == GuardRefused || n.Guard == GuardRestored
	missing := n.Guard == GuardMassDelete || holdsEdit && n.Entry.Absent()
	isReplaced := n.Entry.IsLeaf()
	isBeingPlaced := w != nil && (w.state == staged || w.state == applying)
	if (hidden || missing || isReplaced) && !isBeingPlaced {
		return false
	}
	if w == nil || w.assumed() {
		a, _ := l.anc.Get(dir)
		return a.Entry.IsDir()
	}
	if w.state == staged || w.state == applying {
		return w.step.Op == PutDir
	}
	return w.seen() && w.obs.Entry.IsDir() && !l.steps.leaving.has(dir)
}

// needDir asks for a committed directory to be materialized, because a path below it
// is to be.
func (l *Loop) needDir(dir manifest.Path) {
	if w := l.works.get(dir); w == nil {
		l.hint(dir)
	} else if !w.dirToMake {
		l.ready.add(dir)
	}
	l.works.get(dir).dirToMake = true
}

// replacedAbove reports whether p must make room, because the log has a file in the
// place of a directory above it and that is about to be materialized. If the directory
// was only deleted, new files in it bring it back.
func (l *Loop) replacedAbove(p manifest.Path) bool {
	dir := l.topOfNew(p).Dir()
	if dir == "" || l.view.Manifest.Entry(dir).IsDir() {
		return false
	}
	w := l.works.get(dir)
	return w != nil && (l.steps.leaving.has(dir) || w.state == fetching || w.state == staged || w.state == applying)
}

// wakeReplaced decides again the paths below dir that wait to be proposed.
func (l *Loop) wakeReplaced(dir manifest.Path) {
	for w := range l.works.under(dir) {
		queued := l.proposals.small.has(w.path) || l.proposals.links.has(w.path) || l.proposals.parked.has(w.path)
		if w.state == waiting && !l.steps.leaving.has(w.path) && l.replacedAbove(w.path) || queued {
			l.ready.add(w.path)
		}
	}
}

// wakeHeld asks for a look at every held path below dir. They are saved as conflicts, because
// a file takes the directory's place.
func (l *Loop) wakeHeld(dir manifest.Path) {
	for p, n := range l.notes.under(dir) {
		if (!n.Entry.Absent() || n.Guard == GuardJoiner) && l.works.get(p) == nil {
			l.hint(p)
		}
	}
}

// step returns the step that changes the disk's entry into the committed one.
func (l *Loop) step(w *work, s sides, why repair.CopyReason) Step {
	step := Step{Path: w.path, New: s.committed, Ordered: l.rulings[w.path] == Restore, Repair: w.repair, Volume: l.volumeAbove(w.path)}
	if w.assumed() {
		step.Expect = s.ancestor
	} else if !s.disk.Absent() {
		step.Expect = Ancestor{Entry: s.disk, Stamp: w.obs.Stamp}
	}
	step.Merged = s.merged
	step.MTime = l.timeOfUndo(w, s)
	step.UndoesDeletion = l.unconfirmed.wasDeleted(w.path, s)
	if step.Op = OpFor(s.disk, step.Placed()); step.Op == Remove {
		step.New.Revision = l.view.Revision
		step.Gone = highestGone(l.view.Manifest, w.path)
	}
	if !why.IsZero() && s.disk.IsLeaf() && !l.wasOutdatedAtJoin(w, s.disk) {
		step.Aside = &Aside{Lost: s.disk, Winner: s.committed.Revision, Why: why}
	}
	return step
}

// wasOutdatedAtJoin reports whether d is an earlier revision that this node found when it joined the
// directory. Such a file is no edit, however long after the join it is replaced.
func (l *Loop) wasOutdatedAtJoin(w *work, d manifest.Entry) bool {
	n := l.notes.at(w.path)
	found := n.Guard == GuardJoiner && n.Entry.Same(d) || w.shared != nil && w.shared.predates
	return found && !w.evidence.here && l.former(w, d)
}

// OpFor returns the operation that changes one entry into another.
func OpFor(from, to manifest.Entry) Op {
	switch {
	case to.Absent():
		return Remove
	case to.IsDir():
		return PutDir
	case to.Kind == manifest.Symlink:
		return PutSymlink
	case from.SameContent(to) && (to.Touches == 0 || to.Touches == from.Touches):
		return SetMode
	}
	return PutFile
}

// conflictReason returns why the disk's content is saved as a conflict. It returns no reason if the gateway wrote
// that content after it rejected a version, because the history has the version that it comes from.
func (l *Loop) conflictReason(w *work, d manifest.Entry, why repair.CopyReason) repair.CopyReason {
	if n := l.notes.at(w.path); n.Guard == GuardRejected && n.Entry.SameContent(d) {
		return repair.CopyReason{}
	}
	if l.root.rejoining() {
		return repair.Lost("it stood here before this node rejoined, and the cluster does not have it")
	}
	if l.root.start == startRestoring && l.rulings[w.path] == Restore {
		return repair.SavedAtStart.Reason()
	}
	return why
}
