package node

import (
	"context"
	"log/slog"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/pieces"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// ResyncOptions has the options of a resync without a daemon.
type ResyncOptions struct {
	DryRun   bool
	Trees    []string
	From     string // host:port of a member to begin with
	Version  string
	Log      *slog.Logger
	Launcher string // see Options
}

// Resync brings the trees and the cluster together without a daemon. It runs the node until
// all edits are committed and the newest revision is on the disk. The node says that it
// only visits, so it never becomes a voter.
func Resync(ctx context.Context, cfg config.Config, o ResyncOptions, take func(*pb.ResyncEvent) error) error {
	visit := VisitOptions{ReadOnly: o.DryRun, From: o.From, Version: o.Version, Logger: o.Log, Launcher: o.Launcher}
	return Visit(ctx, cfg, visit, func(ctx context.Context, c pb.LocalClient) error {
		stream, err := c.Resync(ctx, &pb.ResyncRequest{DryRun: o.DryRun, Trees: o.Trees})
		return pieces.Each(stream, err, take)
	})
}
