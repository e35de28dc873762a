package api

import (
	"context"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file waits for a member whose heartbeats carry the answer, because it is an observer or this node is one.

// hearApplied is askApplied for such a member.
// It returns states only if a gateway is stopped, so that the round can notice its start. Otherwise the round asks for them.
func (s *localService) hearApplied(ctx context.Context, id cluster.NodeID, want *pb.AppliedRequest) ([]*pb.TreeState, error) {
	paths, err := parsePaths(want.GetPaths())
	if err != nil {
		return nil, err
	}
	if !needHooks(paths) {
		return nil, s.cfg.Peers.WaitApplied(ctx, id, manifest.Revision(want.GetRevision()))
	}

	if err := s.hearServed(ctx, id, want); err != nil {
		return nil, err
	}

	if states := s.treesOf(id); slices.ContainsFunc(ofTree(states, want), hasStoppedGateway) {
		return states, nil
	}
	return nil, nil
}

// hearServed waits until a member has applied a revision, and has no gateway that is on its way.
func (s *localService) hearServed(ctx context.Context, id cluster.NodeID, want *pb.AppliedRequest) error {
	isOnItsWay := func(t *pb.TreeState) bool { return serving.DespiteDrain(t).IsOnItsWay() }
	hasArrived := func() bool { return !slices.ContainsFunc(ofTree(s.treesOf(id), want), isOnItsWay) }

	for {
		if err := s.cfg.Peers.WaitApplied(ctx, id, manifest.Revision(want.GetRevision())); err != nil {
			return err
		}
		if hasArrived() {
			return nil
		}
		if !s.cfg.Peers.Alive(id) {
			return fmt.Errorf("%s does not answer any more", id)
		}

		if err := await.Poll(ctx, obstacleInterval, func() bool { return hasArrived() || !s.cfg.Peers.Alive(id) }); err != nil {
			return err
		}
	}
}
