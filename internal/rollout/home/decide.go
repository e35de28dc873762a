package home

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// ReturnTime is how long an edit waits for a gateway that is stopped, or that says nothing about it.
	ReturnTime = 3 * time.Minute
	// togetherTime is how far apart the files of one change are written at most.
	togetherTime = 2 * time.Second
	// gatherTime is how long a part of a folder without a verdict waits for the file that brings one.
	gatherTime = time.Second
	// reloadTime is how long new code waits for the write that makes the gateway load it.
	reloadTime = time.Minute
)

// Gateway says how the gateway beside the edits stands.
type Gateway uint8

// The states.
const (
	Stopped   Gateway = iota // it may be about to start
	Unwatched                // the node has no daemon, so nothing stays for its answer
	Starting
	Serving
)

// Health is the result of the health hook with the edits. It is zero if that has passed, or was not asked.
type Health struct {
	FailsSince time.Time
	HasFailed  bool // it has had its time
	// Causes has the units whose edits the gateway has refused, and since which health has never passed, with those times.
	Causes map[manifest.Path]time.Time
}

// Edit is a local edit with what the node knows about its file.
type Edit struct {
	artifact.LocalEdit
	// Successors has the files that replace a deleted one under another name.
	Successors []manifest.Path
	// Needs has what the other gateways would lack with this edit alone. A successor also has those of its deletion.
	Needs []artifact.Need
	// NeedsNoJudge is set if the edit has no other gateway to harm, or if it deletes a file for whose deletion another gateway waits.
	NeedsNoJudge bool
	// IsMalformed is set if the check will hold the edit once it is sent.
	IsMalformed bool
	// MayBeReplaced is set for a deletion beside a new file that the check refuses. Only the check decides whether the two belong together.
	MayBeReplaced bool
	// IsRepair is set if the other gateways lack the service of a file. They can lose nothing by it, and should not wait for a poll here.
	IsRepair bool
	// IsAsked is set if a command waits for the edit, and IsOverdue if it has for as long as a gateway takes to launch.
	IsAsked, IsOverdue bool
	// IsSuperseded is set if a later version of a held file is committed under another name.
	IsSuperseded bool
}

// mustGo reports whether an edit waits neither for its gateway nor for another edit.
func (e Edit) mustGo() bool { return e.NeedsNoJudge || e.IsMalformed || e.IsRepair }

// Facts is what a node knows after a look at its gateway. That look has begun after all edits were found.
type Facts struct {
	Now     time.Time
	Edits   []Edit
	Report  artifact.Report
	Gateway Gateway
	Health  Health
	// OthersServe is set if another gateway may be serving clients.
	OthersServe bool
}

// answer is what the gateway has said about the unit of an edit.
type answer uint8

const (
	awaited   answer = iota
	loaded           // it runs the edit, or no longer runs a deleted file
	untold           // it will say nothing
	refused          // it does not run the edit
	unwilling        // it loads no version of the file before a restart
)

// Decide returns the next step of each edit, in their order.
func Decide(f Facts) []artifact.Decision {
	j := newJudge(f)
	answered := lists.Map(f.Edits, j.alone)
	own := make([]artifact.Decision, len(answered))
	for i, e := range f.Edits {
		own[i] = j.withHealth(e, answered[i])
	}

	staying := j.stayingAmong(own)
	decisions := slices.Clone(own)
	for i, e := range f.Edits {
		couldGo := answered[i].Step == artifact.Send && own[i].Step.Sends()
		if couldGo && !e.mustGo() {
			decisions[i] = j.withOthers(e, own[i].Step, staying)
		}
	}

	keepTogether(f.Edits, decisions)
	return decisions
}

// staying has the decisions by which an edit is not sent to all nodes now. Only these can keep another edit back.
// Its lists have one of each group that is alike, because a folder may have thousands.
type staying struct {
	byPath  map[manifest.Path]artifact.Decision
	byUnit  map[manifest.Path][]artifact.Decision // without the files that are served as they are
	pending []artifact.Decision                   // those whose verdict is expected
}

func (j judge) stayingAmong(own []artifact.Decision) staying {
	type group struct {
		unit   manifest.Path
		step   artifact.Step
		isHeld bool
		second int64
	}
	seen := map[group]bool{}
	isFirst := func(g group) bool {
		defer func() { seen[g] = true }()
		return !seen[g]
	}

	s := staying{byPath: map[manifest.Path]artifact.Decision{}, byUnit: map[manifest.Path][]artifact.Decision{}}
	for _, d := range lists.Filter(own, func(d artifact.Decision) bool { return d.Step != artifact.Send }) {
		s.byPath[d.Path] = d
		if !d.Unit.IsServedAsItIs && isFirst(group{d.Unit.Path, d.Step, d.IsHeld, d.Since.Unix()}) {
			s.byUnit[d.Unit.Path] = append(s.byUnit[d.Unit.Path], d)
		}
		if isWaiting(d.Step) && !d.IsHeld && j.isPending(d.Unit.Path) && isFirst(group{second: d.Since.Unix()}) {
			s.pending = append(s.pending, d)
		}
	}
	return s
}

