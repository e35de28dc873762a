package leader

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// lostAfter is how long a member that has a change may be silent at least before the rollout
// fails. A restart takes less.
const lostAfter = 10 * time.Second

// Gateways knows how the trees of all members are.
type Gateways struct {
	Self    cluster.NodeID
	Members func() []cluster.Member
	Peers   *peers.Heartbeats
	Own     func() []*pb.TreeState // what this node itself reports about its trees
	Now     func() time.Time
}

// Of returns the members that take part in a rollout. A member that may have a part of the change
// stays among them when it is held, stops or no longer reports the tree, so that no other member
// takes its place. A member counts as silent from since on at the earliest.
func (g Gateways) Of(tree string, r manifest.Rollout, since time.Time) (all []Gateway) {
	for _, m := range g.Members() {
		of := Gateway{ID: string(m.ID), Name: m.Name, Alive: true, Said: g.Now()}
		var states []*pb.TreeState
		if m.ID == g.Self {
			states = g.Own()
		} else {
			h, alive := g.Peers.Last(m.ID)
			states, of.Alive, of.Said = h.State.GetTrees(), alive && !h.State.GetVisit(), h.At
			of.Lost = !alive && g.Now().Sub(silentSince(h.At, since)) > lostTimeout(r)
		}
		i := slices.IndexFunc(states, func(t *pb.TreeState) bool { return t.GetName() == tree })
		switch {
		case i >= 0 && of.judge(states[i], r):
			all = append(all, of)
		case i < 0 && !m.Witness && r.UpTo(of.ID) > r.Base:
			of.Alive = false
			all = append(all, of)
		}
	}
	return all
}

// lostTimeout returns how long a member that has a change may be silent before the rollout fails.
func lostTimeout(r manifest.Rollout) time.Duration { return max(lostAfter, r.Rules.HealthFor) }

// judge notes how a gateway is with the newest revision that it may take, and reports whether it
// takes part in the rollout. A held gateway does not if it has nothing of the change, or if it is
// healthy with an earlier part of it.
func (g *Gateway) judge(t *pb.TreeState, r manifest.Rollout) (takesPart bool) {
	h := t.GetHealth()
	g.placed, g.healthy = manifest.Revision(t.GetApplied()), manifest.Revision(t.GetApplied())
	g.Held = h.GetHeld() || t.GetUnfit() && t.GetHeld() > 0
	rev := r.UpTo(g.ID)
	if g.Held {
		rev = min(rev, g.placed)
	}
	ended := g.placed >= rev && !h.GetBusy()
	failed := slices.ContainsFunc(t.GetHooks(), func(run *pb.HookRun) bool { return !run.GetOk() && run.GetRevision() >= uint64(rev) })
	if ended || failed || h.GetRefused() >= uint64(rev) {
		g.Failed = h.GetFailed()
	}
	g.Healthy = ended && g.Failed == ""
	return !g.Held || rev > r.Base && (rev >= r.Newest || !g.Healthy)
}
