package standby

import (
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/rollout/turn"
	"github.com/gatesync/gatesync/manifest"
)

// This file is about a node that has no standby copies, although other nodes with its gateway have.

// treesWithoutCopy returns the trees of such a gateway that are on a file server. Their Guards watch the mount from
// then on, so that the gateway stays in the balancer while it serves from memory.
func treesWithoutCopy(all []*Guard, peers []Peer) []*Guard {
	othersTakeTurns := slices.ContainsFunc(peers, func(p Peer) bool { return hasTree(all, p.State.GetTurn().GetTree()) })
	return lists.Filter(all, func(g *Guard) bool {
		t, mover := g.owner.Settings(), g.owner.Mover()
		mayLack := othersTakeTurns && t.Standby == "" && manifest.Refuses(t.Preset) && mover != nil
		lacks := mayLack && (g.Status().failing() || mounttable.IsRemote(mover.State().Directory))
		g.lacksCopy.Store(lacks)
		return lacks
	})
}

func hasTree(all []*Guard, name string) bool {
	return slices.ContainsFunc(all, func(g *Guard) bool { return g.owner.Settings().Name == name })
}

// memberWithCopies returns a member that has standby copies of this gateway, or "". Only such a node names its tree at rest.
func (g gateway) memberWithCopies(peers []Peer) string {
	member, _ := lists.Find(peers, func(p Peer) bool {
		told := p.State.GetTurn()
		isAtRest := told.GetGateway() == string(turn.Unknown) && !told.GetStranded()
		return hasTree(g.uncopied, told.GetTree()) && (isAtRest || told.GetPhase() != string(turn.Idle))
	})
	return member.Name
}
