package node

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// treeStatusTimeout bounds the question whether the trees are rebuilt, because a mount may hang.
const treeStatusTimeout = time.Second

// rebuilt reports whether the log is read and every tree has compared all its files with it.
func (n *storage) rebuilt(ctx context.Context) bool {
	if !n.members.LogRead() || !n.trees.Complete() || n.opts.DryRun {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, treeStatusTimeout)
	defer cancel()
	for _, t := range n.trees.All() {
		if st, err := t.Syncer.Status(ctx); err != nil || st.Loop.Aside {
			return false
		}
	}
	return true
}

// treesRevision returns the newest revision that the records of any tree know to be committed.
// It waits until they are read.
func (n *storage) treesRevision() (newest manifest.Revision) {
	for _, t := range n.file.Trees {
		if !t.New {
			newest = max(newest, n.ahead[t.Name].Floor(t.Generation))
		}
	}
	return newest
}
