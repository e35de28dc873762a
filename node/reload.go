package node

import (
	"context"
	"errors"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/rules"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/peers"
	"github.com/gatesync/gatesync/node/status"
)

// reportSettings answers `gatesync config`. With reload, it returns when the trees run with the new settings.
func (n *Node) reportSettings(reload bool) (status.Settings, error) {
	s, err := n.settings.report(reload)
	if err == nil && reload {
		err = n.applyTrees(context.Background()) // it has its own timeout
	}
	s.InForce, s.ClusterTrees = config.WithClusterRules(s.InForce, n.effective(n.settings.current())), n.clusterTrees()
	return s, err
}

// clusterTrees lists the trees of the cluster with the rules that a node copies when it adds one.
func (n *Node) clusterTrees() (all []status.ClusterTree) {
	common := n.joinerRules()
	for _, t := range n.log.Trees() {
		tree := status.ClusterTree{Name: t.Name}
		for _, r := range common {
			if r.GetTree() == t.Name {
				tree.Preset, tree.Ignore = r.GetPreset(), r.GetIgnore()
			}
		}
		if rules.Of(n.log.Rules(), t.Name).Value(rules.Preset) != "" { // a copy would win over later changes
			tree.Preset = ""
		}
		all = append(all, tree)
	}
	return all
}

// checkDirectories refuses settings that take a directory from a deployment or a move, or whose new directories overlap.
func (n *Node) checkDirectories(now, next config.Config) error {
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
func (n *Node) announce(ctx context.Context) error {
	for {
		changed, self := n.trees.Changed(), n.self()
		self.Witness = len(n.trees.Wanted()) == 0
		round, cancel := context.WithCancel(ctx)
		ended := make(chan error, 1)
		go func() { ended <- (&peers.Announcer{Self: self, Log: n.clusterLog(), Logger: n.logger}).Run(round) }()
		select {
		case err := <-ended:
			cancel()
			return err
		case <-changed:
			cancel()
			if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
				return err
			}
		}
	}
}
