package remote

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const (
	// connectTimeout is longer than the delay between two attempts to connect to a member.
	connectTimeout = 2 * time.Second
	// maxHops bounds the number of members that pass on one call.
	maxHops = 16
)

// notBegun returns the error of a call that has certainly not begun, so that another route may be tried.
func notBegun(format string, args ...any) error {
	return status.Errorf(codes.FailedPrecondition, format, args...)
}

// deliver makes a call on its node, or passes it on. It returns nil after the last reply.
func (r *Router) deliver(ctx context.Context, call *pb.RemoteCall, reply replyFunc) error {
	to := cluster.NodeID(call.GetNode())
	if to == r.cfg.Self {
		return r.execute(ctx, call, reply)
	}
	if len(call.GetPath()) >= maxHops {
		return notBegun("no route to %s was found", r.nameOf(to))
	}
	if relay, ok := r.relayFor(call); ok {
		if err := r.send(ctx, relay, call, reply); status.Code(err) != codes.FailedPrecondition {
			return err
		}
	}
	return r.send(ctx, to, call, reply)
}

// relayFor returns the member to try before a direct connection. Observers often cannot be reached directly.
func (r *Router) relayFor(call *pb.RemoteCall) (cluster.NodeID, bool) {
	to := cluster.NodeID(call.GetNode())
	if r.children.find(to) != nil {
		return "", false
	}
	relay, ok := r.cfg.Relay(to)
	if parent, observes := r.cfg.Parent(); observes && (!ok || parent == to) {
		relay, ok = parent, true
	}
	return relay, ok && relay != to && !slices.Contains(call.GetPath(), string(relay))
}

// send gives a call to one member.
func (r *Router) send(ctx context.Context, next cluster.NodeID, call *pb.RemoteCall, reply replyFunc) error {
	var err error
	if c := r.children.find(next); c != nil {
		err = r.children.call(ctx, c, call, reply)
	} else {
		err = r.dialAndCall(ctx, next, call, reply)
	}
	switch code := status.Code(err); {
	case err == nil, ctx.Err() != nil, code == codes.FailedPrecondition:
		return err
	case code == codes.Unimplemented:
		return notBegun("%s runs an older version, which does not know this command: upgrade it",
			r.nameOf(next))
	case code == codes.Unavailable && len(status.Convert(err).Details()) == 0:
		return status.Errorf(codes.Aborted, "the connection to %s was lost, so the outcome is not known",
			r.nameOf(cluster.NodeID(call.GetNode())))
	}
	return err
}

func (r *Router) dialAndCall(ctx context.Context, next cluster.NodeID, call *pb.RemoteCall, reply replyFunc) error {
	conn, err := r.cfg.Dial(ctx, next)
	if err != nil || !connected(ctx, conn) {
		return notBegun("%s does not answer, so nothing was done there; `gatesync status` says more", r.nameOf(next))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	replies, err := pb.NewRemoteClient(conn).Call(ctx, call)
	if err != nil {
		return err
	}
	for {
		m, err := replies.Recv()
		if err != nil {
			return err
		}
		if err := reply(m); err != nil || m.GetDone() {
			return err
		}
	}
}

// connected waits briefly for a connection, and reports whether it is ready.
func connected(ctx context.Context, conn *grpc.ClientConn) bool {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	for {
		conn.Connect()
		state := conn.GetState()
		if state == connectivity.Ready {
			return true
		}
		if !conn.WaitForStateChange(ctx, state) {
			return false
		}
	}
}
