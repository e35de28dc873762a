package syncer

import (
	"context"

	"github.com/gatesync/gatesync/syncer/loop"
)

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
func (s *Syncer) ReleaseVersion(ev loop.VersionReached) { s.inbox.post(ev) }
