package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
)

// rescanTimeout bounds how long a command waits for a look at the trees. Deletions are
// judged after 15 seconds at the latest.
const rescanTimeout = 25 * time.Second

// notice makes trees check their directories now, so that a command acts on the files that
// its user sees. It fails if that takes too long.
func notice(ctx context.Context, list []*trees.Tree) error {
	ctx, cancel := context.WithTimeout(ctx, rescanTimeout)
	defer cancel()
	return await.Each(ctx, list, func(ctx context.Context, t *trees.Tree) error {
		err := t.Follow(ctx, func(ctx context.Context, t *trees.Tree) error { return t.Syncer.Notice(ctx) })
		if errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("scanning tree %s takes too long: see `gatesync status`, and try again", t.Config.Name)
		}
		return err
	})
}

// nothingHeld says that a decision about paths (none: all) has no object on this node, and
// in a second line where it has one.
func (s *localService) nothingHeld(tree string, paths []manifest.Path) string {
	what := "nothing is held, refused or rejected on this node"
	if len(paths) > 0 {
		what += " at these paths: `gatesync held` lists the held paths"
	}
	var others []string
	holds := func(t *pb.TreeState) bool { return (tree == "" || t.GetName() == tree) && t.GetHeld() > 0 }
	for _, m := range s.cfg.Log.Members() {
		if m.ID != s.cfg.Self && slices.ContainsFunc(s.waits().TreesOf(m.ID), holds) {
			others = append(others, m.Name)
		}
	}
	if len(others) > 0 {
		what += fmt.Sprintf("\nSomething is held on %s: repeat the command with --node %s", strings.Join(others, ", "), others[0])
	}
	return what
}

// decisionObstacle explains why a decision about paths would have no effect, and names the remedy.
// Without paths, the decision is about all paths. It returns "" if it knows no obstacle.
func decisionObstacle(ctx context.Context, list []*trees.Tree, verb loop.Verb, paths []manifest.Path) string {
	for _, t := range list {
		st, err := t.Status(ctx)
		if err != nil {
			continue
		}
		for _, p := range sortedPaths(st.Loop.Notes) {
			about := len(paths) == 0 || slices.ContainsFunc(paths, func(q manifest.Path) bool { return p == q || p.Under(q) || q.Under(p) })
			if why := obstacle(p, st.Loop.Notes[p], verb); about && why != "" {
				return why
			}
		}
	}
	return ""
}

// obstacle explains why a note remains after a decision about its path or one below it, and
// names the remedy.
func obstacle(p manifest.Path, n loop.Note, verb loop.Verb) string {
	switch {
	case verb == loop.Retry && n.Guard == loop.GuardCheck && n.Reason.Left:
		return fmt.Sprintf("`restore` has left %q: name it, too, or approve it", p)
	case verb == loop.Restore && n.Guard == loop.GuardUnfit && n.Reason.Cause == repair.ToOtherTree:
		return fmt.Sprintf("%q stays, because %s. Revert the revision that has put files below it, and publish them into that tree", p, n.Reason)
	case verb == loop.Restore && (n.Guard == loop.GuardVolume || n.Guard == loop.GuardUnfit && n.Entry.Kind == manifest.Symlink):
		return fmt.Sprintf("%q is in the way (%s): run `restore` for that path, with everything below it", p, n.Reason)
	case verb == loop.Restore && n.Guard == loop.GuardUnfit:
		return fmt.Sprintf("%q %s: delete it first, and the files of the cluster stay held until you run `restore`", p, n.Reason)
	case n.Guard == loop.GuardUnpacked:
		return fmt.Sprintf("%q is not written, because %s", p, n.Reason)
	case n.Guard == loop.GuardUnlinked:
		return fmt.Sprintf("%q %s: connect the trees, or name the link under `ignore`", p, n.Reason)
	case n.Guard == loop.GuardUnfit:
		return fmt.Sprintf("%q %s, which cannot be replicated: change or delete it, "+
			"or name it under `ignore` of the tree in gatesync.yaml", p, n.Reason)
	}
	return ""
}
