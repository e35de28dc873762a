package treestate

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/rollout/release"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// Files are the state files of one tree.
type Files struct {
	dir  datadir.Dir
	tree string
}

// Of returns the state files of a tree in a data directory.
func Of(dataDir, tree string) Files { return Files{datadir.Dir(dataDir), tree} }

// Hold returns the tree's hold, or nil.
func (f Files) Hold() (hold *release.Hold, err error) {
	if err := datadir.ReadJSON(f.dir.HoldPath(f.tree), &hold); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; it says at which revision `gatesync hold` keeps the tree: remove it to end that", err)
	}
	return hold, nil
}

// SaveHold replaces the tree's hold. nil ends it.
func (f Files) SaveHold(h *release.Hold) error {
	if h == nil {
		return atomicfile.Remove(f.dir.HoldPath(f.tree))
	}
	return datadir.WriteJSON(f.dir.HoldPath(f.tree), h)
}

// RefuseDeployment returns an error if the tree has a deployment that only its user can end, for
// which the daemon has to run.
func (f Files) RefuseDeployment(now time.Time) error {
	hold, _ := f.Hold() // opening the tree reports a damaged file
	if hold == nil || hold.Deployment == nil || !hold.Deployment.AwaitsUser(now, f.dir.DeployLock(f.tree)) {
		return nil
	}
	return fmt.Errorf("a deployment is in progress in tree %s (%s, until %s): start the daemon, and end it with "+
		"`gatesync deploy commit` or `gatesync deploy abort`", f.tree, hold.Deployment.ID, hold.Deployment.Deadline.Local().Format(time.DateTime))
}

// Gateway returns what the gateway has loaded, or the zero value if that is unknown.
func (f Files) Gateway() (r planner.Record, err error) {
	if err := datadir.ReadJSON(f.dir.GatewayPath(f.tree), &r); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return planner.Record{}, err
	}
	return r, nil
}

// SaveGateway replaces the record of what the gateway has loaded.
func (f Files) SaveGateway(r planner.Record) error {
	return datadir.WriteJSON(f.dir.GatewayPath(f.tree), r)
}

func (f Files) artifactsPath() string { return f.dir.Path("trees", f.tree+".artifacts.json") }

// Artifacts returns what the follower of the tree's gateway has stored.
func (f Files) Artifacts() (stored json.RawMessage, err error) {
	err = datadir.ReadJSON(f.artifactsPath(), &stored)
	return stored, err
}

// SaveArtifacts replaces that.
func (f Files) SaveArtifacts(stored json.RawMessage) error {
	return datadir.WriteJSON(f.artifactsPath(), stored)
}

// RequestApply makes the hooks run when the tree is opened, although the files have the same content.
// The tree must be closed.
func (f Files) RequestApply() error {
	r, _ := f.Gateway() // without a record they run anyway
	if r.Commands == "" {
		return nil
	}
	r.Commands = ""
	return f.SaveGateway(r)
}

// Detach notes that the tree has given up its directory.
func (f Files) Detach() error { return f.dir.Detach(f.tree) }

// Detached reports whether Detach was called since Forget.
func (f Files) Detached() bool { return f.dir.Detached(f.tree) }

// Remove detaches a tree that has left the settings, and ends its hold. The tree must be closed.
func (f Files) Remove() error {
	if err := f.Detach(); err != nil {
		return err
	}
	return errors.Join(f.SaveHold(nil), atomicfile.Remove(f.dir.DeployLock(f.tree)))
}

// Forget makes a detached tree forget its directory, a deployment there, and what its gateway has
// loaded. The tree must be closed.
func (f Files) Forget() error {
	hold, err := f.Hold()
	if hold != nil && hold.Deployment != nil {
		err = f.Remove()
	}
	err = errors.Join(err, atomicfile.Remove(f.artifactsPath()))
	if err := errors.Join(err, worktree.ForgetDirectory(f.dir.Records(f.tree)), atomicfile.Remove(f.dir.GatewayPath(f.tree))); err != nil {
		return fmt.Errorf("tree %s: forget its former directory: %w", f.tree, err)
	}
	return atomicfile.Remove(f.dir.DetachedPath(f.tree))
}
