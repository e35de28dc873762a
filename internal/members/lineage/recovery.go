package lineage

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/node/offline"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

// Recovery answers `gatesync recover`.
type Recovery struct {
	pb.UnimplementedRecoveryServer
	Guard  *Guard
	Opened time.Time
}

// Recover implements pb.RecoveryServer.
func (r Recovery) Recover(ctx context.Context, req *pb.RecoverRequest) (*pb.RecoverResponse, error) {
	n := &r.Guard.node
	res := &pb.RecoverResponse{OpenedNs: r.Opened.UnixNano()}
	if !req.GetInspect() {
		return res, nil
	}
	running := offline.RunningNode{Log: n.Log, Has: n.Has, Dial: r.dial, State: n.State}
	found, err := running.RecoveryFacts(ctx, n.Settings)
	if err = errors.Join(err, ctx.Err()); err != nil { // an interrupted question proves nothing
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	f := r.Guard.facts()
	found.Disputed = f.find(func(m *meeting) bool { return m.ranking == undecided || m.ranking == loses && m.silent }) != nil
	if res.Facts, err = json.Marshal(found); err != nil || !req.GetBegin() {
		return res, err
	}
	if found.Needless() != nil || n.Log.Quorum() && !found.Disputed {
		return nil, status.Error(codes.FailedPrecondition, "the majority is not lost: nothing was changed")
	}
	due := &recoveryError{why: "an operator has run `gatesync recover`", next: offline.Succession{Above: f.succession().Above}}
	context.AfterFunc(ctx, func() { // when the call has been answered
		r.Guard.ordered.Store(due)
		r.Guard.news.Send()
	})
	return res, nil
}

// dial treats a member with another history as lost, unless that history has won.
func (r Recovery) dial(ctx context.Context, address string) (*grpc.ClientConn, cluster.NodeID, error) {
	conn, id, err := r.Guard.node.Server.DialAddr(ctx, address)
	if other := (*conflictError)(nil); errors.As(err, &other) && other.ranking != loses {
		err = &transport.UnreachableError{Addr: address, Err: err}
	}
	return conn, id, err
}
