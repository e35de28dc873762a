package node

import (
	"time"

	"github.com/gatesync/gatesync/node/leader"
)

func (n *replication) rollouts() *leader.RolloutControl {
	return &leader.RolloutControl{
		Self: n.file.Node, Log: n.log, Gateways: n.gateways(), Logger: n.logger, Now: time.Now,
		Has: n.blobs.Has, Fetch: n.carrier.Fetch, Spread: n.carrier.Spread,
	}
}

func (n *membership) gateways() leader.Gateways {
	return leader.Gateways{
		Self: n.file.Node, Members: n.log.Members, Peers: n.peers, Own: n.trees.States, Now: time.Now,
		Drained: n.drain.Drained,
	}
}
