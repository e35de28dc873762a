package loop

import (
	"fmt"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/outbox"
)

// wait says why a local change is not proposed yet. The zero value means that it may go on.
type wait struct {
	cause cause
	until time.Time     // when the path is asked again; zero: an event ends the wait
	on    manifest.Path // the first path that must be ready before; "": none is known
}

// cause is what `why` and `wait` print. It has a name only if other code asks for it.
type cause string

const (
	byInquiry cause = "a backup or the product may still be copied into the tree, so it waits until the gateway starts, " +
		"at most three minutes; `gatesync wait` on that node ends that at once"
	byTemporaryName cause = "it has a temporary name, so it waits until the tree is no longer written; " +
		"`gatesync wait` on that node sends it at once"
	byOpenSave  cause = "it is a part of a save that the gateway has not finished"
	byKeptSave  cause = "it is a part of a save that has failed or is stuck, so it stays on this node"
	byOutranked cause = "the gateway may have deleted it for a later version, so the other nodes keep it " +
		"until that version is released, and all their gateways delete earlier versions themselves"
	byWriter    cause = "the program that writes it may not have finished"
	byPoll      cause = "the gateway on this node has to load it before the other nodes get it"
	bySuccessor cause = "the next version of a deleted file may follow, so the other nodes keep that for a minute; " +
		"`gatesync wait` on that node sends the deletion at once"
	byNewFolder cause = "its folder is new, and becomes one change when it is complete"
	byStart     cause = "the gateway on this node does not serve, and has to load it before the other nodes get it; " +
		"after three minutes, or with `gatesync wait` on that node, another gateway tries it instead"
)

func (w wait) applies() bool { return w.cause != "" }

func (w wait) String() string {
	if w.on == "" {
		return string(w.cause)
	}
	return fmt.Sprintf("%s; it waits for %q", w.cause, w.on)
}

// waitStage is the point on the way to the log at which a reason is asked. It also decides how the path waits.
type waitStage uint8

const (
	// In these stages, the path enters the state waiting, and gets a new look at wait.until.
	beforeGuards waitStage = iota
	afterGuards
	afterJudgement // for a deletion, that is after the guard for mass deletions
	withoutDirectory

	beforeQueue    // the path is parked, and asked again at wait.until or when the earlier deletions are judged
	beforeAnyBatch // no batch is built; the facts have no path
	beforeOwnBatch // the path stays in its queue, and each batch asks again
)

// waitFacts is what a reason may read.
type waitFacts struct {
	*Loop
	w        *work
	position position     // beforeQueue
	inBatch  pathSet      // beforeOwnBatch: the paths that the batch has so far
	ledTo    pathSet      // beforeOwnBatch: see batchBuilder
	unit     *outbox.Unit // likewise
}

// firstWait returns the wait of the first reason of a stage that applies. A reason changes nothing.
func firstWait(stage waitStage, f waitFacts) wait {
	reasons := [...]struct {
		stage   waitStage
		applies func(waitFacts) (wait, bool)
		cause   cause
	}{
		{beforeGuards, mayBeRestored, byInquiry},
		{afterGuards, isInOpenSave, byOpenSave},
		{afterGuards, isInKeptSave, byKeptSave},
		{afterGuards, isOutranked, byOutranked},
		{afterJudgement, hasTemporaryName, byTemporaryName},
		{afterJudgement, isUnfinished, byWriter},
		{afterJudgement, awaitsPoll, byPoll},
		{afterJudgement, awaitsStart, byStart},
		{afterJudgement, awaitsSuccessor, bySuccessor},
		{withoutDirectory, lacksDirectory, "its directory is not committed yet"},

		{beforeQueue, isInFoundFolder, byNewFolder},
		{beforeQueue, mayHavePredecessor, "it may replace another file, whose deletion must be in the same change"},
		{beforeQueue, followsDeletion, "it is new, and earlier deletions go first"},
		{beforeQueue, isInParkedDirectory, "its directory is not committed yet"},

		{beforeAnyBatch, importIsUnread, "the first import becomes one revision, and is still being read"},
		{beforeAnyBatch, filesAreMissing, "files have just disappeared, and their deletion may belong to the same change"},
		{beforeAnyBatch, folderIsFound, "a folder has just appeared, and may belong to the same change"},
		{beforeAnyBatch, editIsUnread, "other files of the same edit are still being read"},

		{beforeOwnBatch, lacksUnit, "it is committed together with the other files of its change"},
		{beforeOwnBatch, missesDeletion, "a file has just disappeared, and may belong to the same change"},
		{beforeOwnBatch, leadsToUnproposed, "it is a link, and its target must be complete first"},
		{beforeOwnBatch, isInReplacedFolder, byNewFolder},
		{beforeOwnBatch, isLinkTarget, "its deletion follows the change of the link that leads to it"},
		{beforeOwnBatch, lacksNewName, "its deletion goes with the file that replaces it"},
	}
	for i := range reasons {
		if r := &reasons[i]; r.stage == stage {
			if found, applies := r.applies(f); applies {
				found.cause = r.cause
				return found
			}
		}
	}
	return wait{}
}

