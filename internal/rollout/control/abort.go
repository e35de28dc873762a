package control

import (
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
)

// AfterAbort returns the files that a tree has once its rollout is aborted. It asks the decision that the leader will make.
// commits are those of the tree since the rollout's base, the oldest first.
func AfterAbort(v manifest.View, commits []manifest.Commit) *manifest.Manifest {
	r := *v.Rollout
	r.Proven = 0
	v.Rollout = &r
	s := situation{view: v, since: func(manifest.Revision) ([]manifest.Commit, bool) { return commits, true }}

	after := v.Manifest.Clone()
	set := func(p manifest.Path, e manifest.Entry) {
		if e.Absent() {
			after.Delete(p)
		} else {
			after.Set(p, manifest.Node{Entry: e})
		}
	}

	if !leavesOthers(r, takeback.PendingOf(s.doubted())) {
		after = v.Before(r.Base, commits).Manifest.Clone()
		queue := lists.Filter(commits, func(c manifest.Commit) bool { return c.Revision > r.Newest })
		for _, c := range queue { // the log commits them again
			for _, ch := range c.Changes {
				set(ch.Path, ch.New)
			}
		}
	} else if step := s.giveUp(); step.undo != nil {
		for _, ch := range step.undo.changes.Changes {
			set(ch.Path, ch.New)
		}
	}
	return after
}
