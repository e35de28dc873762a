package takeback

import (
	"maps"
	"slices"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
)

// StandIns returns the files of some commits that have replaced an earlier file, under its name or another one.
// A person who deletes such a file after a refusal wants the earlier one back. But that is gone from the canary,
// so the deletion would retire it on all gateways.
func StandIns(commits []manifest.Commit) map[manifest.Path]bool {
	before := map[manifest.Path]manifest.Entry{}
	after := map[manifest.Path]manifest.Entry{}
	for _, commit := range commits {
		for _, change := range commit.Changes {
			if _, known := before[change.Path]; !known {
				before[change.Path] = change.Old.Entry
			}
			after[change.Path] = change.New
		}
	}

	found := map[manifest.Path]bool{}
	var removed, added []deletions.File
	for _, p := range slices.Sorted(maps.Keys(before)) {
		was, is := before[p], after[p]
		switch {
		case was.IsLeaf() && is.IsLeaf() && !was.SameContent(is):
			found[p] = true
		case was.IsLeaf() && !is.IsLeaf():
			removed = append(removed, deletions.File{Path: p, Content: deletions.ContentOf(was)})
		case !was.IsLeaf() && is.IsLeaf():
			added = append(added, deletions.File{Path: p, Content: deletions.ContentOf(is)})
		}
	}

	for _, successor := range deletions.Successors(removed, added, func(_, _ manifest.Path) bool { return true }) {
		found[added[successor].Path] = true
	}
	return found
}
