package home

import (
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/manifest"
)

// This file gives each edit the step that its own answer and the gateway's health allow.

const (
	// ReturnTime is how long an edit waits for a gateway that is stopped, or that says nothing about it.
	ReturnTime = 3 * time.Minute
	// gatherTime is how long a part of a folder without a verdict waits for the file that brings one.
	gatherTime = time.Second
	// reloadTime is how long new code waits for the write that makes the gateway load it.
	reloadTime = time.Minute
	// successorWait leaves a part of unit.SuccessorTime to the guard, which has judged a deletion before its wait begins.
	successorWait = unit.SuccessorTime - 2*time.Second
)

// answer is what the gateway has said about the whole of an edit.
type answer uint8

const (
	awaited   answer = iota
	loaded           // it runs the edit, or no longer runs a deleted file
	untold           // it will say nothing
	refused          // it does not run the edit
	unwilling        // it loads no version of the file before a restart
)

// judge is Facts with an index of the report. Its maps have the path of a whole as their key.
type judge struct {
	Facts
	items    map[manifest.Path]artifact.Item
	runs     map[manifest.Path]string    // the digest of its file
	editedAt map[manifest.Path]time.Time // its last edit
}

func newJudge(f Facts) judge {
	j := judge{Facts: f, items: map[manifest.Path]artifact.Item{}, runs: map[manifest.Path]string{}}
	j.editedAt = map[manifest.Path]time.Time{}
	wholes := map[manifest.Path]bool{}
	for _, e := range f.Edits {
		wholes[e.Whole.Path] = true
		if e.Keeper != artifact.ByCheck {
			j.editedAt[e.Whole.Path] = lists.Latest(j.editedAt[e.Whole.Path], e.Since)
		}
	}

	wholeOf := func(p manifest.Path) manifest.Path {
		for at := p; at != ""; at = at.Dir() {
			if wholes[at] {
				return at
			}
		}
		return p
	}

	for _, it := range slices.Backward(f.Report.Items) {
		if !it.IsOfSave() {
			j.items[wholeOf(manifest.Path(it.Path))] = it
		}
	}
	for p, digest := range f.Report.Running {
		j.runs[wholeOf(p)] = digest
	}
	return j
}

// answerTo reads the report. It may be about an earlier version of the file, and the answer is then still awaited.
func (j judge) answerTo(e Edit) answer {
	it, hasItem := j.items[e.Whole.Path]
	running, runs := j.runs[e.Whole.Path]
	isWholeFile := e.Path == e.Whole.Path && !e.New.IsDir()
	runsOtherVersion := runs && isWholeFile && (e.New.Absent() || e.New.HasContent() && running != e.New.Digest.String())

	switch {
	case it.State == artifact.Pending, it.IsRetried:
		return awaited
	case it.State == artifact.NeedsRestart, it.Blameless && !it.AwaitsDeletion:
		return unwilling
	case it.State == artifact.Refused && e.isDeletion():
		return unwilling
	case it.State == artifact.Refused:
		return refused
	case it.State == artifact.Stuck:
		return loaded
	case hasItem, j.Report.Silent != "":
		return untold
	case runsOtherVersion:
		return awaited
	case runs, e.New.Absent():
		return loaded
	}
	return untold
}

// isBlocked reports whether the gateway refuses a file only because it runs an earlier version.
func (j judge) isBlocked(e Edit) bool { return j.items[e.Whole.Path].AwaitsDeletion }

// isFaulty reports whether an edit has a fault of its own, as far as is known.
func (j judge) isFaulty(e Edit) bool {
	a := j.answerTo(e)
	isHeldForItself := e.IsHeld() && e.Lacks == "" && e.HeldWith == ""
	switch {
	case e.New.Absent():
		return false
	case e.Fault != "", e.Keeper == artifact.ByCheck:
		return true
	}
	return a == refused || isHeldForItself && a != loaded
}

// ownStep returns the step of an edit without regard to health, and to the steps of the others.
func (j judge) ownStep(m *member) (step artifact.Step, why string) {
	e, a := m.Edit, j.answerTo(m.Edit)
	isUnblocked := a == refused && j.isBlocked(e) && m.isSuccessor
	if isUnblocked { // the gateway gets the file again once it has dropped the earlier version
		a = awaited
	}

	switch {
	case e.IsUnsettled, e.IsOnTrial:
		return artifact.AwaitPoll, ""
	case e.IsSuperseded, e.IsTakenBack && m.successor == "":
		return artifact.Discard, ""
	case e.Keeper == artifact.ByCheck, e.Fault != "":
		return artifact.Hold, e.Fault
	case e.IsHeld() && !isUnblocked:
		return j.ofHeld(m, a), ""
	case e.mustGo():
		return artifact.Send, ""
	case e.Whole.IsServedAsItIs:
		return j.after(e.Since, gatherTime, artifact.Send), ""
	case a == refused:
		return artifact.Hold, strings.TrimSpace("the gateway here has refused it. " + j.items[e.Whole.Path].Quote())
	case j.Gateway != Serving:
		return j.withoutGateway(m), ""
	}
	return j.ofAnswer(m, a), ""
}

