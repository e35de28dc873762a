package home

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/manifest"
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
	// Causes has the wholes whose edits the gateway has refused, and since which health has never passed, with those times.
	Causes map[manifest.Path]time.Time
}

// Facts is what a node knows after a look at its gateway. That look has begun after all edits were found.
type Facts struct {
	Now     time.Time
	Edits   []Edit
	Report  artifact.Report
	Gateway Gateway
	Health  Health
	// OthersServe is set if another gateway may be serving clients.
	OthersServe bool
	// Elsewhere has the halves of changes that wait on other nodes.
	Elsewhere []Half
	// HasRollout is set while the tree has a rollout. New commits wait behind that, and it needs this gateway to stand in for others.
	HasRollout bool
}

// Outcome is the result of a round.
type Outcome struct {
	// Decisions has one for each edit, in their order, and then those with the step Adopt.
	Decisions []artifact.Decision
	// Halves is what the other nodes need to know.
	Halves []artifact.Half
	// NeedsHealth is set if an edit is about to leave that a serving gateway has loaded. The round then counts only with Facts.Health.
	NeedsHealth bool
}

// change is a unit with its state.
type change struct {
	members []*member
	step    artifact.Step
	holder  *member // with Hold: the edit that has the reason
	number  int     // see artifact.Decision.Unit

	last      time.Time // of its last edit
	isAsked   bool
	isOverdue bool
	isRenewed bool // it has a new edit, whose verdict also counts for the held ones
}

// member is an edit in its unit.
type member struct {
	Edit
	change *change

	successor     manifest.Path // of a deletion, or ""
	isSuccessor   bool
	followsOthers bool // it is held, but only another edit of its unit has a fault

	own   artifact.Step
	why   string
	lacks string // the name of the need that holds it in this round
}

// round is one call of Decide.
type round struct {
	judge
	members []*member
	byPath  map[manifest.Path]*member
	changes []*change
}

// Decide returns the next step of each edit. No edit leaves without its unit, or before a unit that it needs.
func Decide(f Facts) Outcome {
	r := newRound(f)
	for _, m := range r.members {
		m.own, m.why = r.ownStep(m)
		if m.own.Sends() && r.awaitsSuccessor(m) {
			m.own = artifact.AwaitSuccessor
		}
	}
	r.awaitSuccessorsElsewhere()
	adoptions := r.adoptDeletions()

	r.settle()
	isLeaving := func(m *member) bool { return isTested(m) && m.change.step.Sends() }
	needsHealth := f.Gateway == Serving && slices.ContainsFunc(r.members, isLeaving)

	for _, m := range r.members {
		m.own, m.why = r.withHealth(m)
	}
	r.settle()
	r.numberChanges()

	decisions := lists.Map(r.members, (*member).decision)
	return Outcome{Decisions: append(decisions, adoptions...), Halves: r.halves(), NeedsHealth: needsHealth}
}

func newRound(f Facts) *round {
	r := &round{judge: newJudge(f), byPath: make(map[manifest.Path]*member, len(f.Edits))}
	units := unit.Group(lists.Map(lists.Filter(f.Edits, takesPart), r.unitEdit))
	changes := map[*unit.Unit]*change{}

	for _, e := range f.Edits {
		u := cmp.Or(units[e.Path], &unit.Unit{})
		if changes[u] == nil {
			changes[u] = &change{}
			r.changes = append(r.changes, changes[u])
		}

		m := &member{Edit: e, change: changes[u], successor: u.Successors[e.Path]}
		m.change.add(m)
		r.members = append(r.members, m)
		r.byPath[e.Path] = m
	}

	for _, m := range r.members {
		if m.successor != "" {
			r.byPath[m.successor].isSuccessor = true
		}
		m.followsOthers = m.IsHeld() && r.followsOthers(m)
		m.change.isOverdue = m.change.isOverdue || r.isDeletedElsewhere(m)
	}
	return r
}

// takesPart reports whether an edit can share a unit. What only a user's check refuses may pass with a later edit, so it holds none.
func takesPart(e Edit) bool {
	isNewVersion := e.Path == e.Whole.Path && !e.New.Absent()
	return !e.IsSuperseded && (e.Keeper != artifact.ByCheck || e.Fault != "" || isNewVersion)
}

func (j judge) unitEdit(e Edit) unit.Edit {
	return unit.Edit{
		Path: e.Path, Old: e.Old, New: e.New, Since: e.Since, Whole: e.Whole.Path, Had: e.Had, Has: e.Has,
		SwappedIn: e.SwappedIn, HeldWith: e.HeldWith,
		IsPage: e.Whole.IsServedAsItIs, IsRefused: j.isFaulty(e), MayReplaceAny: e.Fault != "",
	}
}

func (c *change) add(m *member) {
	c.members = append(c.members, m)
	c.last = lists.Latest(c.last, m.Since)
	c.isAsked = c.isAsked || m.IsAsked
	c.isOverdue = c.isOverdue || m.IsOverdue
	c.isRenewed = c.isRenewed || !m.IsHeld() && !m.New.Absent() && !m.Whole.IsServedAsItIs
}

