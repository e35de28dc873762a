package tree

import (
	"maps"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// This file finds the files that a job on this machine renews and hands to the running gateway, so that they need no reload.
// A machine without such a job gets the new content only by a reload.

// ownRefresh is the last write of such a file on this machine.
type ownRefresh struct {
	mtime int64
	// first and last are the newest revisions of the log when looks have found it.
	first, last manifest.Revision
}

// ownRefreshes has them by tree. Safe for concurrent use.
type ownRefreshes struct {
	mu     sync.Mutex
	byTree map[string]map[manifest.Path]ownRefresh
}

func (o *ownRefreshes) note(tree string, p manifest.Path, mtime int64, newest manifest.Revision) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byTree[tree] == nil {
		o.byTree[tree] = map[manifest.Path]ownRefresh{}
	}

	own := o.byTree[tree][p]
	if own.mtime != mtime {
		own = ownRefresh{mtime: mtime, first: newest}
	}
	own.last = newest
	o.byTree[tree][p] = own
}

func (o *ownRefreshes) of(tree string) map[manifest.Path]ownRefresh {
	o.mu.Lock()
	defer o.mu.Unlock()
	return maps.Clone(o.byTree[tree])
}

// refreshedFiles returns kind.Traits.Refreshed of the gateway that reads a tree.
func (n *Node) refreshedFiles(t config.Tree) *manifest.Ignore {
	sharesHooks := func(other config.Tree) bool { return other.Name == t.Hooks.SharedWith }
	if main, isConnected := lists.Find(n.Trees.Wanted(), sharesHooks); isConnected {
		t = main
	}
	files, _ := manifest.NewIgnore("", kinds.TraitsOf(t.Preset).Refreshed) // the patterns are constants
	return files
}

// refreshNoter returns worktree.Config.Rewritten.
func (n *Node) refreshNoter(t config.Tree) func(manifest.Path, int64) {
	files := n.refreshedFiles(t)
	return func(p manifest.Path, mtime int64) {
		if files.Match(p, false) {
			view, _ := n.Log.View(t.Name)
			n.refreshes.note(t.Name, p, mtime, view.Revision)
		}
	}
}

// refreshedPatterns returns a pattern for each file of a tree that the gateway here gets from a job of this machine.
func (n *Node) refreshedPatterns(t config.Tree) []string {
	view, isKnown := n.Log.View(t.Name)
	if !isKnown {
		return nil
	}

	var files []string
	for p, own := range n.refreshes.of(t.Name) {
		committed, exists := view.Manifest.Get(p)
		if !exists {
			continue
		}
		commits, hasHistory := n.Log.Since(t.Name, min(own.last, committed.Revision-1))
		if committed.Revision <= own.first || hasHistory && own.covers(p, commits) {
			files = append(files, "/"+string(p))
		}
	}
	return kind.OwnFiles("/", files...)
}

// covers reports whether the job of this machine stands in for the last of some commits that changes its file.
// It does until another machine has renewed the file twice without it. A command or a take-back always needs its reload.
func (own ownRefresh) covers(p manifest.Path, commits []manifest.Commit) bool {
	commits = lists.Filter(commits, func(c manifest.Commit) bool {
		return slices.ContainsFunc(c.Changes, func(ch manifest.Committed) bool { return ch.Path == p })
	})
	if len(commits) == 0 {
		return false
	}

	newest := commits[len(commits)-1]
	isOfJob := newest.Origin.Kind == manifest.FromTree && newest.TakesBack == 0 && len(newest.Undoes) == 0
	missed := lists.Count(commits, func(c manifest.Commit) bool { return c.Revision > own.last && c.IsEditOf(newest.ID.Node) })
	return isOfJob && missed <= 1
}
