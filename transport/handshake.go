package transport

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
)

// Met describes a member as one handshake has shown it.
type Met struct {
	Node     cluster.NodeID
	Took     time.Duration // time from the dial until both sides have accepted each other
	Ahead    time.Duration // the member's clock minus the clock here, exact to half of Took
	CertEnds time.Time
}

// Handshake is DialAs, and returns what the handshake has shown.
func Handshake(ctx context.Context, addr string, id *Identity, clusterID string, self Instance) (Met, *grpc.ClientConn, error) {
	cfg := Config{ClusterID: clusterID, Identity: id, HandshakeTimeout: defaultHandshakeTimeout, Instance: self}
	return dialer{Config: cfg}.meet(ctx, addr)
}

func (d dialer) meet(ctx context.Context, addr string) (Met, *grpc.ClientConn, error) {
	begun := time.Now()
	c, g, err := d.dial(ctx, addr, protoGRPC, "")
	if err != nil {
		return Met{}, nil, err
	}
	met := Met{Node: c.peer, Took: time.Since(begun), CertEnds: c.presented[0].NotAfter}
	met.Ahead = g.clock().Sub(begun.Add(met.Took / 2))
	cc, err := clientOver(ctx, c, func(ctx context.Context) (*peerConn, error) {
		c, _, err := d.dial(ctx, addr, protoGRPC, "")
		return c, err
	})
	return met, cc, err
}
