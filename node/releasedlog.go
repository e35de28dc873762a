package node

import (
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// releasedLog is the log without the revisions that a rollout has not released to all nodes.
// Targets get only this log, because they cannot report whether their gateway is healthy.
type releasedLog struct{ *raftstore.Store }

// View returns the newest state of a tree that all nodes may take. An ended tree has none, so targets keep their files.
func (l releasedLog) View(tree string) (manifest.View, bool) {
	v, ok := l.Store.View(tree)
	if v.Rollout == nil {
		return v, ok && slices.ContainsFunc(l.Trees(), func(t machine.TreeInfo) bool { return t.Name == tree })
	}
	commits, whole := l.Store.Since(tree, v.Rollout.Base)
	return v.Before(v.Rollout.Base, commits), whole
}

// Revision returns a revision of which no tree lacks anything.
func (l releasedLog) Revision() manifest.Revision {
	rev := l.Store.Revision()
	for _, t := range l.Trees() {
		if v, _ := l.Store.View(t.Name); v.Rollout != nil {
			rev = min(rev, v.Rollout.Base)
		}
	}
	return rev
}

// Since lists the commits that all nodes may take.
func (l releasedLog) Since(tree string, after manifest.Revision) (commits []manifest.Commit, whole bool) {
	v, _ := l.Store.View(tree)
	commits, whole = l.Store.Since(tree, after)
	return lists.Filter(commits, func(c manifest.Commit) bool { return v.Rollout == nil || c.Revision <= v.Rollout.Base }), whole
}
