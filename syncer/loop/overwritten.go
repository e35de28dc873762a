package loop

import (
	"slices"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/repair"
)

// saveOverwrittenEdit saves an edit that was read and not committed, if a look shows that the gateway has written over it.
// It runs before the work takes that look. An edit that a person replaces needs no copy.
func (l *Loop) saveOverwrittenEdit(w *work, obs *Observation) {
	note := l.notes.at(w.path)
	// A write-back with the committed bytes cannot be told from a person's undo. But gateways refuse what the check refuses.
	mayBeWriteBack := obs.PrintedAgain && note.Guard != ""
	isFromMemory := obs.fate() == artifact.Outdated || obs.fate() == artifact.Reprint || obs.MayBeFromMemory && note.Guard == ""
	if !obs.isByGateway() && !mayBeWriteBack && !isFromMemory || l.hasOverwrittenTrial(w, obs) {
		return
	}

	var edit manifest.Entry
	switch {
	case w.obs.Result == Seen && w.obs.Refusal == 0 && w.obs.fate() == artifact.Edit && !w.obs.Ignored:
		edit = w.obs.Entry
	case !slices.Contains([]Guard{GuardUnfit, GuardRejected, GuardVersion}, note.Guard):
		edit = note.Entry
	}

	agreed, _ := l.anc.Get(w.path)
	committed, _ := l.view.Manifest.Get(w.path)
	isElsewhere := slices.ContainsFunc([]manifest.Entry{obs.Entry, agreed.Entry, committed.Entry}, edit.SameContent)
	isWriteBack := note.Guard == GuardRejected && note.Entry.SameContent(edit)
	if !edit.HasContent() || edit.Size == 0 || isElsewhere || isWriteBack {
		return
	}

	aside := Aside{Lost: edit, Winner: committed.Revision, Why: repair.SavedFromWriteBack.Reason()}
	if isFromMemory { // no hold tells of that write
		aside = Aside{Lost: edit, Why: repair.SavedOverwritten.Reason()}
	}
	l.emit(Keep{Path: w.path, Aside: aside})
}

// isByGateway reports whether the gateway has made a change that no user has asked for.
func (obs *Observation) isByGateway() bool { return obs.Refusal != 0 || !obs.undoReason().IsZero() }
