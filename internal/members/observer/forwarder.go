package observer

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// Dialer connects to members by id.
type Dialer interface {
	Dial(ctx context.Context, id cluster.NodeID) (*grpc.ClientConn, error)
}

// Forwarder sends commands to the leader. An observer that cannot reach the leader sends them
// through its parent. A Forwarder is safe for concurrent use.
type Forwarder struct {
	Dial  Dialer
	Self  cluster.NodeID
	Links *linkstate.Links // may be nil
	// parentOf returns the parent of this observer. It is nil until SetParent.
	parentOf atomic.Pointer[func() (cluster.NodeID, bool)]

	detour atomic.Pointer[time.Time] // until then the parent is asked first
}

const (
	// directTimeout bounds an observer's attempt to reach the leader itself, because a
	// firewall may drop its packets.
	directTimeout = 2 * time.Second
	// detourTTL is how long commands keep going through the parent once that has worked.
	detourTTL = time.Minute
)

// Forward asks the leader to commit a command.
func (f *Forwarder) Forward(ctx context.Context, leader cluster.NodeID, cmd *pb.Command) (*pb.Outcome, uint64, error) {
	if parent, follows := f.parent(); !follows || parent == leader {
		return f.ask(ctx, leader, &pb.ProposeRequest{Command: cmd})
	}
	return f.Pass(ctx, leader, &pb.ProposeRequest{Command: cmd})
}

// SetParent sets the function that returns the parent of this observer.
func (f *Forwarder) SetParent(parent func() (cluster.NodeID, bool)) { f.parentOf.Store(&parent) }

// Pass sends a command on its way, in the name of its author.
func (f *Forwarder) Pass(ctx context.Context, leader cluster.NodeID, req *pb.ProposeRequest) (*pb.Outcome, uint64, error) {
	onward := &pb.ProposeRequest{Command: req.GetCommand(), Via: append(slices.Clone(req.GetVia()), string(f.Self))}
	direct := req // from the author itself; a node that passes a command on names the author
	if len(req.GetVia()) > 0 {
		direct = onward
	}
	parent, follows := f.parent()
	if !follows {
		return f.ask(ctx, leader, direct)
	}
	if until := f.detour.Load(); until != nil && time.Now().Before(*until) {
		return f.ask(ctx, parent, onward)
	}
	within, cancel := f.Links.To(leader).WithTimeout(ctx, directTimeout)
	out, index, err := f.ask(within, leader, direct)
	cancel()
	if err == nil || errors.As(err, new(*cluster.NotLeaderError)) || ctx.Err() != nil {
		return out, index, err
	}
	out, index, perr := f.ask(ctx, parent, onward)
	if perr == nil {
		f.detour.Store(new(time.Now().Add(detourTTL)))
		return out, index, nil
	}
	return nil, 0, cluster.OutcomeUnknown(perr) // the first attempt may have got through
}

// parent returns the parent of this observer.
func (f *Forwarder) parent() (cluster.NodeID, bool) {
	if up := f.parentOf.Load(); up != nil {
		return (*up)()
	}
	return "", false
}

func (f *Forwarder) ask(ctx context.Context, id cluster.NodeID, req *pb.ProposeRequest) (*pb.Outcome, uint64, error) {
	conn, err := f.Dial.Dial(ctx, id)
	if err != nil {
		return nil, 0, cluster.NotCommitted(err) // it did not leave this node
	}
	res, err := pb.NewClusterClient(conn).Propose(ctx, req)
	return res.GetOutcome(), res.GetIndex(), err
}
