package loop

import (
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/tempname"
)

// Outlook is a Placement with what the other trees of a gateway must know about this one. It is just as cheap.
type Outlook struct {
	Placement
	// Settled is the newest mark for which Unsettled returns 0.
	Settled uint32
	// Stalled is true while the root is lost, or a committed change cannot be placed.
	Stalled bool
	Joiner  bool
	Ahead   bool // files may be newer than the view, and wait for a later one
	Notes   NotesVersion
	Draft   Draft
	Touches Touches
	// Moving has the files that may differ from Revision, and that no guard holds. ManyMoving is true if they are too many to list.
	Moving     []manifest.Path
	ManyMoving bool

	// Busy has the files whose present content comes from a program that keeps writing them, sorted.
	Busy []manifest.Path `json:"-"`

	// LocalEdits is the same pointer for as long as its content is. See Edits.
	LocalEdits *[]artifact.LocalEdit `json:"-"`
}

// Edits returns the edits that wait for the gateway here, or that are held because of it.
func (o Outlook) Edits() []artifact.LocalEdit {
	if o.LocalEdits == nil {
		return nil
	}
	return *o.LocalEdits
}

// NotesVersion is equal for two outlooks only if no note has changed between them.
type NotesVersion struct{ sum *noteSum }

// Undoes reports whether the disk lacks the committed state of a path because of a held restore or deletion.
func (v NotesVersion) Undoes(p manifest.Path) bool {
	if v.sum == nil {
		return false
	}
	note := v.sum.notes[p]
	return note.Guard == GuardRestored || note.IsHeldDeletion()
}

// HoldsRemoval reports whether the disk lacks a path whose removal waits for a person.
// The check or the gateway has refused its change, or it is a part of a mass deletion or of a restored backup.
func (v NotesVersion) HoldsRemoval(p manifest.Path) bool {
	if v.sum == nil {
		return false
	}
	note := v.sum.notes[p]
	return note.Entry.Absent() && (note.Guard.IsRefusal() || v.Undoes(p))
}

// WithHeld returns some listed edits with those that may share their units: what the check holds,
// and beside new content also the files of a mass deletion. wholeOf is Config.WholeOf.
func (v NotesVersion) WithHeld(
	listed []artifact.LocalEdit, committed *manifest.Manifest, wholeOf func(manifest.Path, *manifest.Manifest) artifact.Whole,
) []artifact.LocalEdit {
	if v.sum == nil {
		return listed
	}

	all, isListed := slices.Clip(listed), lists.SetOf(listed, func(e artifact.LocalEdit) manifest.Path { return e.Path })
	add := func(p manifest.Path, keeper artifact.Keeper) {
		e := v.sum.notes[p].heldEdit(p, keeper)
		e.Old, e.Whole = committed.Entry(p), wholeOf(p, committed)
		isOfWhole := e.Whole.Path == p || e.Whole.Path != "" && keeper == artifact.ByCheck
		if isOfWhole && !isListed[p] {
			all = append(all, e)
		}
	}

	for _, p := range v.sum.byGuard[GuardCheck] {
		add(p, artifact.ByCheck)
	}
	if !slices.ContainsFunc(listed, func(e artifact.LocalEdit) bool { return e.New.HasContent() && !e.IsHeld() }) {
		return all
	}
	for _, p := range v.sum.byGuard[GuardMassDelete] {
		if n := v.sum.notes[p]; n.Entry.Absent() && !n.leftByRestore() && committed.Entry(p).IsLeaf() {
			add(p, artifact.ByGuard)
		}
	}
	return all
}

// Outlook returns the present one.
func (l *Loop) Outlook() Outlook {
	o, t := Outlook{Placement: l.Placement(), Settled: l.works.mark, Joiner: l.root.joiner()}, l.works.counted()
	o.Stalled, o.Notes = l.root.lost() || o.BlockedAt > 0 || t.failing.len() > 0, NotesVersion{l.noteSum()}
	o.Ahead, o.Draft, o.Touches = len(l.unconfirmed.kept) > 0, l.draft(), l.touches
	o.Busy, o.LocalEdits = l.streaks.busy(l.drafts.events), l.localEdits()
	for since := range t.awaited {
		o.Settled = min(o.Settled, since)
	}

	if o.Changing || o.Unfinished {
		o.Moving, o.ManyMoving = l.moving()
	}
	return o
}

// maxMoving bounds the cost of an outlook.
const maxMoving = 256

func (l *Loop) moving() (files []manifest.Path, many bool) {
	if l.works.len() > maxMoving || l.works.backlog.len > 0 {
		return nil, true
	}

	for p, w := range l.works.byPath {
		agreed, _ := l.anc.Get(p)
		underWay := w.counted.awaited || l.drafts.open.has(p)
		staysDir := agreed.Entry.IsDir() && w.obs.Result != Gone
		if underWay && !staysDir && !w.obs.Ignored && !tempname.IsChallenge(p) {
			files = append(files, p)
		}
	}
	return files, false
}
