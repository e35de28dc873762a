package client

import (
	"context"
	"errors"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// guardlessDaemon is a daemon from before deploy --guard.
type guardlessDaemon struct{ pb.LocalClient }

func (guardlessDaemon) Status(context.Context, *pb.StatusRequest, ...grpc.CallOption) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Json: []byte("{}")}, nil
}

// olderConn answers each call with an empty message, except the call that an older daemon lacks.
type olderConn struct{ grpc.ClientConnInterface }

func (olderConn) Invoke(_ context.Context, method string, _, _ any, _ ...grpc.CallOption) error {
	if method == pb.Local_CommitGuardedDeployment_FullMethodName {
		return status.Error(codes.Unimplemented, "unknown method")
	}
	return nil
}

func TestOlderDaemonDoesNotSkipTheGuard(t *testing.T) {
	c := Client{LocalClient: guardlessDaemon{pb.NewLocalClient(olderConn{})}}
	for guard, want := range map[bool]error{false: nil, true: errNoGuard} {
		_, begin := c.BeginDeploy(t.Context(), DeployOptions{Guard: guard})
		_, commit := c.CommitDeploy(t.Context(), DeployOptions{Guard: guard})
		if !errors.Is(begin, want) || !errors.Is(commit, want) {
			t.Errorf("guard %t: begin: %v, commit: %v", guard, begin, commit)
		}
	}
}
