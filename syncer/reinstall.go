package syncer

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// removalTimeout bounds how long deletions wait for a program that goes on deleting.
const removalTimeout = time.Minute

// awaitRemoval delays deletions that may be the beginning of the product's removal.
func (s *Syncer) awaitRemoval(ctx context.Context, changes []manifest.Change) {
	if slices.ContainsFunc(changes, func(c manifest.Change) bool { return c.New.Absent() }) {
		ctx, cancel := context.WithTimeout(ctx, removalTimeout)
		defer cancel()
		s.tree.Root().AwaitRemoval(ctx)
	}
}

// awaitInstall waits until a new installation has become the root, so that a command can follow the installer at once.
func (s *Syncer) awaitInstall(ctx context.Context) error {
	root := s.tree.Root()
	root.Glance()
	if replaced, soon := root.Installing(); !replaced && !soon || s.idle.Load() {
		return nil
	}
	for soon := true; soon; _, soon = root.Installing() {
		if err := s.rootLooks.wait(ctx, s.closed, s.rootLooks.count()+1, s.hasRoot); err != nil {
			return err
		}
	}
	return nil
}

func (s *Syncer) hasRoot() bool {
	lost, _ := s.tree.Root().State()
	return lost == ""
}

// ReleaseVersion ends the hold of the files that came with the gateway's version. It does not wait for the loop.
func (s *Syncer) ReleaseVersion() { s.inbox.post(loop.VersionReached{}) }
