package node

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// slowLeaderInterval is how often a leader compares its links with those of the other voters.
const slowLeaderInterval = 5 * time.Second

// leaveLeadToFasterVoter hands the leadership over if this node is behind a slow link, which all commits would have to cross.
// It acts on the second equal result, because the members do not notice a change of the network at the same time.
func (n *membership) leaveLeadToFasterVoter(ctx context.Context) error {
	var last cluster.NodeID
	periodic.Every(ctx, slowLeaderInterval, func() {
		better := n.betterLeader(ctx)
		if better != "" && better == last {
			err := n.log.TransferTo(ctx, better)
			n.logger.Info("this node's links are slow, so it hands the leadership over", "to", better, "err", err)
		}
		last = better
	})
	return nil
}

func (n *membership) betterLeader(ctx context.Context) cluster.NodeID {
	if id, _ := n.log.Leader(); id != n.file.Node {
		return ""
	}

	voters := lists.Filter(n.log.Members(), cluster.Member.Votes)
	slow := map[cluster.NodeID][]cluster.NodeID{}
	for _, m := range voters {
		heard, alive := n.peers.Last(m.ID)
		if m.ID == n.file.Node {
			heard.State = n.peers.State(ctx)
		}
		if alive && !heard.State.GetStopping() {
			links := lists.Filter(heard.State.GetLinks(), (*pb.LinkState).GetSlow)
			slow[m.ID] = lists.Map(links, func(l *pb.LinkState) cluster.NodeID { return cluster.NodeID(l.GetMember()) })
		}
	}
	return linkstate.BetterLeader(n.file.Node, len(voters), slow)
}
