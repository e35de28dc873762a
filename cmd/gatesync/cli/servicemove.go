package cli

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/systemd"
)

// allowMove gives the systemd service access to what a move needs, and restarts it if that is new. dir is
// empty for a move back. It does nothing unless root calls it for the node of a running service.
func (a *app) allowMove(ctx context.Context, tree, dir, link string) error {
	if os.Geteuid() != 0 || !config.HasService(a.dataDir) || !systemd.Active(ctx) {
		return nil
	}
	cfg, err := a.load(nil)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(cfg.Trees, func(t config.Tree) bool { return t.Name == tree || tree == "" && len(cfg.Trees) == 1 })
	if i < 0 {
		return nil // the daemon names the trees
	}
	layout, _, err := a.serviceLayout(ctx, cfg, &systemd.Move{Tree: cfg.Trees[i], Dir: dir, Link: link})
	if err != nil || systemd.RunsWith(ctx, layout) {
		return err
	}
	fmt.Fprintln(a.Stderr, "restarting the service to give it access for the move; the gateway is not affected")
	if err := systemd.Install(ctx, layout); err != nil {
		return err
	}
	return a.awaitDaemon(ctx)
}
