package leader

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// Life is the leader's view of whether a member with a tree is alive.
type Life struct {
	Alive bool // the member has answered a moment ago
	Dead  bool // the member has not answered for longer than a steward works without the leader
	Unfit bool // the member is alive, but its root is lost or does not answer
}

// NextSteward returns the new steward of a mount, and false if the present one
// stays. A steward stays while it is alive and its root works. Otherwise the
// member with the lowest id for which both is true follows. A node that is alone
// on a mount may read the nonces of other nodes there that have not answered. It
// becomes the steward only when those nodes are dead, because they might work in
// the same directory.
func NextSteward(s cluster.Shares, m cluster.Mount, life func(cluster.NodeID) Life) (cluster.NodeID, bool) {
	if m.Steward != "" {
		if l := life(m.Steward); !l.Dead && !l.Unfit {
			return "", false
		}
	}
	// Members that know the content come before joiners.
	members := slices.SortedStableFunc(slices.Values(m.Members), func(a, b cluster.NodeID) int { return rank(s, a) - rank(s, b) })
	for _, id := range members {
		g, ok := s.Of(id)
		l := life(id)
		if !ok || !l.Alive || l.Unfit || id == m.Steward || g.Storage == "local" {
			continue
		}
		if len(m.Members) == 1 && slices.ContainsFunc(g.Sees, func(seen cluster.NodeNonce) bool { return unanswered(s, g, seen, life(seen.Node)) }) {
			continue
		}
		return id, true
	}
	return "", false
}

func rank(s cluster.Shares, id cluster.NodeID) int {
	g, _ := s.Of(id)
	return lists.LastIf(g.Joiner)
}

// unanswered reports whether a node whose nonce g reads may still work in that
// directory: it may be alive, and has not reported that it cannot read the nonce
// of g.
func unanswered(s cluster.Shares, g cluster.MountReport, seen cluster.NodeNonce, l Life) bool {
	other, ok := s.Of(seen.Node)
	if ok && other.MissesNonce(cluster.NodeNonce{Node: g.Node, Nonce: g.Nonce}) {
		return false
	}
	return !l.Dead && !l.Unfit
}
