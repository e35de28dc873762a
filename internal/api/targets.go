package api

import (
	"context"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/fallback/target"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// AddTarget adds a target, or changes the one of that name.
func (s *localService) AddTarget(ctx context.Context, req *pb.AddTargetRequest) (*pb.AddTargetResponse, error) {
	p := req.GetTarget()
	if p == nil {
		return nil, invalid("no target")
	}
	known := treeNames(s.cfg.Log, "")
	for _, name := range p.GetTrees() {
		if !slices.Contains(known, name) {
			return nil, notFound("the cluster has no tree %q: it has %s", name, strings.Join(known, ", "))
		}
	}
	if entry := target.SSHEntry(p.GetAddress(), p.GetRemoteBinary()); entry != "" {
		if err := s.cfg.SSHTargets.add(entry); err != nil {
			return nil, refused("%v", err)
		}
	}
	return &pb.AddTargetResponse{}, s.do(ctx, &pb.Command{Do: &pb.Command_PutTarget{PutTarget: p}})
}

// RemoveTarget takes a target out of the configuration. The files on the target stay.
func (s *localService) RemoveTarget(ctx context.Context, req *pb.RemoveTargetRequest) (*pb.RemoveTargetResponse, error) {
	return &pb.RemoveTargetResponse{}, s.do(ctx, &pb.Command{Do: &pb.Command_RemoveTarget{RemoveTarget: &pb.RemoveTarget{Name: req.GetName()}}})
}
