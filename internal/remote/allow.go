package remote

import (
	"path/filepath"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// offered returns an empty request and response of a method that members may call, or nil.
func offered(method string) (req, res proto.Message) {
	switch method {
	case pb.Local_Status_FullMethodName:
		return &pb.StatusRequest{}, &pb.StatusResponse{}
	case pb.Local_Held_FullMethodName:
		return &pb.HeldRequest{}, &pb.HeldResponse{}
	case pb.Local_Conflicts_FullMethodName:
		return &pb.ConflictsRequest{}, &pb.ConflictsResponse{}
	case pb.Local_Content_FullMethodName:
		return &pb.ContentRequest{}, &pb.ContentChunk{}
	case pb.Local_Resolve_FullMethodName:
		return &pb.ResolveRequest{}, &pb.ResolveResponse{}
	case pb.Local_HoldTree_FullMethodName:
		return &pb.HoldTreeRequest{}, &pb.HoldTreeResponse{}
	case pb.Local_Drain_FullMethodName:
		return &pb.DrainRequest{}, &pb.DrainResponse{}
	case pb.Local_Verify_FullMethodName:
		return &pb.VerifyRequest{}, &pb.VerifyEvent{}
	case pb.Local_Doctor_FullMethodName:
		return &pb.DoctorRequest{}, &pb.DoctorResponse{}
	case pb.Local_Why_FullMethodName:
		return &pb.WhyRequest{}, &pb.WhyResponse{}
	case pb.Local_Actions_FullMethodName:
		return &pb.ActionsRequest{}, &pb.ActionsResponse{}
	case pb.Local_MoveTree_FullMethodName:
		return &pb.MoveTreeRequest{}, &pb.MoveTreeResponse{}
	}
	return nil, nil
}

// admit decodes the request of another member, and returns it with an empty response. It refuses
// every request that is not on the list, or that names something outside the trees.
func admit(call *pb.RemoteCall) (req, res proto.Message, err error) {
	if req, res = offered(call.GetMethod()); req == nil {
		return nil, nil, status.Errorf(codes.PermissionDenied, "a node does not offer %.100q to other members: run the command there",
			call.GetMethod())
	}
	if err := proto.Unmarshal(call.GetRequest(), req); err != nil {
		return nil, nil, status.Errorf(codes.InvalidArgument, "the request is damaged: %v", err)
	}
	refusal := ""
	switch r := req.(type) {
	case *pb.ContentRequest:
		if r.GetConflict() == "" {
			refusal = "another member can read only the content of a conflict"
		}
	case *pb.WhyRequest:
		if filepath.IsAbs(string(r.GetPath())) {
			refusal = "a path on another node must be relative to its tree"
		}
	case *pb.MoveTreeRequest:
		if !r.GetBack() || r.GetDir() != "" || r.GetLink() != "" {
			refusal = "another member cannot name a directory: it can only move a tree back"
		}
	}
	if refusal != "" {
		return nil, nil, status.Error(codes.PermissionDenied, refusal)
	}
	return req, res, nil
}
