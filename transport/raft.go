package transport

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/transport/connset"
	"github.com/gatesync/gatesync/transport/stall"
)

// streamLayer is Raft's network on the port of this node. Its addresses are node
// ids. The network address is looked up for each connection.
type streamLayer struct {
	*handoff
	server   *Server
	accepted connset.Set // sockets accepted: Raft's transport does not close them when it stops
}

// Dial implements raft.StreamLayer.
func (l *streamLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if l.open.Err() != nil {
		return nil, ErrClosed
	}
	timeout += l.server.links.To(cluster.NodeID(address)).Slack()
	ctx, cancel := stall.WithTimeout(l.open, timeout) // Raft gives no context, so Close ends the attempt
	defer cancel()
	c, _, err := l.server.connect(ctx, cluster.NodeID(address), protoRaft)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// deliver passes an accepted connection to Raft.
func (l *streamLayer) deliver(ctx context.Context, c *peerConn) {
	if !c.addTo(&l.accepted) {
		_ = c.Close()
		return
	}
	l.handoff.deliver(ctx, &raftConn{peerConn: c, member: l.server.cfg.Member})
}

// Close ends Accept and closes the accepted connections.
func (l *streamLayer) Close() error {
	l.close()
	l.accepted.Close()
	return nil
}

// raftConn is an accepted connection that ends when the peer is removed.
type raftConn struct {
	*peerConn
	member func(cluster.NodeID) bool
}

var errRemoved = errors.New("the peer is no longer a member")

func (c *raftConn) Read(p []byte) (int, error) {
	n, err := c.peerConn.Read(p)
	if err == nil && !c.member(c.peer) {
		_ = c.Close()
		return 0, errRemoved
	}
	return n, err
}

// idAddr is a node's id as a net.Addr.
type idAddr cluster.NodeID

func (idAddr) Network() string  { return "gatesync" }
func (a idAddr) String() string { return string(a) }
