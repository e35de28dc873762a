package node

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds"
)

// connectInterval is the pause between two searches for certificates in trees without hooks.
const connectInterval = 5 * time.Second

// connectCertificates sets hooks.shared_with of a tree without hooks when a gateway's configuration begins to name a certificate
// in it, until ctx ends. A tree that is named at the start stays as it is in an older set-up, so that an upgrade changes nothing.
func (n *replication) connectCertificates(ctx context.Context) error {
	named, mount := map[string]string{}, vfs.NewGate(n.settings.current().DataDir)
	defer context.AfterFunc(ctx, mount.Hurry)()
	for first := true; ; first = false {
		pulse.Idle(ctx)
		all := n.settings.now.Load().effective.Trees
		keep := first && !slices.ContainsFunc(all, func(t config.Tree) bool { return kinds.SitesPIDFile(t.Hooks.Health) != "" })
		for _, t := range all {
			main, err := vfs.PassLong(mount, "read", func() (string, error) { return kinds.Connected(t, all).Hooks.SharedWith, nil }, nil)
			if err != nil || main == named[t.Name] { // the tree reports a mount that hangs
				continue
			}

			named[t.Name] = main
			if main != t.Hooks.SharedWith && !keep {
				n.connectTree(t.Name, main)
			}
		}
		if await.For(ctx, connectInterval) != nil {
			return nil
		}
	}
}

func (n *replication) connectTree(tree, main string) {
	key := "trees." + tree + ".hooks.shared_with"
	if err := config.Set(n.settings.current().DataDir, key, main); err != nil {
		n.logger.Warn("cannot connect a tree of certificates: change the setting yourself", "key", key, "value", main, "err", err)
		return
	}
	n.logger.Info("the gateway reads certificates of this tree, so its changes now reload the gateway", "tree", tree)
	_, _ = n.reload() // it logs the result
}
