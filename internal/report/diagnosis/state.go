package diagnosis

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/node/status"
)

// State is a short label for the condition of a member or a tree.
type State struct {
	Severity Severity // empty if it is well
	Label    string
}

// Current is the label of a member or a tree whose gateway runs the newest revision.
const Current = "current"

// These labels are the same in each view.
const (
	NotChecked      = "not checked" // no hook tells how the gateway is
	WaitsForRollout = "waits for a rollout"
	IsDown          = "down"
)

// firstState returns the state of the most urgent finding that matches and has a label.
func firstState(findings []Finding, matches func(Finding) bool) (State, bool) {
	for _, f := range findings {
		if l := table[f.Code].Label; l != "" && matches(f) {
			return State{f.Severity, l}, true
		}
	}
	return State{}, false
}

// MemberState says how a member is. findings are those of Diagnose.
func MemberState(s status.Status, findings []Finding, m status.MemberStatus, now time.Time) State {
	self := m.ID == s.Node.ID
	concernsMember := func(f Finding) bool { return f.Member == m.Name || self && f.Member == "" }
	state, found := firstState(findings, concernsMember)

	switch {
	case m.ResyncOnly && !found:
		return State{Label: "resync only"}
	case !m.Alive && m.LastSeen != nil:
		return State{Problem, IsDown + " " + text.Span(now.Sub(*m.LastSeen))}
	case !m.Alive:
		return State{Problem, IsDown}
	case HasTurn(s, m.Name) && !found:
		return State{Label: "has its turn"}
	case IsDrained(s, m) && state.Label == table[NotReady].Label:
		return State{Warning, string(serving.Drained)}
	case serving.Condition(m.Gateway).IsComing():
		return State{Warning, m.Gateway}
	case self && len(s.Unready) > 0 && found:
		return State{state.Severity, table[NotReady].Label}
	case found:
		return state
	case s.Node.Role == RoleRemoved: // its view of the others is old
		return State{Warning, "unknown"}
	}
	return progressOf(s, m)
}

// progressOf returns the state of a live member without findings: how far it is, or else its role.
func progressOf(s status.Status, m status.MemberStatus) State {
	loadingHere := m.ID == s.Node.ID && slices.ContainsFunc(s.Trees, loading)
	behind := m.Applied < s.Revision

	switch {
	case m.Loading || loadingHere:
		return State{Warning, "loading"}
	case behind && AwaitsRollout(s, m.Name):
		return State{Label: WaitsForRollout}
	case behind:
		return State{Warning, text.Count(s.Revision-m.Applied) + " behind"}
	case m.ID == s.Leader:
		return State{Label: "leads"}
	case m.Role == "witness":
		return State{Label: "witness"}
	}
	return State{Label: Current}
}

// TreeState says how a tree of this node is. findings are those of Diagnose.
func TreeState(s status.Status, findings []Finding, t status.TreeStatus) State {
	if state, found := firstState(findings, func(f Finding) bool { return f.Tree == t.Name }); found {
		return state
	}
	state, found := firstState(findings, func(f Finding) bool { return f.Tree == "" && f.Member == "" })
	switch {
	case found:
		return state
	case loading(t):
		return State{Warning, "loading"}
	case t.Applied < s.Revision && AwaitsRollout(s, s.Node.Name):
		return State{Label: WaitsForRollout}
	case lag(t) >= time.Second:
		return State{Warning, text.Span(lag(t)) + " behind"}
	case t.Applied < s.Revision:
		return State{Warning, "catching up"}
	}
	return State{Label: Current}
}
