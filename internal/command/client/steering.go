package client

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file observes a rollout after an operator has steered it, by a command or on the page.

// LastFreed returns the last revision that all nodes get when a rollout ends. That may be one of the edits behind it.
func (c Client) LastFreed(ctx context.Context, r status.RolloutStatus) (uint64, error) {
	if r.QueuedTo == 0 {
		return r.To, nil
	}

	req := &pb.LogRequest{Tree: r.Tree, From: r.QueuedTo, Limit: uint32(min(r.QueuedTo-r.To, math.MaxInt32))}
	commits, err := c.listCommits(ctx, req)
	return uint64(lastFreed(manifest.Revision(r.To), commits)), err
}

// lastFreed takes the commits with the newest first. The first edit that needs a rollout begins the next one.
func lastFreed(end manifest.Revision, commits []manifest.Commit) manifest.Revision {
	for _, commit := range slices.Backward(commits) {
		if commit.Revision <= end {
			continue
		}
		if !commit.IsBystander {
			break
		}
		end = commit.Revision
	}
	return end
}

// LaterState continues a sentence about an action if the rollout is not as that has left it. An error only leaves that out.
func (c Client) LaterState(ctx context.Context, r status.RolloutStatus, action string) string {
	now, _ := Decode[status.Status](c.Status(ctx, &pb.StatusRequest{ConfirmQuorum: true}))
	for _, later := range now.Rollouts {
		isSame := later.Tree == r.Tree && later.From == r.From
		isAsAsked := (later.State == "paused") == (action == "pause") || action == "finish"
		if !isSame || isAsAsked {
			continue
		}

		said := ", but it is " + later.State + " again"
		if later.Why != "" {
			said += " (" + later.Why + ")"
		}
		return said
	}
	return ""
}

// AwaitTakeBack returns the revision that takes an aborted rollout back, once that is committed.
func (c Client) AwaitTakeBack(ctx context.Context, r status.RolloutStatus, timeout time.Duration) (manifest.Revision, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	revisions := text.Revisions(r.From, r.To)
	back, err := c.AwaitRolloutEnd(ctx, r.Tree, manifest.Revision(r.From), CommitOptions{Timeout: timeout})
	switch {
	case err != nil:
		return 0, fmt.Errorf("%s will be taken back, but that is not complete yet: %w", revisions, err)
	case back == nil:
		return 0, fmt.Errorf("nothing to take back: the files are the same as before %s, or all nodes already had them", revisions)
	}
	return back.Revision, nil
}
