package deploy

import (
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
)

// Edit is a path on which the disk differs from the revision at which the deployment began.
type Edit struct {
	Path manifest.Path
	Disk manifest.Entry // absent if the path was deleted
	// Held is true if a guard already holds this very difference, so the deployment has not made it.
	Held bool
	// Problem says why the path cannot be committed, or is "". Busy is true if that may end by itself.
	Problem string
	Busy    bool
}

// ownEdits returns the edits that a deployment has made. It leaves out those that are held, and
// paths that could not be read before the deployment either.
func ownEdits(edits []Edit, unread []manifest.Path) []Edit {
	return slices.DeleteFunc(slices.Clone(edits), func(e Edit) bool {
		return e.Held || e.Problem != "" && slices.Contains(unread, e.Path)
	})
}

// withNeeded adds the held edits without which own is no tree: the directories above a new entry,
// and the deletions below a directory that is removed or replaced. The result is in path order.
func withNeeded(own, all []Edit, base *manifest.Manifest) []Edit {
	needed, removedDirs := map[manifest.Path]bool{}, map[manifest.Path]bool{}
	for _, e := range own {
		needed[e.Path] = true
		for dir := e.Path.Dir(); !e.Disk.Absent() && dir != "" && !base.Entry(dir).IsDir(); dir = dir.Dir() {
			needed[dir] = true
		}
		if !e.Disk.IsDir() && base.Entry(e.Path).IsDir() {
			removedDirs[e.Path] = true
		}
	}
	edits := slices.DeleteFunc(slices.Clone(all), func(e Edit) bool { return !needed[e.Path] && !manifest.UnderAny(e.Path, removedDirs) })
	slices.SortFunc(edits, func(a, b Edit) int { return manifest.Compare(a.Path, b.Path) })
	return edits
}

// plan returns the changes that give the newest tree the edits. It fails if another node has
// changed one of their paths to something else since base.
func plan(edits []Edit, base, newest *manifest.Manifest) ([]manifest.Change, error) {
	var changes []manifest.Change
	for _, e := range edits {
		switch now, _ := newest.Get(e.Path); {
		case e.Problem != "":
			return nil, fmt.Errorf("%s cannot be replicated: %s", text.Path(string(e.Path)), e.Problem)
		case now.Entry.Same(e.Disk):
		case now.Entry.Same(base.Entry(e.Path)):
			changes = append(changes, manifest.Change{Path: e.Path, Expect: now.Revision, New: e.Disk})
		default:
			return nil, changedMeanwhile(e.Path)
		}
	}
	return changes, nil
}

func changedMeanwhile(p manifest.Path) error {
	return fmt.Errorf("%s was changed in the cluster during the deployment (see `gatesync log %s`)",
		text.Path(string(p)), text.Quote(string(p)))
}

// refusal explains why the log has refused the changes.
func refusal(refused []manifest.Refusal) error {
	r := refused[max(0, slices.IndexFunc(refused, func(r manifest.Refusal) bool { return r.Reason != manifest.Aborted }))]
	switch name := text.Path(string(r.Path)); r.Reason {
	case manifest.Conflict:
		return changedMeanwhile(r.Path)
	case manifest.NotEmpty:
		return fmt.Errorf("directory %s has files that another node has added, or that this node ignores", name)
	case manifest.NoParent:
		return fmt.Errorf("another node has removed the directory of %s", name)
	default:
		return fmt.Errorf("%s: %s", name, r.Reason)
	}
}
