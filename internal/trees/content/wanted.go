package content

import (
	"fmt"
	"iter"
	"math"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// contentLog has the methods of the log that name the content that nodes must hold.
type contentLog interface {
	Trees() []machine.TreeInfo
	View(tree string) (manifest.View, bool)
	History(tree string, from manifest.Revision, limit int) []manifest.Commit
}

// EachContent calls tell for every blob that the log refers to, some of them several times.
// The committed entries come first, then the history with the newest revision first. Each
// blob comes with a revision that added it.
func EachContent(log contentLog, tell func(manifest.BlobRef, manifest.Revision)) {
	eachReference(log, func(ref manifest.BlobRef, at referrer) { tell(ref, at.revision) })
}

// referrer is the entry that refers to a blob.
type referrer struct {
	tree     string
	path     manifest.Path
	revision manifest.Revision // which added it
	current  bool
	keptAs   string // instead of these two: why the records of the tree have it
}

func (r referrer) String() string {
	switch {
	case r.keptAs != "":
		return fmt.Sprintf("%s: %s (%s)", r.tree, r.path, r.keptAs)
	case r.current:
		return fmt.Sprintf("%s: %s (revision %d, current)", r.tree, r.path, r.revision)
	}
	return fmt.Sprintf("%s: %s (revision %d)", r.tree, r.path, r.revision)
}

// eachReference is like EachContent, but also passes the entry that refers to each blob.
func eachReference(log contentLog, tell func(ref manifest.BlobRef, at referrer)) {
	eachCurrent(log, tell)
	eachChange(allCommits(log), tell)
}

// allCommits returns the retained history, the newest first.
func allCommits(log contentLog) iter.Seq[manifest.Commit] { return commits(log, 0, math.MaxInt) }

// commitBatchSize is how many commits are read at a time, because the log makes a copy of them.
const commitBatchSize = 100

// commits returns at most limit commits from a revision (0: the newest) backwards.
func commits(log contentLog, from manifest.Revision, limit int) iter.Seq[manifest.Commit] {
	return func(yield func(manifest.Commit) bool) {
		for from, left := from, limit; left > 0; {
			part := log.History("", from, min(commitBatchSize, left))
			for _, c := range part {
				if !yield(c) {
					return
				}
			}
			if len(part) < commitBatchSize || part[len(part)-1].Revision == 1 {
				return
			}
			from, left = part[len(part)-1].Revision-1, left-len(part)
		}
	}
}

// eachCurrent is eachReference without the history.
func eachCurrent(log contentLog, tell func(ref manifest.BlobRef, at referrer)) {
	for _, info := range log.Trees() {
		if view, ok := log.View(info.Name); ok {
			for p, n := range view.Manifest.All {
				tellEntry(n.Entry, referrer{tree: info.Name, path: p, revision: n.Revision, current: true}, tell)
			}
		}
	}
}

// eachChange calls tell for the blobs that some commits added or replaced.
func eachChange(commits iter.Seq[manifest.Commit], tell func(manifest.BlobRef, referrer)) {
	for c := range commits {
		for _, ch := range c.Changes {
			tellEntry(ch.New, referrer{tree: c.Tree, path: ch.Path, revision: c.Revision}, tell)
			tellEntry(ch.Old.Entry, referrer{tree: c.Tree, path: ch.Path, revision: ch.Old.Revision}, tell)
		}
	}
}

func tellEntry(e manifest.Entry, at referrer, tell func(manifest.BlobRef, referrer)) {
	if e.HasContent() {
		tell(e.Blob(), at)
	}
}
