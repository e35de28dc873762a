package node

import (
	"cmp"
	"context"
	"errors"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/api"
	"github.com/gatesync/gatesync/internal/members"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// leaveOnStop takes this node out of the cluster, if the settings ask for that. A node that cannot
// leave stops as a member.
func (n *servers) leaveOnStop(ctx context.Context) {
	if n.opts.Visit || !n.settings.current().LeaveOnStop {
		return
	}
	n.logger.Info("leaving the cluster, because leave_on_stop is set")
	switch err := api.LeaveOnStop(context.WithoutCancel(ctx), n.localConfig()); {
	case err == nil:
		n.logger.Info("this node has left the cluster")
	case errors.Is(err, api.ErrStays):
		n.logger.Info("not leaving", "reason", err)
	default:
		n.logger.Warn("this node could not leave, and stops as a member", "err", err)
	}
}

// registerDepartures adds the services for nodes that leave and return.
func (n *membership) registerDepartures(join api.JoinConfig) {
	n.leaving.Save = func() error { return n.record.SaveLeft(true) }
	pb.RegisterDepartureServer(n.server.GRPC(), api.NewDeparture(api.DepartureConfig{
		Self: n.file.Node, Log: n.log, Peers: n.peers, Standings: n.voterControl.Standings, Logger: n.logger,
	}))
	pb.RegisterReturnServer(n.server.JoinGRPC(), api.NewReturn(api.ReturnConfig{
		Join: join, Verify: n.server.VerifyReturning, Removed: n.log.Removed, MayReturn: n.mayReturn,
	}))
}

// mayReturn reports whether the holder of a key was the member with an id.
func (n *membership) mayReturn(id cluster.NodeID, key string) bool {
	recorded := cluster.Contains(n.log.Forgotten(), id)
	return n.log.MayReturn(id, key) || !recorded && n.members.WasKeyless(id)
}

func (n *membership) returner() *members.Returner {
	wanted := cmp.Or(n.file.TakenName, n.file.Name)
	return &members.Returner{
		Members: n.members, Server: n.server, Identity: n.identity, Seeds: n.cfg.Seeds, Logger: n.logger,
		Quorum: n.log.Quorum, Disowned: n.peers.Disowned, Departing: n.leaving.Departing,
		Save: func(name string) error { return n.record.SaveReturn(wanted, name) }, SaveChoice: n.saveMembership,
		Request: func() *pb.ReturnRequest {
			m := machine.FromMember(n.self())
			wish, standby := n.record.Choice()
			m.Name, m.Wish, m.Standby = wanted, string(wish), standby
			return &pb.ReturnRequest{Member: m, Incarnation: uint64(n.file.CurrentIncarnation())}
		},
	}
}

// saveMembership saves what the log says about this node while that is a member. An attempt to leave may have failed,
// or the answer to a return may have been lost.
func (n *membership) saveMembership(wish cluster.Role, standby bool) error {
	if !n.leaving.Departing() {
		if err := n.record.SaveLeft(false); err != nil {
			return err
		}
	}
	return n.record.SaveChoice(wish, standby)
}
