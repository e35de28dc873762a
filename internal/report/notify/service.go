package notify

import (
	"context"
	"encoding/json"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/members/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

// PollOver returns a Config.Poll that uses the cluster's port.
func PollOver(d peers.Dialer) func(context.Context, cluster.NodeID, Request) (Answer, error) {
	return func(ctx context.Context, id cluster.NodeID, req Request) (Answer, error) {
		conn, err := d.Dial(ctx, id)
		if err != nil {
			return Answer{}, err
		}
		b, err := json.Marshal(req)
		if err != nil {
			return Answer{}, err
		}
		res, err := pb.NewNotifyPeerClient(conn).Poll(ctx, &pb.NotifyPollRequest{Json: b})
		var a Answer
		if err == nil {
			err = json.Unmarshal(res.GetJson(), &a)
		}
		return a, err
	}
}

// ServeMembers answers polls on the cluster's port.
func (n *Notifier) ServeMembers(s grpc.ServiceRegistrar) {
	pb.RegisterNotifyPeerServer(s, service{notifier: n})
}

// ServeCommands answers `gatesync notify` on the local socket.
func (n *Notifier) ServeCommands(s grpc.ServiceRegistrar) {
	pb.RegisterNotifyServer(s, service{notifier: n})
}

// service answers the members and the commands. Each server registers only its part.
type service struct {
	pb.UnimplementedNotifyServer
	pb.UnimplementedNotifyPeerServer
	notifier *Notifier
}

// Poll implements pb.NotifyPeerServer.
func (s service) Poll(ctx context.Context, in *pb.NotifyPollRequest) (*pb.NotifyPollResponse, error) {
	var req Request
	if err := json.Unmarshal(in.GetJson(), &req); err != nil {
		return nil, status.Error(codes.InvalidArgument, "the poll is no valid JSON")
	}
	if caller, ok := transport.Peer(ctx); !ok || caller != req.From.ID {
		return nil, status.Error(codes.PermissionDenied, "a member can poll only in its own name")
	}
	b, err := json.Marshal(s.notifier.Answer(ctx, req))
	return &pb.NotifyPollResponse{Json: b}, err
}

// State implements pb.NotifyServer.
func (s service) State(context.Context, *pb.NotifyStateRequest) (*pb.NotifyStateResponse, error) {
	b, err := json.Marshal(s.notifier.State())
	return &pb.NotifyStateResponse{Json: b}, err
}

// Test implements pb.NotifyServer.
func (s service) Test(ctx context.Context, _ *pb.NotifyTestRequest) (*pb.NotifyTestResponse, error) {
	if err := s.notifier.Test(ctx); err != nil {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	return &pb.NotifyTestResponse{}, nil
}
