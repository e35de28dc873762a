package opener

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// detachAbsent detaches the trees that were removed from the settings while no daemon ran.
func (o *Opener) detachAbsent() error {
	for _, f := range o.File.Trees {
		if !o.DryRun && !slices.ContainsFunc(o.Config.Trees, func(t config.Tree) bool { return t.Name == f.Name }) {
			if err := datadir.Dir(o.Config.DataDir).Detach(f.Name); err != nil {
				return fmt.Errorf("tree %s: %w", f.Name, err)
			}
		}
	}
	return nil
}

// keepsDirectory reports whether cfg has the tree with the same path.
func keepsDirectory(cfg config.Config, tree config.Tree) bool {
	return slices.ContainsFunc(cfg.Trees, func(t config.Tree) bool { return t.Name == tree.Name && t.Path == tree.Path })
}

// forgetDetached makes a detached tree forget its directory and what its gateway has loaded, and reports
// whether it was detached. The tree must be closed.
func (r *treeRunner) forgetDetached() (bool, error) {
	r.mu.Lock() // a runner that is being replaced must leave the note to its successor
	defer r.mu.Unlock()
	dir, name := datadir.Dir(r.Config.DataDir), r.settings.Name
	if isClosed(r.stopped) || !dir.Detached(name) {
		return false, nil
	}
	if err := errors.Join(r.Ahead[name].Close(), worktree.ForgetDirectory(dir.Records(name))); err != nil {
		return false, fmt.Errorf("tree %s: forget its former directory: %w", name, err)
	}
	if err := os.Remove(dir.GatewayPath(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return true, os.Remove(dir.DetachedPath(name))
}