func isWaiting(s artifact.Step) bool { return s == artifact.AwaitPoll || s == artifact.AwaitStart }

// IsTested reports whether a decision sends an edit that the gateway may have loaded, so that its health matters.
func IsTested(e Edit, d artifact.Decision) bool {
	return d.Step == artifact.Send && !e.mustGo() && !e.Unit.IsServedAsItIs
}

// judge is Facts with an index of the report.
type judge struct {
	Facts
	items map[manifest.Path]artifact.Item // by unit
	runs  map[manifest.Path]string        // by unit: the digest of its file

	editedAt map[manifest.Path]time.Time // by unit: its last edit
}

func newJudge(f Facts) judge {
	j := judge{Facts: f, items: map[manifest.Path]artifact.Item{}, runs: map[manifest.Path]string{}}
	j.editedAt = map[manifest.Path]time.Time{}
	for _, e := range f.Edits {
		j.editedAt[e.Unit.Path] = lists.Latest(j.editedAt[e.Unit.Path], e.Since)
	}

	units := lists.SetOf(f.Edits, func(e Edit) manifest.Path { return e.Unit.Path })
	unitOf := func(p manifest.Path) manifest.Path {
		for at := p; at != ""; at = at.Dir() {
			if units[at] {
				return at
			}
		}
		return p
	}

	for _, it := range slices.Backward(f.Report.Items) {
		if !it.IsOfSave() {
			j.items[unitOf(manifest.Path(it.Path))] = it
		}
	}
	for p, digest := range f.Report.Running {
		j.runs[unitOf(p)] = digest
	}
	return j
}

// answerTo reads the report. It may be about an earlier version of the file, and the answer is then still awaited.
func (j judge) answerTo(e Edit) answer {
	it, hasItem := j.items[e.Unit.Path]
	running, runs := j.runs[e.Unit.Path]
	isOwnUnit := e.Path == e.Unit.Path && !e.New.IsDir()

	switch {
	case it.State == artifact.Pending, it.IsRetried:
		return awaited
	case it.State == artifact.NeedsRestart, it.Blameless && !it.AwaitsDeletion:
		return unwilling
	case it.State == artifact.Refused && (e.New.Absent() && isOwnUnit):
		return unwilling
	case it.State == artifact.Refused:
		return refused
	case it.State == artifact.Stuck:
		return loaded
	case hasItem, j.Report.Silent != "":
		return untold
	case runs && isOwnUnit && (e.New.Absent() || e.New.HasContent() && running != e.New.Digest.String()):
		return awaited
	case runs, e.New.Absent():
		return loaded
	}
	return untold
}

// alone returns the step of an edit without regard to health and to the others.
func (j judge) alone(e Edit) artifact.Decision {
	d := artifact.Decision{LocalEdit: e.LocalEdit}
	answer := j.answerTo(e)
	switch {
	case e.IsHeld:
		d.Step = j.ofHeld(e, answer)
	case e.mustGo():
		d.Step = artifact.Send
	case e.Unit.IsServedAsItIs:
		d.Step = j.after(e, gatherTime, artifact.Send)
	case answer == refused:
		d.Step, d.Why = artifact.Hold, strings.TrimSpace("the gateway here has refused it. "+j.items[e.Unit.Path].Quote())
	case j.Gateway != Serving:
		d.Step = j.withoutGateway(e)
	case answer == unwilling:
		d.Step = artifact.SendToTry
	case answer == awaited && !j.expectsAnswer(e):
		d.Step = j.after(e, ReturnTime, artifact.SendToTry)
	case answer == awaited:
	case answer == untold && j.items[e.Unit.Path].AwaitsReload && !e.IsAsked:
		d.Step = j.after(e, reloadTime, artifact.Send)
	case answer == untold && j.Report.Silent != "" && !j.hasHadItsTime(e):
	case answer == untold && j.Report.Silent != "", answer == untold && e.Path != e.Unit.Path, answer == untold && e.New.IsDir():
		d.Step = j.after(e, gatherTime, artifact.Send)
	default:
		d.Step = artifact.Send
	}
	return d
}

// ofHeld sends a held edit once the gateway runs it. A deletion goes only if another file has taken its place, or if only a need
// has held it, because it would otherwise retire what the other gateways still serve.
func (j judge) ofHeld(e Edit, a answer) artifact.Step {
	isReplaced := slices.ContainsFunc(e.Successors, func(p manifest.Path) bool { return j.runs[p] != "" })
	_, unitRuns := j.runs[e.Unit.Path]
	awaitsSuccessor := len(e.Successors) > 0 || e.MayBeReplaced
	hasPassed := e.Lacks != "" && !awaitsSuccessor // it was about to leave, so only its needs keep it here

	switch {
	case e.IsSuperseded:
		return artifact.Discard
	case e.IsRepair && (a != refused || j.items[e.Unit.Path].AwaitsDeletion): // its earlier version was in the way, and is gone
		return artifact.Send
	case j.Gateway == Starting && a != refused:
		return artifact.AwaitPoll
	case j.Gateway != Serving && hasPassed:
		return artifact.SendToTry
	case j.Gateway != Serving:
		return artifact.Hold
	case a == awaited && j.expectsAnswer(e), slices.ContainsFunc(e.Successors, j.isPending):
		return artifact.AwaitPoll
	case isReplaced, a == loaded && (unitRuns || hasPassed):
		return artifact.Send
	case hasPassed && a != refused:
		return artifact.SendToTry
	}
	return artifact.Hold
}

