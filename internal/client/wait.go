package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	gproto "google.golang.org/protobuf/proto"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
)

// waitReportInterval is how often Client.Waiting is called.
const waitReportInterval = 10 * time.Second

// WaitError returns nil if the gateways run the revision, and nothing is held.
func WaitError(res *pb.WaitResponse, timeout time.Duration) error {
	switch names := strings.Join(late(res), ", "); {
	case names != "" && res.GetEarly():
		return fmt.Errorf("revision %d cannot be applied by %s: %s", res.GetRevision(), names, whyLate(res))
	case names != "":
		return fmt.Errorf("revision %d was not applied within %s by %s: %s", res.GetRevision(), timeout, names, whyLate(res))
	case res.GetRollout() != "":
		return errors.New(res.GetRollout())
	case len(res.GetFailed()) > 0:
		return fmt.Errorf("the files are there, but a hook has failed:\n  %s", strings.Join(res.GetFailed(), "\n  "))
	case len(res.GetHeld()) > 0:
		return ErrHeld
	}
	return nil
}

// Await calls Wait, and periodically reports what it is waiting for.
func (c Client) Await(ctx context.Context, req *pb.WaitRequest) (*pb.WaitResponse, error) {
	defer c.reportWaiting(ctx, req)()
	return c.Wait(ctx, req)
}

// reportWaiting periodically reports what a request is waiting for, until stop is called.
func (c Client) reportWaiting(ctx context.Context, req *pb.WaitRequest) (stop func()) {
	reporting, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for c.Waiting != nil && wait.For(reporting, waitReportInterval) == nil {
			if what := waitReason(reporting, c, req); reporting.Err() == nil {
				c.Waiting(what)
			}
		}
	})
	return func() {
		cancel()
		reporter.Wait()
	}
}

// waitReason says what a call of Wait is waiting for at the moment.
func waitReason(ctx context.Context, c pb.LocalClient, req *pb.WaitRequest) string {
	now := gproto.CloneOf(req)
	now.TimeoutNs = int64(time.Second)
	if s, err := Status(ctx, c); err == nil && now.GetRevision() == 0 {
		now.Revision = s.Revision
	}
	switch res, err := c.Wait(ctx, now); {
	case err != nil:
		return "the cluster: " + err.Error()
	case len(late(res)) > 0:
		return strings.Join(late(res), ", ") + ": " + whyLate(res)
	case res.GetRollout() != "":
		return "the rollout: `gatesync rollout status` shows how far it is"
	}
	return "the edits on this node to be committed"
}

// late names the members and targets that do not have the revision yet.
func late(res *pb.WaitResponse) []string {
	return slices.Concat(res.GetLate(), res.GetLateTargets())
}

// whyLate says why members and targets are late, as far as it is known.
func whyLate(res *pb.WaitResponse) string {
	if len(res.GetWhy()) == 0 {
		return "run `gatesync status --node NAME` for details"
	}
	return strings.Join(res.GetWhy(), "; ")
}

// ErrHeld means that the command worked, but guards hold changes back.
var ErrHeld = errors.New("held by a guard")