// ofAnswer returns the step of an edit that a serving gateway has not refused.
func (j judge) ofAnswer(m *member, a answer) artifact.Step {
	e := m.Edit
	isSilent := j.Report.Silent != ""
	mayHaveCompany := isSilent || e.Path != e.Whole.Path || e.New.IsDir()

	switch {
	case a == unwilling:
		return artifact.SendToTry
	case a == awaited && j.isPending(e):
		return artifact.AwaitPoll
	case a == awaited:
		return j.after(m.change.last, ReturnTime, artifact.SendToTry)
	case a == loaded:
		return artifact.Send
	case j.items[e.Whole.Path].AwaitsReload && !m.change.isAsked:
		return j.after(e.Since, reloadTime, artifact.Send)
	case isSilent && !j.hasHadItsTime(e):
		return artifact.AwaitPoll
	case mayHaveCompany:
		return j.after(e.Since, gatherTime, artifact.Send)
	}
	return artifact.Send
}

// ofHeld sends a held edit once the gateway runs it, or once the edit that has held it may go.
// Any other deletion stays, because it would retire what the other gateways still serve.
func (j judge) ofHeld(m *member, a answer) artifact.Step {
	e := m.Edit
	_, wholeRuns := j.runs[e.Whole.Path]
	hasPassed := e.Lacks != "" || e.IsReplaced || m.followsOthers

	switch {
	case e.IsRepair && (a != refused || j.isBlocked(e)): // its earlier version was in the way, and is gone
		return artifact.Send
	case a == refused:
		return artifact.Hold
	case m.followsOthers && m.change.isRenewed && j.Gateway != Serving:
		return artifact.Send
	case j.Gateway == Starting:
		return artifact.AwaitPoll
	case j.Gateway != Serving && hasPassed:
		return artifact.SendToTry
	case j.Gateway != Serving:
		return artifact.Hold
	case j.isPending(e):
		return artifact.AwaitPoll
	case a == loaded && (wholeRuns || hasPassed), m.followsOthers && m.change.isRenewed:
		return artifact.Send
	case hasPassed:
		return artifact.SendToTry
	}
	return artifact.Hold
}

// withoutGateway keeps the edit for a gateway that may be about to load it. If all gateways are down, it may be their repair.
func (j judge) withoutGateway(m *member) artifact.Step {
	hasWaited := m.change.isOverdue || j.Now.Sub(m.Since) >= ReturnTime
	switch {
	case !j.OthersServe:
		return artifact.Send
	case j.Gateway == Unwatched, j.Gateway == Stopped && hasWaited:
		return artifact.SendToTry
	}
	return artifact.AwaitStart
}

// awaitsSuccessor reports whether the deletion of a service may still be the first half of an update.
// A gateway with a silent log cannot tell a hand edit from a deletion that a user has made through it.
func (j judge) awaitsSuccessor(m *member) bool {
	retiresService := m.isDeletion() && len(m.Had) > 0 && m.successor == "" && !m.IsHarmless
	isProtective := j.OthersServe && j.Gateway != Unwatched && j.Report.Silent == "" && !m.NeedsNoJudge
	isComplete := m.change.isAsked || m.SwappedIn != "" || j.Now.Sub(m.Since) >= successorWait
	return retiresService && isProtective && !isComplete
}

// isTested reports whether the gateway may have loaded an edit that is about to leave, so that its health matters.
func isTested(m *member) bool {
	return m.own == artifact.Send && !m.mustGo() && !m.Whole.IsServedAsItIs && (!m.followsOthers || !m.change.isRenewed)
}

// withHealth stops an edit that the gateway has loaded, and with which it fails.
// A failure from before the edit says nothing about it. If its cause is known, the gateway's confirmation decides.
// Otherwise another gateway has to tell.
func (j judge) withHealth(m *member) (step artifact.Step, why string) {
	e := m.Edit
	switch {
	case !isTested(m), j.Gateway != Serving, j.Health.FailsSince.IsZero():
		return m.own, m.why
	case !e.IsHeld() && j.answerTo(e) == loaded && j.failsByEarlierEdit(e):
		return artifact.Send, ""
	case !e.IsHeld() && e.Since.After(j.Health.FailsSince):
		return artifact.SendToTry, ""
	case j.Health.HasFailed, e.IsHeld():
		return artifact.Hold, "the gateway here fails its health check with it"
	}
	return artifact.AwaitPoll, ""
}

// failsByEarlierEdit reports whether an edit from before e explains the failure. If one poll has loaded both,
// that holds only for a new file, because health has passed without it. An edit that the check holds counts as earlier.
func (j judge) failsByEarlierEdit(e Edit) bool {
	for whole, refusedAt := range j.Health.Causes {
		isEarlier := e.Since.Sub(j.editedAt[whole]) > unit.TogetherTime
		isNewWhole := e.Path == e.Whole.Path && e.Old.Absent()
		if isEarlier && (e.Since.After(refusedAt) || isNewWhole) {
			return true
		}
	}
	return false
}

// after returns a step once some time has passed since a moment.
func (j judge) after(since time.Time, wait time.Duration, step artifact.Step) artifact.Step {
	if j.Now.Sub(since) < wait {
		return artifact.AwaitPoll
	}
	return step
}

// hasHadItsTime reports whether a gateway whose log does not tell has polled since an edit.
func (j judge) hasHadItsTime(e Edit) bool {
	oldest := j.Report.Open
	return oldest.IsZero() || oldest.Sub(e.Since) > unit.TogetherTime
}

// isPending reports whether the follower awaits the gateway. It has its own limits for that.
func (j judge) isPending(e Edit) bool {
	it := j.items[e.Whole.Path]
	return it.State == artifact.Pending || it.IsRetried
}
