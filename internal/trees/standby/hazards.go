package standby

import (
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/turn"
	"github.com/gatesync/gatesync/internal/trees/hazard"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file finds out whether a gateway would come back from a restart as good as it is, and whether it has.

// searchInterval is how often a node at rest searches the trees for links. Before a switch it is showInterval.
const searchInterval = 30 * time.Second

// search is the last search for hazards on the machine.
type search struct {
	at    time.Time
	found []turn.Hazard
}

// hazardOf returns the first hazard for a wish. At rest it is that for a failover.
func (r *Restarter) hazardOf(own gateway, wish turn.Wish) turn.Hazard {
	if own.unit == "" || r.state.Phase.OwesStart() {
		return turn.Hazard{}
	}

	interval := showInterval
	if wish == turn.None {
		interval = searchInterval
	}
	if time.Since(r.search.at) >= interval || r.service.changed.After(r.search.at) {
		g := hazard.Gateway{
			Home: own.home(), Trees: lists.Map(own.trees, func(t *Guard) config.Tree { return t.owner.Settings() }), Mounts: mounttable.All(),
			Outside: r.service.outside, Requires: r.service.requires, RemoteFS: hazard.RemoteFS(),
		}
		r.search = search{at: time.Now(), found: g.Find()}
	}

	hasItsServer := (wish == turn.Return || wish == turn.Move) && !own.stranded()
	counts := func(h turn.Hazard) bool {
		return h.Obstacle == turn.Outside || h.Obstacle == turn.NoStart || !hasItsServer
	}
	if h, ok := lists.Find(r.search.found, counts); ok {
		return h
	}
	for _, t := range own.trees {
		if lost := t.wouldLose(r.node.Peers()); len(lost) > 0 {
			return turn.Hazard{Obstacle: turn.WouldLose, Subject: string(lost[0])}
		}
	}
	return turn.Hazard{}
}

// wouldLose returns the served artifacts that a start would lose. A gateway without its mount has not tried
// the latest changes, so it goes by what the others have refused.
func (g *Guard) wouldLose(peers []Peer) []manifest.Path {
	memory := g.recalled()
	if !g.Status().failing() {
		return memory.Fragile
	}

	lost := slices.Concat(memory.Fragile, memory.Uncommitted)
	committed := g.owner.Facts().Manifest
	for _, peer := range peers {
		tree := lists.Named(peer.State.GetTrees(), g.owner.Settings().Name)
		for _, it := range tree.GetGateway().GetArtifacts().GetItems() {
			p := manifest.Path(it.GetPath())
			runsCommitted, serves := memory.Served[p]
			isRefused := it.GetState() == string(artifact.Refused) && !it.GetBlameless()
			if !serves || runsCommitted || !isRefused || committed == nil {
				continue
			}
			if n, exists := committed.Get(p); exists && uint64(n.Revision) == it.GetRevision() {
				lost = append(lost, p)
			}
		}
	}
	return lost
}

// untried reports whether the gateway lacks a change for which another one has yet to answer.
func (g gateway) untried(peers []Peer) bool {
	isPending := func(it *pb.Artifact) bool { return it.GetState() == string(artifact.Pending) }
	hasPending := func(t *pb.TreeState) bool {
		return slices.Contains(g.names(), t.GetName()) && slices.ContainsFunc(t.GetGateway().GetArtifacts().GetItems(), isPending)
	}
	return g.outdated() && slices.ContainsFunc(peers, func(p Peer) bool {
		canAnswer := p.Alive && !p.State.GetTurn().GetStranded()
		return canAnswer && slices.ContainsFunc(p.State.GetTrees(), hasPending)
	})
}

// served returns the artifacts that the gateway serves, by tree.
func (g gateway) served() map[string][]manifest.Path {
	all := map[string][]manifest.Path{}
	for _, t := range g.trees {
		all[t.owner.Settings().Name] = slices.Sorted(maps.Keys(t.recalled().Served))
	}
	return all
}

// dropped returns an artifact of an earlier result of served that the gateway has refused since, or "".
func (g gateway) dropped(had map[string][]manifest.Path) manifest.Path {
	for _, t := range g.trees {
		for _, p := range t.recalled().Unserved {
			if slices.Contains(had[t.owner.Settings().Name], p) {
				return p
			}
		}
	}
	return ""
}