// withoutGateway keeps the edit for a gateway that may be about to load it. If all gateways are down, it may be their repair.
func (j judge) withoutGateway(e Edit) artifact.Step {
	hasWaited := j.Now.Sub(e.Since) >= ReturnTime
	switch {
	case !j.OthersServe:
		return artifact.Send
	case j.Gateway == Unwatched, j.Gateway == Stopped && (hasWaited || e.IsOverdue):
		return artifact.SendToTry
	}
	return artifact.AwaitStart
}

// withHealth stops an edit that the gateway has loaded, and with which it fails.
// A failure from before the edit says nothing about it. If its cause is known, the gateway's confirmation decides.
// Otherwise another gateway has to tell.
func (j judge) withHealth(e Edit, d artifact.Decision) artifact.Decision {
	switch {
	case !IsTested(e, d), j.Gateway != Serving, j.Health.FailsSince.IsZero():
	case !e.IsHeld && j.answerTo(e) == loaded && j.failsByEarlierEdit(e):
	case !e.IsHeld && e.Since.After(j.Health.FailsSince):
		d.Step = artifact.SendToTry
	case j.Health.HasFailed, e.IsHeld:
		d.Step, d.Why = artifact.Hold, "the gateway here fails its health check with it"
	default:
		d.Step = artifact.AwaitPoll
	}
	return d
}

// failsByEarlierEdit reports whether an edit from before e explains the failure. If one poll has loaded both,
// that holds only for a new file, because health has passed without it. An edit that the check holds counts as earlier.
func (j judge) failsByEarlierEdit(e Edit) bool {
	for unit, refusedAt := range j.Health.Causes {
		isEarlier := e.Since.Sub(j.editedAt[unit]) > togetherTime
		isNewUnit := e.Path == e.Unit.Path && e.Old.Absent()
		if isEarlier && (e.Since.After(refusedAt) || isNewUnit) {
			return true
		}
	}
	return false
}

// withOthers keeps an edit that could go by some step with those that it belongs to.
func (j judge) withOthers(e Edit, step artifact.Step, others staying) artifact.Decision {
	d := artifact.Decision{LocalEdit: e.LocalEdit, Step: step}
	isReplaced := slices.ContainsFunc(e.Successors, func(p manifest.Path) bool { return j.runs[p] != "" })
	if p, isRefused := lists.Find(e.Successors, j.isRefused); isRefused && !isReplaced {
		d.Step, d.Why = artifact.Hold, fmt.Sprintf("the gateway here has refused %q, which is to replace it", p)
		return d
	}

	isNear := func(other artifact.Decision) bool { return other.Since.Sub(e.Since).Abs() <= togetherTime }
	successors := lists.Collect(e.Successors, func(p manifest.Path) (artifact.Decision, bool) {
		successor, stays := others.byPath[p]
		return successor, stays
	})
	ofUnit := lists.Filter(others.byUnit[e.Unit.Path], func(other artifact.Decision) bool { return isNear(other) || !e.Unit.IsServedAsItIs })

	for _, other := range slices.Concat(successors, ofUnit) {
		switch {
		case other.Step == artifact.Hold && !other.IsHeld:
			d.Step, d.Why = artifact.Hold, fmt.Sprintf("it belongs to %q, and %s", other.Path, other.Why)
			return d
		case isWaiting(other.Step), other.Step == artifact.SendToTry && d.Step == artifact.Send:
			d.Step = other.Step
		}
	}

	// The deletions of a series all begin to wait at its end, so only its successor tells when a file was replaced.
	mayNeedAnother := !isReplaced && !e.Unit.IsServedAsItIs && slices.ContainsFunc(others.pending, isNear)
	if mayNeedAnother && d.Step == artifact.Send { // so they share a revision
		d.Step = artifact.AwaitPoll
	}
	return d
}

// after returns a step once an edit has waited for some time.
func (j judge) after(e Edit, wait time.Duration, step artifact.Step) artifact.Step {
	if j.Now.Sub(e.Since) < wait {
		return artifact.AwaitPoll
	}
	return step
}

// hasHadItsTime reports whether a gateway whose log does not tell has polled since an edit.
func (j judge) hasHadItsTime(e Edit) bool {
	oldest := j.Report.Open
	return oldest.IsZero() || oldest.Sub(e.Since) > togetherTime
}

// expectsAnswer reports whether the follower awaits the gateway. It has its own limits for that.
func (j judge) expectsAnswer(e Edit) bool { return j.isPending(e.Unit.Path) }

func (j judge) isPending(unit manifest.Path) bool {
	return j.items[unit].State == artifact.Pending || j.items[unit].IsRetried
}

func (j judge) isRefused(unit manifest.Path) bool {
	return j.items[unit].State == artifact.Refused && !j.items[unit].IsRetried
}
