package peers

import (
	"context"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// State returns the present state of this node.
func (p *Heartbeats) State(ctx context.Context) *pb.NodeState {
	s := p.cfg.State(ctx)
	if s != nil {
		s.Stopping, s.Zone = p.Stopping(), p.cfg.Zone
		s.Links = p.linkStates()
	}
	return s
}

// Zone returns the zone of this node, or the one that another member has last reported.
func (p *Heartbeats) Zone(id cluster.NodeID) string {
	if id == p.cfg.Self {
		return p.cfg.Zone
	}
	h, _ := p.Last(id)
	return h.State.GetZone()
}

// AnnounceStop makes all further hellos say that this node stops.
func (p *Heartbeats) AnnounceStop() {
	p.stopping.Store(true)
	p.stops.Send()
}

// Stopping reports whether this node has announced its stop.
func (p *Heartbeats) Stopping() bool { return p.stopping.Load() }

// Stops wakes one receiver when this node or another member says that it stops.
func (p *Heartbeats) Stops() <-chan struct{} { return p.stops }

// Reach returns an error if this node cannot connect to a member and say hello.
func (p *Heartbeats) Reach(ctx context.Context, id cluster.NodeID) error {
	conn, err := p.cfg.Dial.Dial(ctx, id)
	if err == nil {
		_, err = pb.NewClusterClient(conn).Hello(ctx, p.HelloRequest(ctx))
	}
	return err
}
