package api

import (
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// This file tells a wait for a revision whether its rollouts advance.

// milestone is a step of a rollout on one node. Later revisions make none, so a busy writer cannot keep a wait from ending.
type milestone struct {
	tree, node string
	revision   manifest.Revision // at most the awaited one
	isHealthy  bool              // the gateway works with it; otherwise the rollout has only released it
}

// milestonesOf returns the steps that a rollout has taken towards a revision. healthy returns the last good revision of a node.
func milestonesOf(tree string, r *manifest.Rollout, rev manifest.Revision, healthy func(node string) manifest.Revision) []milestone {
	var reached []milestone
	for _, n := range r.Nodes {
		step := milestone{tree: tree, node: n.Node, revision: min(n.UpTo, rev)}
		reached = append(reached, step)

		if healthy(n.Node) >= step.revision {
			step.isHealthy = true
			reached = append(reached, step)
		}
	}
	return reached
}

// watchSteps returns a function that reports whether the rollouts up to a revision, in one tree or ("") in all, are on schedule.
// They are at each new milestone, and for the time of health_for after it. No step follows without a quorum.
func (s *localService) watchSteps(tree string) func(manifest.Revision) bool {
	seen := map[milestone]bool{}
	var nextStepAt time.Time

	return func(rev manifest.Revision) bool {
		now := time.Now()
		isAnyOpen := false
		for _, name := range treeNames(s.cfg.Log, tree) {
			r := openRollout(s.cfg.Log, name, rev)
			if r == nil {
				continue
			}

			isAnyOpen = true
			for _, step := range milestonesOf(name, r, rev, s.healthyRevisions(name)) {
				if !seen[step] {
					seen[step] = true
					nextStepAt = lists.Latest(nextStepAt, now.Add(r.Rules.HealthFor))
				}
			}
		}
		return isAnyOpen && !now.After(nextStepAt) && s.cfg.Log.Quorum()
	}
}

// healthyRevisions returns a function that gives the last revision of a tree with which a node's gateway was healthy.
func (s *localService) healthyRevisions(tree string) func(node string) manifest.Revision {
	return func(node string) manifest.Revision {
		state := lists.Named(s.treesOf(cluster.NodeID(node)), tree)
		return manifest.Revision(state.GetGateway().GetHealthy())
	}
}
