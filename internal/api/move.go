package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/gatesync/gatesync/internal/trees/relocate"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// MoveTree implements pb.LocalServer. A move that fails after the switch still has a result.
func (s *localService) MoveTree(ctx context.Context, req *pb.MoveTreeRequest) (*pb.MoveTreeResponse, error) {
	if req.GetTimeoutNs() > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(req.GetTimeoutNs()))
		defer cancel()
	}
	mover, err := s.moverOf(ctx, req.GetTree(), req.GetBack())
	if err != nil {
		return nil, err
	}
	res, err := mover.Move(ctx, relocate.Options{Dir: req.GetDir(), Back: req.GetBack(), Link: req.GetLink(), DryRun: req.GetDryRun()})
	out := &pb.MoveTreeResponse{}
	switch {
	case err == nil:
	case res.Moved:
		out.Failure = err.Error()
	default:
		return nil, fmt.Errorf("the tree stays where it is: %w", err)
	}
	out.Json, err = json.Marshal(res)
	return out, err
}

// moverOf returns the Mover of a tree. Without a name that is the only tree, or the only one on its
// standby copy if back is set.
func (s *localService) moverOf(ctx context.Context, name string, back bool) (*relocate.Mover, error) {
	var names []string
	if name != "" {
		names = []string{name}
	}
	open, err := s.cfg.Trees.Ready(ctx, names)
	if err != nil {
		return nil, err
	}
	var movers []*relocate.Mover
	for _, t := range open {
		if m, ok := s.cfg.Movers.Of(t.Config.Name); ok && (len(open) == 1 || !back || m.State().Standby) {
			movers = append(movers, m)
		}
	}
	if len(open) == 0 {
		return nil, errors.New("this node has no tree")
	}
	if len(movers) != 1 {
		return nil, errors.New("this node has several trees: name one with --tree")
	}
	return movers[0], nil
}