// waitRecord is what a work remembers of its waits. Most works have none.
type waitRecord struct {
	wait                // it outlasts a look, and ends with the next decision
	position   position // of a new path that was parked; a file keeps it when it is written again
	isGathered bool     // its save was found whole

	alone *manifest.Entry // the last proposal that was answered with ErrAlone; counts while proposal.failed is set

	foundAtJoin bool // the join has decided to replace the file, which a later look must not take for an edit
}

// waits returns a copy of the record.
func (w *work) waits() waitRecord {
	if w.waited == nil {
		return waitRecord{}
	}
	return *w.waited
}

// record returns the record for a change.
func (w *work) record() *waitRecord {
	if w.waited == nil {
		w.waited = &waitRecord{}
	}
	return w.waited
}

// delayed reports whether a path waits for a writer that may take long, or for the start of its gateway.
// Neither commands nor hooks wait for such a path.
func (w *work) delayed() bool {
	cause := w.waits().cause
	return w.state == waiting && (cause == byTemporaryName || cause == byWriter || cause == byStart) || w.isKept()
}

// ask sets the wait of a path by the reasons of a stage, and reports whether the path waits.
func (l *Loop) ask(stage waitStage, f waitFacts) bool {
	f.Loop = l
	found := firstWait(stage, f)
	if !found.applies() {
		f.w.endWait()
		return false
	}

	record := f.w.record()
	if !found.until.IsZero() && !found.until.Equal(record.until) {
		l.timers.add(found.until, f.w.path)
	}
	record.wait = found
	return true
}

func (w *work) endWait() {
	if w.waited != nil {
		w.waited.wait = wait{}
	}
}

// mustWait puts a path into the state waiting if a reason of a stage applies, and reports whether it does.
func (l *Loop) mustWait(stage waitStage, w *work) bool {
	if !l.ask(stage, waitFacts{w: w}) {
		return false
	}
	l.unqueue(w)
	l.enter(w, waiting)
	if w.isOnTrial() {
		l.noteTrial(w)
	}
	if until := w.waits().until; !until.IsZero() {
		w.at = until
	}
	return true
}

// waitOf returns why a path waits at this moment.
func (l *Loop) waitOf(w *work) wait {
	if own := w.waits().wait; own.applies() {
		return own
	}
	if all := firstWait(beforeAnyBatch, waitFacts{Loop: l, w: w}); all.applies() && l.proposals.has(w.path) {
		return all
	}
	return wait{cause: l.causeOutsideTable(w)}
}

// causeOutsideTable describes a path that no reason of firstWait stops, and that cannot go on yet. It enforces nothing.
func (l *Loop) causeOutsideTable(w *work) cause {
	isAbsenceUnconfirmed := !w.missingSince.IsZero() && (w.state == lookDue || w.state == looking)
	switch {
	case l.root.paused && w.news.pending == 0: // a path that has a committed change to take need not have a local one
		return "a deployment is in progress, and all changes of the tree are committed at its end"
	case isAbsenceUnconfirmed || l.deletions.candidates.has(w.path):
		return "it has just disappeared, and counts as deleted when no further file does"
	case l.proposals.has(w.path) && !l.proposals.laneFree(l.view.Last()):
		return "an earlier change of this node is not committed yet"
	}
	return ""
}
