package wait

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// This file finds the revision that a wait is about.

// fence returns the named revision, or else one that has all edits of this node, and the saves and first imports of all members.
func (w *waiter) fence(ctx context.Context, named manifest.Revision) (manifest.Revision, error) {
	w.settled = map[string]*loop.Status{}
	w.silent = nil
	w.partial = nil
	w.begunAt = w.cfg.Log.Revision()
	if w.req.GetRolloutOnly() {
		return named, nil
	}
	if named != 0 {
		return named, w.knowMembers(ctx)
	}

	w.awaitOthersSaves(ctx)
	if len(w.command.Paths) > 0 {
		rev, err := w.newestOfPaths(ctx)
		w.partial = lists.Filter(w.openImports(), w.mayLackPaths)
		return rev, err
	}
	if err := w.awaitImports(ctx); err != nil {
		return 0, err
	}

	if _, err := w.newest(ctx); err != nil {
		return 0, err
	}
	if w.cfg.Log.Revision() > w.begunAt && w.othersHaveUnsent() { // a deletion here may have made way for one of those
		w.awaitOthersSaves(ctx)
		if err := w.cfg.Log.Barrier(ctx); err != nil {
			return 0, err
		}
	}
	if err := w.awaitLoggedImports(ctx); err != nil {
		return 0, err
	}
	return w.cfg.Log.Revision(), nil
}

// newest waits until the edits on this node are committed, and returns the newest revision of the
// cluster. Edits in a tree whose root is lost are held, and not waited for.
func (w *waiter) newest(ctx context.Context) (manifest.Revision, error) {
	open, _ := w.cfg.Trees.Ready(ctx, nil) // the outlook notices the others
	g, gctx := errgroup.WithContext(ctx)
	for _, t := range w.concerned(open) {
		st := &loop.Status{}
		w.settled[t.Config.Name] = st
		g.Go(func() (err error) {
			if *st, err = w.settleStored(gctx, t); err != nil {
				return fmt.Errorf("tree %s: %w", t.Config.Name, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return 0, err
	}
	err := w.cfg.Log.Barrier(ctx)
	return w.cfg.Log.Revision(), err
}

// beginsCommand reports whether a request is the wait with which `lock` or `publish` begins.
func beginsCommand(req *pb.WaitRequest) bool { return len(req.GetOnly()) > 0 && req.GetBegunNs() == 0 }

// Settle waits until all edits of a tree are committed or held, and returns its state at that time.
func (s *Node) Settle(ctx context.Context, t *trees.Tree) (loop.Status, error) {
	w := &waiter{Node: s}
	return w.settle(ctx, t)
}

// settle waits until the edits of a tree are committed or held, and returns its state at that time.
func (w *waiter) settle(ctx context.Context, t *trees.Tree) (st loop.Status, err error) {
	err = t.Follow(ctx, func(ctx context.Context, t *trees.Tree) error {
		if err := t.Release.AwaitSaves(ctx); err != nil {
			return fmt.Errorf("the gateway has yet to write a change: %w", err)
		}

		find := func(ctx context.Context) *pb.Obstacle { return SettleObstacle(ctx, w.cfg.Log, w.cfg.Peers.Links(), t) }
		settle := func(ctx context.Context) error {
			return w.awaitOwnVerdicts(ctx, t, func(ctx context.Context) error { return w.settleOwnEdits(ctx, t) })
		}
		if beginsCommand(w.req) {
			settle = t.SettleFinished
		}
		err := UntilObstacle(ctx, find, settle)
		if err == nil || errors.Is(err, worktree.ErrRootLost) {
			st, err = t.Syncer.LoopStatus(ctx)
		} else if why := Unfinished(ctx, t); why != "" && !isObstacle(err) {
			err = fmt.Errorf("%s: %w", why, err)
		}
		return err
	})
	return st, err
}

// settleOwnEdits ends the wait of all deletions for their successors only if the command answers for all edits.
func (w *waiter) settleOwnEdits(ctx context.Context, t *trees.Tree) error {
	if len(w.command.Paths) == 0 && !w.command.OnlyNew {
		return t.Syncer.Settle(ctx)
	}
	return t.Syncer.SettleSince(ctx, w.answersSince())
}

// answersSince returns the time from which the command answers for the writes on this node. It is zero if it answers for all.
func (w *waiter) answersSince() time.Time {
	if !w.command.OnlyNew {
		return time.Time{}
	}
	return time.Unix(0, w.command.Begun)
}

// settleStored is settle that fails for an edit whose content finds no room, unless the node frees some in time.
func (w *waiter) settleStored(ctx context.Context, t *trees.Tree) (loop.Status, error) {
	const retryInterval = 250 * time.Millisecond
	for giveUpAt := time.Now().Add(retryGracePeriod); ; {
		st, err := w.settle(ctx, t)
		if err != nil || len(st.Unstored) == 0 || beginsCommand(w.req) {
			return st, err
		}

		if time.Now().After(giveUpAt) || await.For(ctx, retryInterval) != nil {
			return st, errors.New(unstoredText(st))
		}
	}
}

// knowMembers waits until this node has read the members from its log, which takes a moment
// after its start.
func (s *Node) knowMembers(ctx context.Context) error {
	for !cluster.Contains(s.cfg.Log.Members(), s.cfg.Self) {
		if s.cfg.Peers.Disowned() {
			return cluster.ErrNoQuorum
		}
		if err := await.For(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
