package node

import (
	"context"
	"encoding/json"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/offline"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// recoveryError stops a node that Serve then makes the only voter of the next incarnation.
type recoveryError struct {
	why      string
	token    *pb.PutToken        // of the joiner that has caused it; may be nil
	takeover cluster.Incarnation // 0 if an operator has decided
}

func (e *recoveryError) Error() string { return e.why }

// recoverAfter stops the node for a recovery when a call has been answered.
func (n *servers) recoverAfter(call context.Context, e *recoveryError) {
	context.AfterFunc(call, func() {
		select {
		case n.recoveries <- e:
		default: // one is due already
		}
	})
}

// completeRecovery recovers a node that has stopped for that. After a failure it runs as before.
func completeRecovery(cfg config.Config, o Options, stopped error) {
	var due *recoveryError
	if !errors.As(stopped, &due) {
		return
	}
	done, err := offline.RecoverClosed(cfg, due.token, due.takeover)
	if err != nil {
		loggerOf(o).Error("cannot recover the cluster", "err", err)
		return
	}
	loggerOf(o).Warn("the cluster continues from this node, without any revisions that only the lost voters had",
		"incarnation", done.Incarnation, "revision", done.Revision, "old_log", done.OldLog)
}

// recoveryService answers `gatesync recover`.
type recoveryService struct {
	pb.UnimplementedRecoveryServer
	node *servers
}

// Recover implements pb.RecoveryServer.
func (s recoveryService) Recover(ctx context.Context, req *pb.RecoverRequest) (*pb.RecoverResponse, error) {
	n := s.node
	res := &pb.RecoverResponse{OpenedNs: n.started.UnixNano()}
	if !req.GetInspect() {
		return res, nil
	}
	running := offline.RunningNode{Log: n.log, Has: n.blobs.Has, Dial: n.server.DialAddr, State: n.report.Hello}
	facts, err := running.RecoveryFacts(ctx, n.cfg)
	if err = errors.Join(err, ctx.Err()); err != nil { // an interrupted question proves nothing
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	if res.Facts, err = json.Marshal(facts); err != nil || !req.GetBegin() {
		return res, err
	}
	if facts.Needless() != nil || n.log.Quorum() {
		return nil, status.Error(codes.FailedPrecondition, "the majority is not lost: nothing was changed")
	}
	n.recoverAfter(ctx, &recoveryError{why: "an operator has run `gatesync recover`"})
	return res, nil
}
