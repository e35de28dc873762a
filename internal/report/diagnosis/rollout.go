package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
)

// nodeWaiting is the state of a node that a rollout has not reached.
const nodeWaiting = "waiting"

// rollouts describes the changes of a tree that not all nodes have yet.
func (d *diagnoser) rollouts(t status.TreeStatus) (out []Finding) {
	turns := turnsIn(d.status, t.Name)
	for _, r := range d.status.Rollouts {
		if r.Tree == t.Name {
			out = append(out, rollout(r, turns))
		}
	}
	if edits := lists.Collect(t.Waits, func(w planner.Wait) (string, bool) { return w.Edits, w.Edits != "" }); len(edits) > 0 {
		out = append(out, Finding{
			Code: EditAwaitsRollout, Severity: Note, Title: "edits wait for a rollout", Detail: strings.Join(edits, "\n"), Command: showRollout,
		})
	}
	if turns != "" && !rollsOut(d.status, t.Name) {
		out = append(out, Finding{Code: RolloutRunning, Severity: Note, Title: "a release is ending: " + turns, Command: showRollout})
	}
	return out
}

// rollout describes one rollout. turns is the result of turnsIn.
func rollout(r status.RolloutStatus, turns string) Finding {
	name := "the rollout of " + text.Revisions(r.From, r.To)
	f := Finding{Severity: Warning, Detail: r.Why, Command: showRollout}
	switch {
	case r.State == manifest.RolloutPaused.String():
		f.Code, f.Title = RolloutPaused, name+" is paused"
		f.Advice = "Then `gatesync rollout resume` continues it, or `gatesync rollout abort` reverts the change."
	case r.State == manifest.RolloutReturning.String():
		f.Code, f.Title = RolloutReverting, name+" is being reverted"
	default:
		reached := lists.Collect(r.Nodes, func(n status.RolloutNode) (string, bool) { return n.Name, n.State != nodeWaiting })
		f.Code, f.Severity, f.Title = RolloutRunning, Note, name+" is running"
		f.Detail = fmt.Sprintf("The change has reached %d of %s (%s). "+
			"The other nodes follow while these gateways are healthy.",
			len(reached), text.Plural(len(r.Nodes), "node"), strings.Join(reached, ", "))
		if len(reached) == 0 {
			f.Detail = "No gateway has the change yet."
		}
		if turns != "" {
			f.Title += ": " + turns
		}
	}
	if r.QueuedTo != 0 {
		f.Detail = lines(f.Detail, "Behind it wait the edits of "+text.Revisions(r.To+1, r.QueuedTo)+".")
	}
	return f
}

// RolloutNodeState says how far a rollout is on a node, in the words that the other views have for that.
func RolloutNodeState(n status.RolloutNode) string {
	switch {
	case n.Unchecked:
		return NotChecked
	case n.State == nodeWaiting:
		return WaitsForRollout
	case n.State == "silent":
		return IsDown
	}
	return n.State
}

// rollsOut reports whether a tree has a rollout.
func rollsOut(s status.Status, tree string) bool {
	return slices.ContainsFunc(s.Rollouts, func(r status.RolloutStatus) bool { return r.Tree == tree })
}

// AwaitsRollout reports whether a rollout has not reached the member with this name yet.
func AwaitsRollout(s status.Status, member string) bool {
	return slices.ContainsFunc(s.Rollouts, func(r status.RolloutStatus) bool {
		return slices.ContainsFunc(r.Nodes, func(n status.RolloutNode) bool { return n.Name == member && n.State == nodeWaiting })
	})
}
