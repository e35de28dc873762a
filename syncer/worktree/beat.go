package worktree

import (
	"cmp"
	"context"
	"errors"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

// Beat checks the root. It notices that the root was replaced or is gone, or that its mount
// hangs, while no other work needs it. It also notices that another node has written a marker
// just after this node.
func (k *rootKeeper) Beat() {
	g, done, err := k.Borrow()
	if err != nil {
		return
	}
	defer done()
	k.mu.Lock()
	young := k.markerChecks > 0
	k.markerChecks = max(k.markerChecks-1, 0)
	k.mu.Unlock()
	if young && k.Verify(g) != nil {
		return
	}
	free, err := g.FS.Free() // on a mount, Check alone may be answered from a cache
	if err == nil {
		k.free.Store(free)
		err = g.FS.Check()
	}
	if err != nil {
		_ = k.Verify(g) // informs all users
	}
}

// Tend writes a marker again that a program has removed, and replaces a marker file by a label once
// that is allowed. alone reports whether no other node uses the root. Tend returns the root if its
// notes may be gone, and nil otherwise. It must not run while the root is looked for.
//
// Verify leaves this work to Tend, because a marker that comes back at once would make the
// program fail that is removing its directory.
func (k *rootKeeper) Tend(alone func(vfs.FS) bool) *OpenedRoot {
	g, done, err := k.Borrow()
	if err != nil {
		return nil
	}
	defer done()
	if due := k.markerDue.Swap(false); !due && vfs.GateOf(g.FS) != nil { // an idle node asks a file server no more than Beat does
		return nil
	}
	changed, err := k.tend(g, alone)
	if err = errors.Join(err, k.followProduct()); err != nil {
		k.logger.Debug("cannot bring the root's marker up to date", "err", err)
	}
	if !changed {
		return nil
	}
	return g
}

func (k *rootKeeper) tend(g *OpenedRoot, alone func(vfs.FS) bool) (changed bool, err error) {
	m, err := k.inspect(g.FS)
	k.mu.Lock()
	young, foreign, place := k.markerChecks > 0, k.isForeign(m.Made), k.place
	k.mu.Unlock()
	switch {
	case k.repairable(g.FS, err):
		if k.isBeingRemoved(context.Background()) {
			return false, nil
		}
		if err := k.writeMarker(g.FS, k.Name(), false); err != nil {
			return false, err
		}
		here, err := k.locate(g.FS, place.Marker)
		if err != nil {
			return true, err
		}
		place.RootIdentity, place.Labeled = here.RootIdentity, here.Labeled
		return true, k.savePlace(place)
	case err != nil || foreign:
		return false, k.Verify(g) // informs all users
	case m.stray:
	case !m.file || young || !k.wantsLabel() || !alone(g.FS):
		return false, nil
	default:
		if err := k.writeLabel(g.FS, m.Marker); err != nil {
			return false, err
		}
		place.Labeled = true
		if err := k.savePlace(place); err != nil {
			return false, err
		}
		k.logger.Info("removing .gatesync from the tree, which does not need it any more")
	}
	return true, g.FS.RemoveMarker()
}

func (k *rootKeeper) savePlace(place rootPlace) error {
	if place == k.savedPlace() {
		return nil
	}
	if err := k.onPlace(place); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.place = place
	return nil
}

// Free returns the free space on the root's disk as of the last Beat. It is negative before that.
func (k *rootKeeper) Free() int64 { return k.free.Load() }

// CheckMarker returns why the marker of a root is not the one that a node
// expects, nil if it is. since is the oldest generation that belongs to the node,
// and 0 means only the present one.
func CheckMarker(content []byte, cluster, tree string, generation, since uint64) error {
	since = cmp.Or(since, generation)
	_, err := inspectMarker(content, Marker{Cluster: cluster, Tree: tree, Generation: generation}, since)
	if errors.Is(err, errEarlierIncarnation) {
		return nil
	}
	return err
}
