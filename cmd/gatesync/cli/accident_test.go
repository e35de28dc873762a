package cli

import (
	"context"
	"errors"
	"testing"

	"google.golang.org/grpc"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// unlistedHolds is a daemon that cannot list what it holds.
type unlistedHolds struct{ pb.LocalClient }

func (unlistedHolds) Held(context.Context, *pb.HeldRequest, ...grpc.CallOption) (*pb.HeldResponse, error) {
	return nil, context.DeadlineExceeded
}

func TestARestoreFailsIfItCannotListTheHolds(t *testing.T) {
	_, err := new(app).findAccidents(t.Context(), restoring{holder: unlistedHolds{}}, &pb.ResolveRequest{})
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the error is %v, want that of the daemon", err)
	}
}
