package trials

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/release"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// Tree is one tree of this node.
type Tree struct {
	Self     cluster.NodeID
	NodeName string
	Name     string
	Main     string // the tree whose hooks serve this one; it may be Name
	Opened   time.Time
	Gate     *release.Gate // set before the first call
	Log      *raftstore.Store
	Carrier  *content.Carrier
	Has      func(manifest.Digest) bool
	Logger   *slog.Logger
	// Peer returns what another member has reported about its trees, and whether it runs.
	Peer func(cluster.NodeID) (states []*pb.TreeState, alive bool)
	// Ask calls another member. It may be nil.
	Ask func(context.Context, cluster.NodeID, *pb.CompareSitesRequest) (*pb.CompareSitesResponse, error)
}

// member is another member that may have a gateway.
type member struct {
	id          cluster.NodeID
	alive       bool
	heard       bool          // it has reported its trees
	state, main *pb.TreeState // of this tree and of the main tree, or nil
}

func (t *Tree) others() (found []member) {
	for _, m := range t.Log.Members() {
		if m.ID == t.Self || m.Witness {
			continue
		}
		states, alive := t.Peer(m.ID)
		found = append(found, member{m.ID, alive, len(states) > 0, lists.Named(states, t.Name), lists.Named(states, t.Main)})
	}
	return found
}

func (m member) hasGateway() bool {
	hooked := len(m.main.GetHooks()) > 0 || m.main.GetHealth().GetBusy() || m.main.GetGateway().GetFailure() != nil
	return m.state != nil && (hooked || m.polls())
}

func (m member) polls() bool { return m.state.GetGateway().GetArtifacts() != nil }

// fitness is how well a gateway can try a change.
type fitness int

const (
	noGateway fitness = iota
	unable            // it is stopped, pinned or out of reach, or cannot be reloaded
	ailing            // it can load a change, but is unhealthy or cannot be asked in full
	fit
)

func (m member) fitness() fitness {
	g := m.main.GetGateway()
	reloadFails := slices.ContainsFunc(m.main.GetHooks(), func(run *pb.HookRun) bool { return run.GetHook() == "apply" && !run.GetOk() })
	blocked := m.state.GetGateway().GetWaits() != "" && !m.state.GetGateway().GetAwaitsWriter()

	switch {
	case !m.hasGateway():
		return noGateway
	case !m.alive, g.GetFailure().GetStopped(), m.state.GetHealth().GetHeld(), blocked, trees.RootLost(m.state):
		return unable
	case g.GetArtifacts().GetAbstains():
		return unable
	case g.GetOnTrial(): // a take-back ends its failure
		return fit
	case reloadFails, g.GetFailure() != nil && !g.GetCompares():
		return unable
	case g.GetFailure() != nil, g.GetUnasked():
		return ailing
	}
	return fit
}

// own returns this node as others will see it.
func (t *Tree) own(ctx context.Context) member {
	state := trees.GateState(t.Gate)
	if t.Gate.HasHooks() {
		state.Health.Busy = true // even if no hook has run yet
	}

	// The hooks may not have noticed a stop or a start yet.
	if t.Gate.GatewayStopped(ctx) {
		state.Gateway.Failure = &pb.GatewayFailure{Stopped: true}
	} else if state.GetGateway().GetFailure().GetStopped() {
		state.Gateway.Failure, state.Hooks = nil, nil
	}
	return member{t.Self, true, true, state, state}
}

// best returns the fitness of the best gateway.
func (t *Tree) best(ctx context.Context) fitness {
	best := t.own(ctx).fitness()
	for _, m := range t.others() {
		best = max(best, m.fitness())
	}
	return best
}

// suffices reports whether a gateway can try a change with some rules, which may be nil. Steps pass over an ailing one.
func (f fitness) suffices(rules *manifest.RolloutRules) bool {
	hasSteps := rules != nil && !rules.AuthorFirst
	return f == fit || f == ailing && !hasSteps
}
