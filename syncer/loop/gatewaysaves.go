package loop

import (
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/repair"
)

// This file carries out what the gateway's log says about a difference (Observation.Verdict).
// The parts of a save wait until it is whole, and then share a batch. What the gateway has damaged is undone.

// These are the pauses between two looks at a part of a save that is not whole.
const (
	openSaveDelay = 200 * time.Millisecond
	keptSaveDelay = time.Second
)

func (obs *Observation) fate() artifact.Fate {
	if obs.Verdict == nil {
		return artifact.Edit
	}
	return obs.Verdict.Fate
}

// hasGoneWithTenant reports whether the gateway has confirmed the deletion of a file.
func (l *Loop) hasGoneWithTenant(p manifest.Path) bool {
	w := l.works.get(p)
	return w != nil && w.obs.fate() == artifact.Retired
}

// undoReason returns why a difference is undone, or no reason if it is not.
func (obs *Observation) undoReason() repair.CopyReason {
	switch obs.fate() {
	case artifact.FailedSave:
		return repair.SavedFromFailedSave.Reason()
	case artifact.Outdated, artifact.Reprint:
		return repair.SavedFromMemory.Reason()
	}
	return repair.CopyReason{}
}

// undoGatewaysWrite puts the committed entry back if the gateway has damaged the path, and reports whether it does.
func (l *Loop) undoGatewaysWrite(w *work, f *pathFacts) bool {
	why := w.obs.undoReason()
	if w.obs.fate() == artifact.KeptSave && !f.committed.Entry.SameContent(f.ancestor.Entry) { // it has lost no conflict
		why = repair.SavedFromFailedSave.Reason()
	}
	if why.IsZero() || f.ruling == Approve {
		return false
	}
	if l.location.sharedAt(w.path) { // the steward does not know what this node's log says
		l.rulings[w.path] = Restore
	}
	l.follow(w, f.sides, why)
	return true
}

// timeOfUndo returns Step.MTime. The gateway must not load a file again that it has only printed anew. But it must load
// one that it has unlinked, and it may not have noticed that the file was missing.
func (l *Loop) timeOfUndo(w *work, s sides) int64 {
	switch fate := w.obs.fate(); {
	case !w.seen():
	case fate == artifact.Reprint && s.committed.Entry.SameContent(s.ancestor.Entry):
		return w.obs.Stamp.MTime
	case (fate == artifact.FailedSave || fate == artifact.Outdated) && s.disk.Absent():
		return max(l.now.UnixNano(), s.ancestor.Stamp.MTime+int64(time.Second))
	}
	return 0
}

func isInOpenSave(f waitFacts) (wait, bool) {
	return wait{until: f.now.Add(openSaveDelay)}, f.w.obs.fate() == artifact.OpenSave && f.rulings[f.w.path] == 0
}

func isInKeptSave(f waitFacts) (wait, bool) {
	return wait{until: f.now.Add(keptSaveDelay)}, f.w.obs.fate() == artifact.KeptSave && f.rulings[f.w.path] == 0
}

// isKept reports whether a path waits for the correction of a failed save, or for the release of its later version.
func (w *work) isKept() bool {
	cause := w.waits().cause
	return w.state == waiting && (cause == byKeptSave || cause == byOutranked)
}

// awaitsSave delays a part of a save that is not whole, and reports whether it does.
func (l *Loop) awaitsSave(w *work, f *pathFacts) bool {
	if l.mustWait(afterGuards, w) {
		l.unjudged.missing.drop(w.path) // it may come back, so other changes do not wait for it
		w.record().isGathered = false
		l.outbox.EndMissing(w.path)
		return true
	}

	wasUnjudged := f.waited == byOpenSave || f.waited == byKeptSave || f.waited == byOutranked
	if wasUnjudged && f.disk.Absent() {
		l.awaitJudgement(w.path)
	}
	if w.obs.fate() == artifact.WholeSave && !w.waits().isGathered {
		l.gatherParts(w)
	}
	return false
}

// gatherParts makes one unit of a whole save. It asks for a look at the other parts, unless they are on their way already.
func (l *Loop) gatherParts(w *work) {
	w.record().isGathered = true
	for _, p := range w.obs.Verdict.Parts {
		if other := l.works.get(p); other == nil || other.isKept() || other.state == waiting && other.waits().cause == byOpenSave {
			l.hint(p)
		}
	}
	l.declare(append([]manifest.Path{w.path}, w.obs.Verdict.Parts...))
}
