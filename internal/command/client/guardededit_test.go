package client

import (
	"context"
	"errors"
	"testing"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestGuardedEditChecksEachPlan(t *testing.T) {
	var changes []manifest.Committed
	tooMany := errors.New("too many changes")
	e := Edit{plan: func(context.Context) ([]manifest.Committed, error) {
		changes = append(changes, manifest.Committed{Path: "a"})
		return changes, nil
	}}
	e.Accept = func(planned []manifest.Committed) error {
		if len(planned) > 1 {
			return tooMany
		}
		return nil
	}
	c := Client{LocalClient: noStatus{}, Notice: func(string) {}}
	for _, want := range []error{nil, tooMany} {
		if _, err := c.Commit(t.Context(), e, CommitOptions{DryRun: true}); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}

func TestAFailedWaitKeepsItsCause(t *testing.T) {
	c := Client{LocalClient: noStatus{}}
	e := Edit{plan: func(context.Context) ([]manifest.Committed, error) { return nil, nil }}
	for outcome, wantsCheck := range map[error]bool{nil: true, ErrHeld: true, errors.New("the gateway has refused it"): false} {
		err := c.RequireUnchanged(t.Context(), e, Result{}, outcome)
		if hasAskedDaemon := err != nil; hasAskedDaemon != wantsCheck {
			t.Errorf("after the outcome %v, the error is %v", outcome, err)
		}
	}
}

// noStatus is a daemon whose status fails, so that Commit does not wait for local edits.
type noStatus struct{ pb.LocalClient }

func (noStatus) Status(context.Context, *pb.StatusRequest, ...grpc.CallOption) (*pb.StatusResponse, error) {
	return nil, errors.ErrUnsupported
}
