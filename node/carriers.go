package node

import (
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/node/content"
)

// newCarrier returns the ways on which content reaches other members.
func (n *membership) newCarrier() *content.Carrier {
	health := func(id cluster.NodeID) (alive, stuck bool) {
		h, alive := n.peers.Last(id)
		return alive, len(h.State.GetStuck()) > 0
	}
	return &content.Carrier{
		Self: n.file.Node, Members: n.log, Alive: n.peers.Alive, Way: n.push, Follows: n.ownRole.Observes, Upstream: n.following.Upstream,
		Inline: &content.Inliner{Log: n.log, Blobs: n.blobs, Health: health},
	}
}
