package node

import (
	"context"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/internal/report"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/syncer/rules"
)

// reload reads the settings and the certificates of an own PKI again, for SIGHUP and for `gatesync config`.
// It does not wait for the trees.
func (n *process) reload() (status.Settings, error) {
	n.renew.Send()
	s, err := n.settings.report(true)
	if err != nil {
		n.logger.Error("the settings cannot be used, and nothing changes; `gatesync config check` says why", "err", err)
	} else {
		n.logger.Info("settings read again", "changed", s.Applied, "needs_restart", s.Restart)
	}
	return s, err
}

// reloadOnSignal reloads whenever Options.Reload asks for it.
func (n *process) reloadOnSignal(ctx context.Context) error {
	for pulse.Idle(ctx); await.Next(ctx, n.opts.Reload, nil); pulse.Idle(ctx) {
		pulse.Busy(ctx, pulse.Short)
		_, _ = n.reload() // it logs the result
	}
	return nil
}

// reportSettings answers `gatesync config`. With reload, it returns when the trees run with the new settings.
func (n *replication) reportSettings(reload bool) (s status.Settings, err error) {
	if reload {
		n.supervisors.Announce(context.Background()) // only a tree that was announced can end
		s, err = n.reload()
	} else {
		s, err = n.settings.report(false)
	}
	if reload && err == nil {
		err = n.supervisors.Await(context.Background()) // it has its own timeout
		n.supervisors.Announce(context.Background())
	}
	s.ClusterTrees = n.clusterTrees()
	return s, err
}

// startTrees opens the trees with the effective settings.
func (n *replication) startTrees(s *stages) error {
	if err := n.supervisors.Start(n.settings.now.Load().effective, s.runTree); err != nil {
		return err
	}
	n.settings.follow(n.supervisors.Configure)
	watch := func(ctx context.Context, tree string) (context.Context, func()) {
		return n.loops.Watch(pulse.In(ctx, pulse.Tree), report.TreePart+tree)
	}
	s.runIn(pulse.Outside, "settings of the trees", treeStopTimeout, func(ctx context.Context) error {
		return n.supervisors.Run(ctx, watch)
	}).flushes()
	return nil
}

// clusterTrees lists the trees of the cluster with the rules that a node copies when it adds one.
func (n *storage) clusterTrees() (all []status.ClusterTree) {
	common := n.joinerRules()
	for _, t := range n.log.Trees() {
		r := lists.OfTree(common, t.Name)
		tree := status.ClusterTree{Name: t.Name, Preset: r.GetPreset(), Ignore: r.GetIgnore()}
		tree.Gateway = n.gatewayOf(t.Name)
		if rules.Of(n.log.Rules(), t.Name).Value(rules.Preset) != "" { // a copy would win over later changes
			tree.Preset = ""
		}
		all = append(all, tree)
	}
	return all
}

// checkDirectories refuses settings that take a directory from a deployment or a move, or whose new directories overlap.
func (n *replication) checkDirectories(now, next config.Config) error {
	has := func(cfg config.Config, tree config.Tree) bool {
		return slices.ContainsFunc(cfg.Trees, func(t config.Tree) bool { return t.Name == tree.Name && t.Path == tree.Path })
	}
	if err := n.supervisors.Check(next); err != nil {
		return err
	}
	next.Trees = slices.DeleteFunc(slices.Clone(next.Trees), func(t config.Tree) bool { return has(now, t) }) // their mounts may hang
	_, err := datadir.CheckOverlap(next)
	return err
}

// announce keeps the facts about this node in the log. A node becomes a witness when its last tree is removed.
func (n *storage) announce(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := n.trees.Changed()
		announcer := &peers.Announcer{Self: n.self(), Log: n.clusterLog(), Logger: n.logger}
		stop := periodic.InBackground(ctx, func(ctx context.Context) { _ = announcer.Run(ctx) }) // it ends only with ctx
		await.Next(ctx, changed, nil)
		stop()
	}
	return nil
}
