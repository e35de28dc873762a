package loop

import (
	"slices"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/outbox"
	"github.com/gatesync/gatesync/syncer/repair"
)

// A restore causes no commit. The changes that it leaves may pass the check or the deletion guard without
// the restored ones, so their notes get a mark. A marked change stays held until an operator decides
// about it, or until its path is written again.

// leftByRestore reports whether the note has the mark of a restore.
func (n Note) leftByRestore() bool { return n.Reason.Left }

// isRechecked reports whether the note is about a refused edit that is proposed once the check passes.
func (n Note) isRechecked() bool { return n.Guard == GuardCheck && !n.leftByRestore() }

// isLeftByRestore reports whether the disk still has a change that a restore has left.
func isLeftByRestore(f pathFacts) bool {
	return f.note.leftByRestore() && f.note.Entry.Same(f.disk) && !f.dirToPropose && !f.repairsEdits()
}

// holdRest marks the held changes that could otherwise pass by themselves.
func (l *Loop) holdRest() {
	for _, p := range slices.Collect(l.proposals.removals.all()) {
		// The old name of a moved file has no note while it waits for a new name that the check refuses.
		if to, moved := l.deletions.moves.to[p]; moved && l.notes.at(to.path).Guard == GuardCheck && l.rulings[p] == 0 {
			l.holdWith(l.works.get(p), Note{Guard: GuardCheck, Reason: l.notes.at(to.path).Reason})
		}
	}
	for _, p := range slices.Collect(l.notes.paths.all()) {
		n := l.notes.at(p)
		// A directory with held deletions follows them.
		deletion := n.holdsDeletion() && l.rulings[p] == 0 && !l.notes.hasHeldDeletion(p, l.view.Manifest)
		if !n.Reason.Left && (deletion || n.Guard == GuardCheck) {
			n.Reason.Left = true
			l.note(p, n)
		}
	}
	l.deletions.holds.went = nil
}

// restoredElsewhere reports whether another machine of a mount has undone a refused edit, which may be a restore there.
func (l *Loop) restoredElsewhere(p manifest.Path, n Note) bool {
	if !l.location.sharedAt(p) || !n.isRechecked() {
		return false
	}
	w := l.works.get(p)
	c, _ := l.view.Manifest.Get(p)
	return w != nil && w.seen() && !w.evidence.here && c.Revision == n.Base && w.obs.Entry.Same(c.Entry)
}

// refusalReason returns the reason for the note of a refused proposal. It keeps the marks of the earlier note.
func (l *Loop) refusalReason(w *work, reason repair.Reason) repair.Reason {
	n := l.notes.at(w.path)
	was := n.Reason

	reason.Left = was.Left && n.Entry.Same(*w.proposal.entry) && l.rulings[w.path] != Approve
	reason.Import = (was.Import || l.firstImport.has(w.path)) && l.view.Manifest.Entry(w.path).Absent()
	reason.Part = reason.Import && (was.Part || l.firstImport.large)
	return reason
}

// Affected lists the paths of Notes on which a decision would have an effect, in path order.
func (s Status) Affected(r Ruling, committed *manifest.Manifest) []manifest.Path {
	l := Loop{cfg: Config{Edits: s.Edits}, view: manifest.View{Manifest: committed}, notes: newNoteMap(s.Notes)}
	l.outbox = outbox.New()
	return l.ruledPaths(r)
}
