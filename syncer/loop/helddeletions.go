package loop

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
	"github.com/gatesync/gatesync/syncer/repair"
)

// heldDeletions has the held deletions that may be the first half of a deployment. They are judged
// again when files arrive or come back, and are released once the loss is within the limit.
//
// A hold that is not in here waits for an operator, and ends by itself only as a move. That applies to the
// rest of a hold after an operator has decided a part, because that rest is small without any deployment.
type heldDeletions struct {
	went    map[manifest.Path]time.Time // when each was first found missing; it stays until the deletion is committed
	size    int                         // of the tree when the first was held
	emptied bool                        // nothing was left of it
	resumed bool                        // the holds of an earlier run have been judged
	agreed  pathSet                     // approved because most nodes have deleted them, which is no operator's decision
	touched time.Time                   // when a deletion was last held, decided or released

	elsewhere int // files that other nodes had lost when the last one was held
	passed    int // deletions of the window that were committed when the first was held

	changed  bool      // files have arrived or come back since the last review
	reviewed time.Time // when that was

	lost      int       // at the last judgement
	shrank    time.Time // when that number last went down; zero: it has not
	releaseAt time.Time // when the deployment counts as complete, unless the loss shrinks further
	waiting   bool      // the loss is within the limit, so releaseAt needs a review
}

// holdsDeletion reports whether the deletion guard holds a missing file or directory with this note.
// A file that has come back empty is still missing.
func (n Note) holdsDeletion() bool {
	return n.Guard == GuardMassDelete && (n.Entry.Absent() || isEmptyFile(n.Entry))
}

// isAboveLimit reports whether a deletion is held for the number of missing files.
func (n Note) isAboveLimit() bool {
	cause := n.Reason.Cause
	return n.holdsDeletion() && cause != repair.RetiresService && cause != repair.WithRetirement
}

// add records the hold of a file.
func (h *heldDeletions) add(f deletions.Missing, j judgement) {
	if len(h.went) == 0 {
		*h = heldDeletions{went: map[manifest.Path]time.Time{}, size: j.Size, resumed: h.resumed, changed: h.changed, agreed: h.agreed}
		h.passed = lists.Count(j.change.Missing, func(m deletions.Missing) bool { return m.Stage == deletions.Done })
	}
	h.went[f.Path], h.lost, h.emptied = f.Went, j.Lost, h.emptied || j.Emptied
	h.elsewhere = j.change.LostElsewhere
}

// keep drops the files that are not missing any more.
func (h *heldDeletions) keep(pending map[manifest.Path]deletionStage) {
	maps.DeleteFunc(h.went, func(p manifest.Path, _ time.Time) bool { return pending[p] == 0 })
	if len(h.went) == 0 {
		h.went, h.size, h.emptied, h.elsewhere = nil, 0, false, 0
	}
}

// ruled records a decision about a held deletion. byNodes is true if most nodes have made the same deletion.
func (h *heldDeletions) ruled(p manifest.Path, byNodes bool, now time.Time) {
	h.agreed.drop(p)
	if byNodes {
		h.agreed.add(p)
	}
	h.touched = now
}

// ended records that the hold of a path has ended. decided is true if a decision may have ended it.
func (h *heldDeletions) ended(p manifest.Path, decided bool, now time.Time) {
	h.changed, h.touched = true, now
	if decided && !h.agreed.has(p) {
		h.went = nil
	}
	h.agreed.drop(p)
}

// complete reports whether a deployment with this loss has ended. While its files still arrive, the
// rest would be deleted on other nodes only to be created again. The slower they come, the longer it waits.
func (h *heldDeletions) complete(lost int, now time.Time, cfg Config) bool {
	const pauses = 3
	if lost < h.lost {
		pause := cfg.Settle
		if !h.shrank.IsZero() {
			pause = max(pause, now.Sub(h.shrank))
		}
		h.shrank, h.releaseAt = now, now.Add(min(pauses*pause, cfg.Burst))
	}
	h.lost = lost
	return lost == 0 || !now.Before(h.releaseAt)
}

