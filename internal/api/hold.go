package api

import (
	"context"
	"errors"

	"github.com/gatesync/gatesync/internal/rollout/release"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
)

// HoldTree implements pb.LocalServer.
func (s *localService) HoldTree(ctx context.Context, req *pb.HoldTreeRequest) (*pb.HoldTreeResponse, error) {
	trees, err := s.cfg.Trees.Ready(ctx, []string{req.GetTree()})
	if err != nil {
		return nil, err
	}
	t := trees[0]
	var rev manifest.Revision
	if req.GetEnd() {
		if rev, err = t.Release.EndHold(); err == nil {
			_, err = t.Rule(ctx, loop.Retry) // edits that have waited
		}
	} else {
		rev, err = t.Release.HoldAt(manifest.Revision(req.GetRevision()))
	}
	if errors.Is(err, release.ErrOlder) || errors.Is(err, release.ErrNotRead) || errors.Is(err, release.ErrDeploying) {
		err = refused("%v", err)
	}
	return &pb.HoldTreeResponse{Revision: uint64(rev)}, err
}
