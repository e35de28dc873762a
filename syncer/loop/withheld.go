package loop

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
	"github.com/gatesync/gatesync/syncer/repair"
)

// Withheld takes paths out of a batch that is not answered yet, and holds them. Their notes have only Guard and Why.
type Withheld struct {
	Batch uint64
	Notes map[manifest.Path]Note
}

func (Withheld) event() {}

func (l *Loop) withheld(ev Withheld) {
	paths, running := l.proposals.batches[ev.Batch]
	if !running {
		return
	}
	l.proposals.batches[ev.Batch] = slices.DeleteFunc(paths, func(p manifest.Path) bool {
		n, held := ev.Notes[p]
		if w := l.works.get(p); held && w != nil && w.state == proposed && !w.proposal.answered {
			l.holdProposal(w, n)
		}
		return held
	})
}

// ToWithhold returns a note for each of some changes that must not be committed although the check passes them:
//   - a removal whose replacement is refused and is not among the changes;
//   - a change that a restore has left, as isLeft reports, unless this machine has made it again;
//   - the removal of a directory above one of these.
//
// An approved file is never withheld.
func (l *Loop) ToWithhold(changes []manifest.Change, isLeft func(manifest.Change) bool) map[manifest.Path]Note {
	return l.ToWithholdWith(changes, isLeft, nil)
}

// ToWithholdWith is ToWithhold that also holds the changes in stillNamed, each with its sentence.
func (l *Loop) ToWithholdWith(
	changes []manifest.Change, isLeft func(manifest.Change) bool, stillNamed map[manifest.Path]string,
) map[manifest.Path]Note {
	held, above := map[manifest.Path]Note{}, map[manifest.Path]Note{}
	replacements := l.refusedReplacements(changes)
	for _, c := range changes {
		var reason repair.Reason
		w, guard := l.works.get(c.Path), GuardCheck
		switch to, replaced := replacements[c.Path]; {
		case c.New.IsDir(), l.rulings[c.Path] == Approve, l.refusals.approved.has(c.Path):
			continue
		case (w == nil || !w.evidence.here) && isLeft(c):
			reason = repair.Reason{Left: true, Text: "held by another node of this shared directory"}
			if c.New.Absent() {
				guard = GuardMassDelete
			}
		case replaced:
			of := l.notes.at(to).Reason
			reason = repair.Reason{Cause: of.Cause, Text: of.Text, Folder: of.Folder}
		case stillNamed[c.Path] != "":
			reason = repair.Reason{Cause: repair.StillNamed, Text: stillNamed[c.Path]}
		default:
			continue
		}
		held[c.Path] = Note{Guard: guard, Reason: reason}
		reason.Left = false
		for dir := c.Path.Dir(); dir != ""; dir = dir.Dir() {
			above[dir] = Note{Guard: guard, Reason: reason}
		}
	}
	for _, c := range changes {
		if n, found := above[c.Path]; found && !c.New.IsDir() {
			held[c.Path] = n
		}
	}
	return held
}

// refusedReplacements maps removed files to the refused new files that replace them and are not among the changes.
// A file with other content counts only within the guard's window, so that a forgotten one delays no removal.
// It leaves out the edits that their gateway has judged, because those have their units.
func (l *Loop) refusedReplacements(changes []manifest.Change) map[manifest.Path]manifest.Path {
	refused := l.noteSum().byGuard[GuardCheck]
	if len(refused) == 0 {
		return nil
	}
	var missing, arrived []deletions.File
	add := func(p manifest.Path, is manifest.Entry) {
		to, moved := l.deletions.moves.to[p]
		switch was := l.view.Manifest.Entry(p); {
		case is.IsLeaf() && !was.IsLeaf():
			arrived = append(arrived, deletions.File{Path: p, Content: deletions.ContentOf(is)})
		case is.Absent() && was.IsLeaf() && (!moved || deletions.ContentOf(l.view.Manifest.Entry(to.path)) != to.what):
			missing = append(missing, deletions.File{Path: p, Content: deletions.ContentOf(was)})
		}
	}
	passing := pathSet{}
	for _, c := range changes {
		passing.add(c.Path)
		if !l.outbox.Edit(c.Path).IsAbout(c.New) {
			add(c.Path, c.New)
		}
	}
	newestFirst := func(a, b manifest.Path) int { return l.heldSince(b).Compare(l.heldSince(a)) }
	for _, p := range slices.SortedStableFunc(slices.Values(refused), newestFirst) {
		if !passing.has(p) {
			add(p, l.notes.at(p).Entry)
		}
	}
	fits := func(from, to manifest.Path) bool {
		return passing.has(to) || l.heldSince(from).Sub(l.heldSince(to)) <= l.cfg.Window
	}
	replacements := map[manifest.Path]manifest.Path{}
	for from, to := range deletions.Successors(missing, arrived, fits) {
		if !passing.has(arrived[to].Path) {
			replacements[missing[from].Path] = arrived[to].Path
		}
	}
	return replacements
}

// heldSince returns the time of a path's note, or the present time if it has none.
func (l *Loop) heldSince(p manifest.Path) time.Time {
	if n, held := l.notes.get(p); held {
		return time.Unix(0, n.Time)
	}
	return l.now
}

// RestAfter lists the changes that count as left by a restore once a decision is carried out. It reports
// false if the decision does not alter that list.
func (l *Loop) RestAfter(r Ruling) (rest []manifest.Change, alters bool) {
	ruled := pathSet{}
	for _, p := range l.ruledPaths(r) {
		ruled.add(p)
		alters = alters || r.Verb == Restore || l.notes.at(p).leftByRestore()
	}
	for p := range l.notes.paths.all() {
		n := l.notes.at(p)
		left := n.leftByRestore() || r.Verb == Restore && (n.holdsDeletion() || n.Guard == GuardCheck)
		if left && !ruled.has(p) && l.rulings[p] == 0 {
			rest = append(rest, manifest.Change{Path: p, Expect: n.Base, New: n.Entry})
		}
	}
	return rest, alters
}