// reviewHolds judges the held deletions again if something has changed, and releases those that may pass.
// A released file is looked at again, and is then judged like any other missing file.
func (l *Loop) reviewHolds() {
	h := &l.deletions.holds
	if h.resumed && !h.changed && (!h.waiting || l.now.Before(h.releaseAt)) {
		return
	}
	if len(h.went) == 0 && !l.notes.holdsDeletions() {
		*h = heldDeletions{resumed: true, touched: h.touched}
		return
	}
	pause := l.cfg.Settle // each review compares all files
	if l.works.stillLooking() {
		pause = l.cfg.Burst
	}
	if at := h.reviewed.Add(pause); l.now.Before(at) {
		l.timers.add(at, "")
		return
	}
	j := netEffect{l}.judge()
	h.take(j, l.rulings)
	h.resumed, h.changed, h.reviewed = true, false, l.now
	complete := h.complete(j.Lost, l.now, l.cfg)
	if h.waiting = !j.Hold && !complete && len(h.went) > 0; h.waiting {
		l.timers.add(h.releaseAt, "")
	}
	for _, p := range h.releasable(j, !j.Hold && complete, l.rulings) {
		if !l.notes.at(p).leftByRestore() {
			l.forget(p)
			l.hint(p)
		}
	}
	if !j.Hold && complete {
		for _, dir := range l.notes.emptyHeldDirs(l.view.Manifest) {
			l.hint(dir)
		}
	}
}

// take decides which holds wait for files. The holds of an earlier run do if they are too many by
// themselves, because the deletions with which they were counted are not known any more.
func (h *heldDeletions) take(j judgement, rulings map[manifest.Path]Verb) {
	for _, f := range j.change.Missing {
		if !h.resumed && j.Hold && f.Stage == deletions.Held {
			h.add(f, j)
		}
	}
	for p := range rulings {
		if _, waits := h.went[p]; waits && !h.agreed.has(p) {
			h.went = nil
		}
	}
}

// releasable returns the held files that were moved, in path order. If all is true, it also returns
// those that have waited for files.
func (h *heldDeletions) releasable(j judgement, all bool, rulings map[manifest.Path]Verb) (paths []manifest.Path) {
	for i, f := range j.change.Missing {
		_, moved := j.Moved[i]
		_, waits := h.went[f.Path]
		if f.Stage == deletions.Held && j.pending[f.Path] == heldBack && rulings[f.Path] == 0 && (moved || all && waits) {
			paths = append(paths, f.Path)
		}
	}
	slices.SortFunc(paths, manifest.Compare)
	return paths
}

// holdsDeletions reports whether the deletion guard holds a missing file or directory.
func (m *noteMap) holdsDeletions() bool {
	for _, n := range m.byPath {
		if n.holdsDeletion() {
			return true
		}
	}
	return false
}

// emptyHeldDirs lists the missing directories that are held although no deletion in them is, in path order.
func (m *noteMap) emptyHeldDirs(committed *manifest.Manifest) []manifest.Path {
	return slices.DeleteFunc(slices.Collect(m.paths.all()), func(p manifest.Path) bool {
		return !m.byPath[p].holdsDeletion() || !committed.Entry(p).IsDir() || m.hasHeldDeletion(p, committed)
	})
}

// CurrentNotes returns Notes, with the present numbers in the reasons of held deletions. A stored note has those of
// the moment when it was made, because rewriting all notes after each change would take too long.
// A reason that names another path says so.
func (s Status) CurrentNotes() map[manifest.Path]Note {
	if s.committed == nil {
		return s.Notes
	}
	notes, why := maps.Clone(s.Notes), heldDeletionReason(s.Notes, s.committed, s.passed)
	for p, n := range notes {
		switch {
		case n.isAboveLimit():
			n.Reason = repair.Plain(why)
		case n.holdsDeletion():
			n.Reason = n.Reason.For(p)
		}
		notes[p] = n
	}
	return notes
}

// current returns the note of p as CurrentNotes has it.
func (m *noteMap) current(p manifest.Path, committed *manifest.Manifest, passed int) Note {
	n := m.at(p)
	switch {
	case n.isAboveLimit():
		n.Reason = repair.Plain(heldDeletionReason(m.byPath, committed, passed))
	case n.holdsDeletion():
		n.Reason = n.Reason.For(p)
	}
	return n
}

// heldDeletionReason says how many of the committed files are missing here and held. passed is heldDeletions.passed.
func heldDeletionReason(notes map[manifest.Path]Note, committed *manifest.Manifest, passed int) string {
	held := 0
	for p, n := range notes {
		if n.holdsDeletion() && committed.Entry(p).IsLeaf() {
			held++
		}
	}

	why := fmt.Sprintf("%d of %d files disappeared", held+passed, committed.Leaves()+passed)
	if passed > 0 {
		why += fmt.Sprintf(", and all nodes have lost the first %d", passed)
	}
	return why + "; if that is a release, run the next one under `gatesync deploy`"
}

// SetDeleteLimit replaces the limit of the deletion guard. As after a restart, a higher one releases nothing that is held.
func (l *Loop) SetDeleteLimit(limit manifest.DeleteLimit) {
	h := &l.deletions.holds
	if limit != l.cfg.MaxDelete {
		l.cfg.MaxDelete, *h = limit, heldDeletions{agreed: h.agreed, touched: h.touched}
	}
}
