package tree

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/internal/trees/standby"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/operation"
)

// service admits a hold. The mover and the deployer ask for admission themselves.
type service struct {
	pb.LocalServer
	group     *Group
	restarter *standby.Restarter // nil unless the daemon runs it
}

// Serve returns the service for local commands, with the supervisors' calls in front of inner.
func (g *Group) Serve(inner pb.LocalServer, restarter *standby.Restarter) pb.LocalServer {
	return service{inner, g, restarter}
}

// MoveTree implements pb.LocalServer. It gives a turn to a move for which the gateway is restarted.
func (s service) MoveTree(ctx context.Context, req *pb.MoveTreeRequest) (*pb.MoveTreeResponse, error) {
	if s.restarter == nil {
		return s.LocalServer.MoveTree(ctx, req)
	}
	if req.GetTimeoutNs() > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(req.GetTimeoutNs()))
		defer cancel()
	}
	if _, err := s.group.node.Trees.Ready(ctx, strings.Fields(req.GetTree())); err != nil {
		return nil, err
	}

	options := relocate.Options{Dir: req.GetDir(), Back: req.GetBack(), Link: req.GetLink(), DryRun: req.GetDryRun()}
	res, err := s.restarter.Move(ctx, req.GetTree(), options)
	out := &pb.MoveTreeResponse{}
	switch {
	case err == nil:
	case errors.Is(err, standby.ErrNoTurn):
		return s.LocalServer.MoveTree(ctx, req)
	case errors.Is(err, standby.ErrTurnGoesOn):
		return nil, err
	case res.Moved:
		out.Failure = err.Error()
	default:
		return nil, fmt.Errorf("the tree stays where it is: %w", err)
	}
	out.Json, err = json.Marshal(res)
	return out, err
}

// HoldTree implements pb.LocalServer.
func (s service) HoldTree(ctx context.Context, req *pb.HoldTreeRequest) (*pb.HoldTreeResponse, error) {
	if _, err := s.group.node.Trees.Ready(ctx, []string{req.GetTree()}); err != nil {
		return nil, err
	}
	p := s.group.opened(req.GetTree())
	if p == nil {
		return nil, &operation.RefusedError{By: operation.Closed}
	}
	ctx, end, err := p.Admit(ctx, operation.Hold)
	if err != nil {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	defer end()
	if others := p.SharedWith(ctx); others != "" && !req.GetEnd() {
		return nil, status.Errorf(codes.FailedPrecondition, "tree %s cannot be pinned, because its directory is shared with %s, "+
			"whose writes reach this gateway at once: `gatesync drain` takes the gateway out of the load balancer, "+
			"and `gatesync move DIR` gives it a directory of its own", p.name, others)
	}
	res, err := s.LocalServer.HoldTree(ctx, req)
	return res, operation.Explain(ctx, err)
}

// SharedWith implements deploy.Owner. The tree's own knowledge goes first, because the log learns of a
// failover only with a quorum.
func (p *parts) SharedWith(ctx context.Context) string {
	others := p.reportedSharers()
	if others == "" {
		return ""
	}
	if st, err := p.Current().Syncer.Status(ctx); err == nil && st.Loop.RootLost == "" && !st.Location.Unknown && st.Location.Mount == "" {
		return ""
	}
	return others
}

// reportedSharers names the other members that have the tree's directory, as far as the log knows. It returns "" for none.
func (p *parts) reportedSharers() string {
	self, shares := p.node.File.Node, p.Shares()
	mount, _ := shares.MountOf(self)
	others := slices.Clone(mount.Members)
	mine, _ := shares.Of(self)
	for _, seen := range mine.Sees { // these may not have confirmed it yet
		if theirs, _ := shares.Of(seen.Node); theirs.Nonce == seen.Nonce {
			others = append(others, seen.Node)
		}
	}
	names := lists.Collect(lists.Filter(others, func(id cluster.NodeID) bool { return id != self }), p.node.Log.Member)
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}
