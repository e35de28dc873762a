package deploy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
)

// ErrEmpty means that a deployment would leave no file in the tree. The deployment is still open.
var ErrEmpty = errors.New("the deployment would empty the tree")

// ErrGuard means that a deployment empties a deployment folder, or loses more files than the deletion guard allows.
var ErrGuard = errors.New("the deletion guard refuses the deployment")

// Review says which deletions keep a deployment from being committed. Even the zero value keeps a deployment folder from being emptied.
type Review struct {
	Limit       *manifest.DeleteLimit // of the deletion guard; nil: there is none
	StopIfEmpty bool                  // return ErrEmpty instead of committing an empty tree
	Ignore      *manifest.Ignore      // ignored paths do not count
}

// check returns why the changes to a tree must not be committed, or nil.
func (r Review) check(tree *manifest.Manifest, changes []manifest.Change) error {
	if !slices.ContainsFunc(changes, func(c manifest.Change) bool { return !c.New.IsLeaf() && tree.Entry(c.Path).IsLeaf() }) {
		return nil
	}
	before := manifest.New()
	for p, n := range tree.All {
		if !r.Ignore.Match(p, n.Entry.IsDir()) {
			before.Set(p, n)
		}
	}
	after := before.Clone()
	for _, c := range changes {
		if c.New.Absent() {
			after.Delete(c.Path)
		} else {
			after.Set(c.Path, manifest.Node{Entry: c.New})
		}
	}

	c := deletions.Between(before, after)
	emptied := c.EmptiedFolders()
	switch {
	case len(c.Missing) == 0:
	case len(emptied) > 0:
		return fmt.Errorf("%w, which would retire all %d artifacts of %s; if that is intended, name them with `gatesync publish --remove`",
			ErrGuard, emptied[0].Artifacts, text.Path(emptied[0].Name()))
	case r.Limit != nil && deletions.Judge(*r.Limit, c).Hold:
		return fmt.Errorf("%w, which would delete %s of the tree's %s, including %s; deploy without --guard if that is intended",
			ErrGuard, text.Count(len(c.Missing)), text.Plural(len(c.Missing)+c.Kept, "file"), text.Path(string(c.Missing[0].Path)))
	case r.StopIfEmpty && c.Kept+len(c.New) == 0:
		return ErrEmpty
	}
	return nil
}
