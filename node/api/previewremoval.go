package api

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// PreviewRemoveNode answers as RemoveNode would, and changes nothing.
func (s *localService) PreviewRemoveNode(ctx context.Context, req *pb.RemoveNodeRequest) (*pb.RemoveNodeResponse, error) {
	m, err := s.memberCalled(ctx, req.GetNode())
	if err != nil {
		return nil, err
	}
	err = s.askLeader(ctx, func(ctx context.Context, c pb.ClusterClient) error {
		_, err := c.PreviewRemoveMember(ctx, &pb.RemoveMemberRequest{Id: string(m.ID), Force: req.GetForce()})
		return err
	})
	switch status.Code(err) {
	case codes.NotFound:
		err = s.noMember(req.GetNode())
	case codes.Unimplemented:
		err = refused("nothing was done, because the leader's version has no --dry-run for a removal")
	}
	return s.removal(m.ID, req), err
}

// PreviewRemoveMember fails if RemoveMember would refuse the request.
func (s *clusterService) PreviewRemoveMember(ctx context.Context, req *pb.RemoveMemberRequest) (*pb.RemoveMemberResponse, error) {
	_, err := s.mayRemove(ctx, req)
	return &pb.RemoveMemberResponse{}, err
}
