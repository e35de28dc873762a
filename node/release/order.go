package release

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/vfs"
	"github.com/gatesync/gatesync/wait"
)

// This file keeps the order of changes between the trees of one gateway, on their way to the log and to the disks.

const (
	earlierTimeout = 35 * time.Second // bounds the wait of an edit for an earlier one in another tree
	maxTimedPaths  = 256              // a larger batch is not dated
)

// progress is what the other trees know about the disk of a tree.
type progress struct {
	placed manifest.Revision
	moves  bool // the tree takes further revisions without an operator
	filled bool // it has committed files
}

// noteProgress tells the other trees how far the disk is.
func (g *Gate) noteProgress(disk loop.Placement) {
	s := g.Status()
	now := progress{disk.Revision, disk.Known && disk.BlockedAt == 0 && s.Hold == nil && s.Refused == nil, disk.Known && disk.Checksum != 0}
	if was := g.progress.Swap(&now); was != nil && *was == now {
		return
	}
	for _, o := range g.hooks.siblings() {
		o.opened.Send()
		o.reordered.Send()
	}
}

func (g *Gate) isFilled() bool {
	p := g.progress.Load()
	return p != nil && p.filled
}

// inOrder returns the newest revision up to upTo that overtakes no other tree. The caller holds the lock.
func (g *Gate) inOrder(v manifest.View, upTo manifest.Revision) manifest.Revision {
	if g.follows = ""; g.hooks == nil || upTo <= g.ordered {
		return upTo
	}
	for _, o := range g.hooks.siblings() {
		p := o.progress.Load()
		if p == nil || !p.moves || !g.isFilled() { // a joiner must not take an older, empty state for that of the cluster
			continue
		}
		other, _ := o.Log.View(o.cfg.Tree)
		mine, theirs := g.commitsIn(g.ordered, upTo), o.commitsIn(p.placed, awaitedUpTo(g.cfg.Self, v, other))
		if mustFollow(g.cfg.Self, g.cfg.Hooks.SharedWith == "", mine, theirs) {
			upTo, g.follows = mine[0].Revision-1, o.cfg.Tree
			break
		}
	}
	g.ordered = upTo
	return upTo
}

// commitsIn returns the commits after one revision and up to another, except for challenges. It returns none if the history has a gap.
func (g *Gate) commitsIn(after, upTo manifest.Revision) []manifest.Commit {
	commits, whole := g.Log.Since(g.cfg.Tree, after)
	if !whole {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(commits), func(c manifest.Commit) bool { return c.Revision > upTo || isChallenge(c) })
}

// awaitedUpTo returns the newest revision of another tree for which a tree may wait. A node that tries a
// change waits only for older rollouts, so that two rollouts never wait for each other.
func awaitedUpTo(self string, own, other manifest.View) manifest.Revision {
	tries := own.Rollout != nil && own.Rollout.UpTo(self) > own.Rollout.Base
	if r := other.Rollout; r != nil && (r.State == manifest.RolloutPaused || tries && r.Base >= own.Rollout.Base) {
		return other.ReleasedTo(self)
	}
	return other.Revision
}

// mustFollow reports whether the unplaced commits of a tree wait for those of another one. If they alternate, the main tree
// goes last, because it names the other's files. Edits of this disk and take-backs never wait.
func mustFollow(self string, isMain bool, mine, theirs []manifest.Commit) bool {
	urgent := func(c manifest.Commit) bool {
		return c.TakesBack != 0 || c.ID.Node == self && c.Origin.Kind != manifest.FromAPI
	}
	switch {
	case len(mine) == 0 || len(theirs) == 0 || slices.ContainsFunc(mine, urgent):
		return false
	case isMain:
		return theirs[0].Revision < mine[len(mine)-1].Revision
	}
	return theirs[len(theirs)-1].Revision < mine[0].Revision
}

// period has the times of the first and the last write of some edits.
type period struct{ first, last time.Time }

// writtenIn returns when some edits were made, or nil if that is unknown. A deletion has the time of its directory.
func (g *Gate) writtenIn(edits []manifest.Change) *period {
	if len(edits) == 0 || len(edits) > maxTimedPaths {
		return nil
	}
	written, err := vfs.Pass(g.mount, "stat", func() (*period, error) {
		var times []time.Time
		for _, c := range edits {
			var st unix.Stat_t
			for p := c.Path; unix.Lstat(filepath.Join(g.cfg.Path, string(p)), &st) != nil; p = p.Dir() {
				if p == "" {
					return nil, unix.ENOENT
				}
			}
			times = append(times, time.Unix(st.Ctim.Unix()))
		}
		return &period{slices.MinFunc(times, time.Time.Compare), slices.MaxFunc(times, time.Time.Compare)}, nil
	}, nil)
	if err != nil {
		return nil // the tree reports a directory that is gone or hangs
	}
	return written
}

// awaitEarlier waits until the other trees have proposed the edits that were written before a period, which may be nil.
// The main tree also waits for edits that have no date yet.
func (g *Gate) awaitEarlier(ctx context.Context, written *period) {
	isMain := g.cfg.Hooks.SharedWith == ""
	ctx, cancel := context.WithTimeout(ctx, earlierTimeout)
	defer cancel()
	for again := isMain; again; {
		g.awaitSiblings(ctx)
		again = g.hasSiblings() && slices.ContainsFunc(g.hooks.siblings(), func(o *Gate) bool { return o.editsAwaitRollout(ctx) }) &&
			wait.For(ctx, observeInterval) == nil
	}
	if written == nil {
		return
	}
	earlier := func(o *Gate) bool {
		p := o.proposing.Load()
		return p != nil && p.last.Before(written.first) && o.yielding.Load() == 0 && o.inTransit(ctx)
	}
	if !slices.ContainsFunc(g.hooks.siblings(), earlier) {
		return
	}
	if !isMain {
		g.yielding.Add(1)
		defer g.yielding.Add(-1)
	}
	for slices.ContainsFunc(g.hooks.siblings(), earlier) {
		if wait.For(ctx, observeInterval) != nil {
			return
		}
	}
}

// editsAwaitRollout reports whether local edits are on their way while a rollout is in progress, which may delay them.
func (g *Gate) editsAwaitRollout(ctx context.Context) bool {
	v, _ := g.Log.View(g.cfg.Tree)
	if v.Rollout == nil || v.Rollout.State == manifest.RolloutPaused || g.yielding.Load() > 0 || g.Status().Hold != nil {
		return false
	}
	disk, err := g.hooks.disk.Placement(ctx)
	return err == nil && disk.Changing && !disk.OnlyUncommitted
}
