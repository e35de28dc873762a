package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/api"
	"github.com/gatesync/gatesync/node/members"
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
	if o.From != "" {
		cfg.Seeds = append([]string{o.From}, cfg.Seeds...)
	}
	err := visit(ctx, cfg, o, take)
	if errors.Is(err, members.ErrReturned) {
		return visit(ctx, cfg, o, take)
	}
	return err
}

// visit runs the node for one resync.
func visit(ctx context.Context, cfg config.Config, o ResyncOptions, take func(*pb.ResyncEvent) error) error {
	n, err := Open(cfg, Options{Version: o.Version, Log: o.Log, Visit: true, DryRun: o.DryRun, Launcher: o.Launcher})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	ran := make(chan error, 1)
	go func() {
		err := n.Run(ctx)
		if err != nil {
			cancel(err)
		}
		ran <- err
	}()
	err = n.resync(ctx, o, take)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause // the node failed first, and err is only a result of that
	}
	cancel(nil)
	if rerr := <-ran; err == nil {
		err = rerr
	}
	return err
}

func (n *Node) resync(ctx context.Context, o ResyncOptions, take func(*pb.ResyncEvent) error) error {
	if err := n.findOthers(ctx); err != nil {
		return err
	}
	trees, err := n.trees.Named(o.Trees)
	if err != nil {
		return err
	}
	r := api.Resync{Log: n.log, Trees: trees, Traffic: n.report.Traffic, Send: take}
	if o.DryRun {
		return r.Compare(ctx)
	}
	return r.Run(ctx, n.trees)
}

// findOthers waits until the log is read and every tree is open.
func (n *Node) findOthers(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, api.QuorumWithin)
	defer cancel()
	ch, stop := n.log.Watch()
	defer stop()
	for !n.log.CaughtUp() || !n.log.Quorum() {
		select {
		case <-ch:
		case <-time.After(200 * time.Millisecond): // being caught up is no change of the log
		case <-ctx.Done():
			return fmt.Errorf("no leader was found within %s; --from HOST:PORT names a member to begin with: %w", api.QuorumWithin, cluster.ErrNoQuorum)
		}
	}
	if err := n.log.Barrier(ctx); err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	select {
	case <-n.trees.Opened():
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the cluster does not know all of this node's trees: %w", ctx.Err())
	}
}
