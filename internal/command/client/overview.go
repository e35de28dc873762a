package client

import (
	"context"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// OverviewSource asks the daemon of this machine. It is an overview.Source.
type OverviewSource struct{ pb.LocalClient }

// Status implements overview.Source.
func (d OverviewSource) Status(ctx context.Context) (status.Status, error) {
	return Decode[status.Status](d.LocalClient.Status(ctx, &pb.StatusRequest{LastHour: true}))
}

// Held implements overview.Source.
func (d OverviewSource) Held(ctx context.Context) ([]*pb.HeldItem, error) {
	res, err := d.LocalClient.Held(ctx, &pb.HeldRequest{})
	return res.GetItems(), err
}

// Conflicts implements overview.Source.
func (d OverviewSource) Conflicts(ctx context.Context) ([]*pb.Conflict, error) {
	res, err := d.LocalClient.Conflicts(ctx, &pb.ConflictsRequest{Action: "list"})
	return res.GetConflicts(), err
}

// Latest implements overview.Source.
func (d OverviewSource) Latest(ctx context.Context, limit int) ([]manifest.Commit, error) {
	return Client{LocalClient: d.LocalClient}.listCommits(ctx, &pb.LogRequest{Limit: uint32(limit), Paths: true})
}
