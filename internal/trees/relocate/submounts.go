package relocate

import (
	"path/filepath"

	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// Replicated returns vfs.Options.Replicated for a tree. Other machines mount the whole of a root that keeps its marker.
func Replicated(w worktree.Config) func(manifest.Path) bool {
	return func(dir manifest.Path) bool { return !w.KeepMarker && !w.Ignore.Match(dir, true) }
}

// Unmounted returns those of a directory's submounts that are not mounted now. It touches no file server.
func Unmounted(dir string, submounts manifest.Subtrees) manifest.Subtrees {
	if submounts == "" {
		return ""
	}
	return submounts.Without(vfs.Submounts(dir, nil))
}

// submounts returns those of the tree's present directory, also if they have failed since the last standby copy.
func (m *Mover) submounts() manifest.Subtrees {
	return manifest.SubtreesOf(append(m.journal.get().Submounts.List(), m.owner.Current().Syncer.Submounts().List()...)...)
}

// submountsOf returns the submounts that a directory had when the tree left it.
func (m *Mover) submountsOf(dir string) manifest.Subtrees {
	return m.journal.get().Places[dir].Submounts
}

// sharedPart returns the directory in which the nodes that use dir find each other.
func (m *Mover) sharedPart(dir string) string {
	return filepath.Join(dir, string(m.submountsOf(dir).First()))
}

// checkSubmounts refuses a directory that lacks one of its submounts.
func (m *Mover) checkSubmounts(dir string) error {
	if missing := Unmounted(dir, m.submountsOf(dir)); missing != "" {
		return refuse("nothing is mounted at %s, where the tree was: mount it first", filepath.Join(dir, string(missing.First())))
	}
	return nil
}

// LinkSteps returns the steps that turn the gateway's path into a link, which a node can switch. The path is
// a mount point, or has the given submounts.
func LinkSteps(tree, path string, submounts manifest.Subtrees) string {
	return "stop the gateway and gatesync, take these steps as root, and start both again:\n" +
		system.LinkSteps(nil, system.Unlinked{Tree: tree, Path: path, HasInside: submounts != ""})
}