func (r *round) followsOthers(m *member) bool {
	holder := r.byPath[m.HeldWith]
	hasHolder := holder != nil && holder.change == m.change
	isOfRenewedFolder := m.change.isRenewed && (m.Path != m.Whole.Path || m.New.IsDir())
	return m.successor != "" || hasHolder || isOfRenewedFolder
}

// slowness orders the steps of a unit's edits. A refusal counts only when no verdict is due, because the next poll may end it.
var slowness = map[artifact.Step]int{
	artifact.Send: 0, artifact.SendToTry: 1, artifact.AwaitSuccessor: 2, artifact.Hold: 3, artifact.AwaitPoll: 4, artifact.AwaitStart: 5,
}

// settle gives each unit the step of its slowest edit, and then that of its slowest need.
func (r *round) settle() {
	pending := r.pendingTimes()
	for _, c := range r.changes {
		c.step, c.holder = artifact.Send, nil
		for _, m := range c.members {
			m.lacks = ""
			c.slowTo(m.own, m)
		}

		if malformed, hasOne := lists.Find(c.members, func(m *member) bool { return m.Fault != "" }); hasOne {
			c.step, c.holder = artifact.Hold, malformed // no poll can change that
		}
		if c.step == artifact.Send && slices.ContainsFunc(c.members, pending.isNear) {
			c.step = artifact.AwaitPoll
		}
	}

	for hasChanged := true; hasChanged; { // each pass only slows units down, so this ends
		hasChanged = false
		for _, m := range r.members {
			hasChanged = r.awaitNeeds(m) || hasChanged
		}
	}
}

func (c *change) slowTo(step artifact.Step, cause *member) {
	if slowness[step] > slowness[c.step] {
		c.step, c.holder = step, cause
	}
}

// awaitNeeds keeps a unit that could leave back for the needs of one edit, and reports whether its step has changed.
func (r *round) awaitNeeds(m *member) bool {
	c, before := m.change, m.change.step
	if m.mustGo() || !before.Sends() {
		return false
	}

	for _, need := range m.Needs {
		needed := r.byPath[need.With]
		if needed == nil || needed.own == artifact.Discard || needed.change.step == artifact.Hold {
			c.step, c.holder, m.lacks = artifact.Hold, m, need.Name
			break
		}
		c.slowTo(needed.change.step, m)
	}
	return c.step != before
}

// pendingTimes has the sorted times of the edits whose verdict is expected.
type pendingTimes []time.Time

func (r *round) pendingTimes() pendingTimes {
	times := lists.Collect(r.members, func(m *member) (time.Time, bool) {
		return m.Since, m.own.Waits() && !m.IsHeld() && !m.IsUnsettled && r.isPending(m.Edit)
	})
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// isNear reports whether an edit was written together with a pending one, which it may need in a way that no file shows.
// The deletions of a series all begin to wait at its end, so only its successor tells when a file was replaced.
func (times pendingTimes) isNear(m *member) bool {
	if m.successor != "" || m.Whole.IsServedAsItIs || m.IsHeld() || m.mustGo() {
		return false
	}

	i, _ := slices.BinarySearchFunc(times, m.Since.Add(-unit.TogetherTime), time.Time.Compare)
	return i < len(times) && times[i].Sub(m.Since) <= unit.TogetherTime
}

// numberChanges gives each unit a number. Units that leave get the same one if one of them needs the other.
func (r *round) numberChanges() {
	linked := map[*change][]*change{}
	for _, m := range r.members {
		for _, need := range m.Needs {
			if needed := r.byPath[need.With]; needed != nil && m.change.step.Sends() && needed.change.step.Sends() {
				linked[m.change] = append(linked[m.change], needed.change)
				linked[needed.change] = append(linked[needed.change], m.change)
			}
		}
	}

	for i, first := range r.changes {
		for open := []*change{first}; len(open) > 0; open = open[1:] {
			if c := open[0]; c.number == 0 {
				c.number = i + 1
				open = append(open, linked[c]...)
			}
		}
	}
}

// decision returns the step of the edit's unit. An edit with a fault of its own is held at once.
// A malformed file goes to the check, which names the line, unless that would commit its folder.
func (m *member) decision() artifact.Decision {
	c := m.change
	d := artifact.Decision{LocalEdit: m.LocalEdit, Step: c.step, Unit: c.number, Successor: m.successor}
	d.Lacks, d.HeldWith = "", ""

	switch {
	case m.own == artifact.Discard:
		d.Step = artifact.Discard
	case m.Fault != "" && !m.IsHeld() && !m.LacksFolder:
		d.Step, d.IsMalformed = artifact.Send, true
	case m.own == artifact.Hold:
		d.Step, d.Why = artifact.Hold, m.why
	case m.IsUnsettled:
		d.Step = artifact.AwaitPoll
	case c.step == artifact.Hold && m == c.holder:
		d.Lacks = m.lacks
	case c.step == artifact.Hold:
		d.HeldWith = c.holder.Path
	}
	return d
}
