package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/rollout/control"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
)

// sharesWith names the other members that have a member's directory on a mount.
func (r *Report) sharesWith(tree string, id cluster.NodeID) (names []string) {
	m, _ := r.Log.Shares(tree).MountOf(id)
	for _, other := range m.Members {
		if name, ok := r.Log.Member(other); ok && other != id {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// allShare reports whether all nodes have this node's directory on a mount. Then a rollout keeps
// nothing back.
func (r *Report) allShare(tree string) bool {
	m, shared := r.Log.Shares(tree).MountOf(r.File.Node)
	return shared && len(m.Members) > 1 && !slices.ContainsFunc(r.Log.Members(), func(o cluster.Member) bool {
		return !o.Witness && !slices.Contains(m.Members, o.ID)
	})
}

func rolloutStatus(tree string, r manifest.Rollout, gateways []control.Gateway, with func(id string) []string) status.RolloutStatus {
	s := status.RolloutStatus{
		Tree: tree, From: uint64(r.Base + 1), To: uint64(r.Newest), Begun: time.Unix(0, r.Begun), State: r.State.String(), Why: r.Why,
		Canary: r.Rules.Canary, Step: fmt.Sprintf("%d%%", r.Rules.StepPercent), HealthFor: r.Rules.HealthFor.Seconds(),
		OnFailure: config.OnFailureRollback, Nodes: []status.RolloutNode{}, AuthorFirst: r.Rules.AuthorFirst,
		QueuedTo: uint64(r.Queued),
	}
	if r.Rules.StepNodes > 0 {
		s.Step = fmt.Sprint(r.Rules.StepNodes)
	}
	if r.Rules.Pause {
		s.OnFailure = config.OnFailurePause
	}
	for _, g := range gateways {
		n := status.RolloutNode{Name: g.Name, State: "checking", With: with(g.ID)}
		switch {
		case !r.Reached(g.ID):
			n.State = "waiting"
		case !g.Alive:
			n.State = "silent"
		case g.Failed != "":
			n.State, n.Why = "failed", g.Failed
		case g.Healthy:
			n.State, n.Unchecked = "healthy", !g.IsChecked()
		default:
			n.Why = g.Waits
		}
		s.Nodes = append(s.Nodes, n)
	}
	slices.SortFunc(s.Nodes, func(a, b status.RolloutNode) int { return cmp.Compare(a.Name, b.Name) })
	return s
}
