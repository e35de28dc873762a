package syncer

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// Notice looks at the tree, and waits until the loop has judged what is on the disk
// now. After that everything that a person could see there before the call, and that
// a guard holds back, is held. A lost root is no error, because Status reports it.
func (s *Syncer) Notice(ctx context.Context) error {
	if err := s.checkRoot(ctx); err != nil {
		return err
	}
	if err := s.Rescan(ctx); err != nil && !errors.Is(err, worktree.ErrRootLost) {
		return err
	}
	return s.awaitWork(ctx, (*loop.Loop).Judged)
}

// checkRoot finds out whether the root is still there, and waits for one look for it
// if it is not. The loop then knows the result.
func (s *Syncer) checkRoot(ctx context.Context) error {
	before := s.rootLooks.count()
	if s.verifyRoot() == nil {
		return nil
	}
	s.tree.Root().Kick.Send()
	return s.rootLooks.wait(ctx, s.closed, before+1, s.hasRoot)
}

// rootLooks counts the looks for a lost root, so that others can wait for a new one.
// The zero value is ready for use. Safe for concurrent use.
type rootLooks struct {
	begun, ended atomic.Uint64
	done         await.Broadcast
}

func (r *rootLooks) begin() { r.begun.Add(1) }

// end records the end of a look, after the loop was told about its result.
func (r *rootLooks) end() {
	r.ended.Add(1)
	r.done.Send()
}

func (r *rootLooks) count() (begun uint64) { return r.begun.Load() }

// wait waits until the look with a number has ended, or until there is none because
// the root was found.
func (r *rootLooks) wait(ctx context.Context, closed <-chan struct{}, number uint64, found func() bool) error {
	for {
		next := r.done.Next()
		ended := r.ended.Load() // before begun, so that equal numbers prove that no look is running
		if ended >= number || ended == r.begun.Load() && found() {
			return nil
		}
		if _, err := receive(ctx, closed, next); err != nil {
			return err
		}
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
func (s *Syncer) ReleaseVersion(ev loop.VersionReached) { s.inbox.post(ev) }
