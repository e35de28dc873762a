package release

import (
	"slices"
	"sort"

	"github.com/gatesync/gatesync/manifest"
)

// lastUnchecked returns the tree as of its last revision that was committed with --no-check, and
// reports whether there is one above after and up to newest.
func (g *Gate) lastUnchecked(newest manifest.View, after manifest.Revision) (manifest.View, bool) {
	commits := g.keptCommits(after, newest.Revision)
	for _, c := range slices.Backward(commits) {
		if c.Unchecked && c.Revision <= newest.Revision {
			return newest.Before(c.Revision, commits), true
		}
	}
	return manifest.View{}, false
}

// keptCommits returns those commits above after that the history still has. It returns none if the history begins above known.
func (g *Gate) keptCommits(after, known manifest.Revision) []manifest.Commit {
	commits, whole := g.Log.Since(g.cfg.Tree, after)
	if !whole && after < known {
		after += manifest.Revision(sort.Search(int(known-after), func(n int) bool {
			_, whole := g.Log.Since(g.cfg.Tree, after+manifest.Revision(n))
			return whole
		}))
		commits, _ = g.Log.Since(g.cfg.Tree, after)
	}
	return commits
}

// isWaived reports whether the newest files were committed with --no-check after a revision.
func (g *Gate) isWaived(newest manifest.View, after manifest.Revision) bool {
	unchecked, found := g.lastUnchecked(newest, after)
	return found && same(unchecked.Manifest, newest.Manifest)
}
