package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// This file decides whether the tree's directory is still the one that a deployment has written to.

var (
	errOtherDirectory = errors.New("the tree has another directory than when the deployment began, " +
		"after a failover, a move or a replacement: deploy again")
	errEmptied = errors.New("the daemon was restarted during the deployment, and the tree has lost all its files: " +
		"deploy again, also if that was meant")
)

// displaced returns an error if the tree's directory has a newer generation than a deployment, or is no
// longer this node's alone. The record of an older version has no generation, and belongs to the first.
func (d *Deployer) displaced(ctx context.Context, r Record) error {
	if now, _ := d.cfg.Owner.Generation(); now != max(r.Generation, 1) { // the comparison does not need it stored
		return errOtherDirectory
	}
	if others := d.cfg.Owner.SharedWith(ctx); others != "" {
		return fmt.Errorf("the directory is now shared with %s, which may have replicated a part of the deployment: "+
			"check `gatesync log`, and use `gatesync publish`", others)
	}
	return nil
}

// requireOwnRoot returns an error unless the directory is the deployment's. One that its programs have
// swapped in is accepted, and r gets its generation.
func (d *Deployer) requireOwnRoot(ctx context.Context, r *Record) (err error) {
	lost := d.tree().RequireRoot(ctx, false, false)
	if err := d.displaced(ctx, *r); err != nil || lost == nil {
		return err
	}
	if err := d.requireRoot(ctx, *r, false); err != nil {
		return err
	}
	r.Generation, err = d.cfg.Owner.Generation()
	return err
}

// checkRead returns an error if the edits that were read may be the loss of the directory.
func (d *Deployer) checkRead(ctx context.Context, r Record, edits []Edit, base manifest.View) error {
	if err := d.tree().RequireRoot(ctx, false, false); err != nil {
		return err
	}
	if r.Phase == Open && r.ID != d.begun && !r.Emptied && removesAll(edits, base.Manifest) {
		return errEmptied
	}
	return d.displaced(ctx, r)
}

// removesAll reports whether edits remove each file of a tree that had some.
func removesAll(edits []Edit, base *manifest.Manifest) bool {
	gone := map[manifest.Path]bool{}
	for _, e := range edits {
		gone[e.Path] = !e.Disk.IsLeaf() && e.Problem == ""
	}
	for p, n := range base.All {
		if n.Entry.IsLeaf() && !gone[p] {
			return false
		}
	}
	return base.Leaves() > 0
}

// watchEmpty records when the programs of a deployment empty the directory. It aborts the deployment if
// that has happened while the daemon was stopped, because a volume may have been wiped.
func (d *Deployer) watchEmpty(r Record) error {
	o := d.cfg.Owner.Opening()
	dir, err := vfs.Pass(o.Mount, "list", func() (vfs.DirProbe, error) { return vfs.ProbeDir(o.Path, 3) }, nil)
	if err != nil {
		return nil // the generation covers a directory that is missing
	}
	empty := !slices.ContainsFunc(dir.Names, func(name string) bool { return name != manifest.MarkerDir && name != "lost+found" })
	if empty && !r.Empty && r.ID != d.begun && r.ID != d.watched {
		return d.startAbort(r, errEmptied.Error())
	}

	d.watched = r.ID
	if empty == r.Empty {
		return nil
	}
	r.Empty, r.Emptied = empty, true
	return d.gate().SaveDeployment(&r)
}

// requireRoot accepts another directory in the place of the root, if it is on the deployment's file system.
func (d *Deployer) requireRoot(ctx context.Context, r Record, create bool) error {
	device, err := d.device()
	same := err == nil && device == r.Device
	return d.tree().RequireRoot(ctx, same, same && create)
}

// device returns the file system of the tree's directory. It gives up on a mount that hangs, because a
// failover waits for it.
func (d *Deployer) device() (uint64, error) {
	o := d.cfg.Owner.Opening()
	return vfs.Pass(o.Mount, "stat", func() (uint64, error) { return deviceOf(o.Path) }, nil)
}
