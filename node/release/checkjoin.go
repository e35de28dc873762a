package release

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/wait"
)

// A joiner keeps the files that the cluster lacks. Its gateway may refuse them beside the cluster's files, for
// example as a second default server. Such files are saved as conflicts before the first reload.

// The files are tried joinAttempts times if the check cannot run, with growing pauses. The hooks wait meanwhile.
const (
	joinAttempts   = 6
	firstJoinDelay = 200 * time.Millisecond
)

// clearsJoins reports whether a gateway that reloads has a check for those files. The caller holds the lock.
func (g *Gate) clearsJoins() bool { return g.holder != nil && g.cfg.Hooks.Apply != "" }

// clearJoin saves the joiner's clashing files as conflicts.
func (g *Gate) clearJoin(ctx context.Context) {
	err := g.saveClashing(ctx, g.holder)
	for i := 0; err != nil && i < joinAttempts-1 && wait.For(ctx, firstJoinDelay<<i) == nil; i++ {
		err = g.saveClashing(ctx, g.holder)
	}
	if err != nil && ctx.Err() == nil {
		g.cfg.Logger.Warn("cannot check the files that were here before the join", "tree", g.cfg.Tree, "err", err)
	}
}

func (g *Gate) saveClashing(ctx context.Context, tree holder) error {
	s, err := tree.LoopStatus(ctx)
	if err != nil {
		return err
	}
	view, _ := g.View(g.cfg.Tree)
	held := heldIn(s).after(view.Manifest, view.Manifest)
	own := slices.DeleteFunc(slices.Sorted(maps.Keys(held)), func(p manifest.Path) bool {
		return held[p].Guard != loop.GuardJoiner || !held[p].Entry.IsLeaf()
	})
	var why string
	var failed error
	paths := clashing(own, func(without []manifest.Path) bool {
		if failed != nil {
			return false
		}
		rest := maps.Clone(held)
		for _, p := range without {
			delete(rest, p)
		}
		var o Outcome
		o, failed = g.judge.try(ctx, view.Manifest, view.Manifest, rest)
		why = cmp.Or(why, o.refusal())
		return o.OK
	})
	if failed != nil || len(paths) == 0 {
		return failed
	}
	g.cfg.Logger.Warn("the check refuses files that were here before the join, so they are saved as copies",
		"tree", g.cfg.Tree, "paths", paths, "why", why)
	_, err = tree.Rule(ctx, loop.Restore, paths...)
	return err
}

// clashing returns files without which the check passes, and of which no single one can stay. It returns
// none if the check passes with all files, or fails without them too.
func clashing(files []manifest.Path, passes func(without []manifest.Path) bool) []manifest.Path {
	if len(files) == 0 || passes(nil) || !passes(files) {
		return nil
	}
	var keep func(group []manifest.Path)
	keep = func(group []manifest.Path) {
		at := slices.Index(files, group[0])
		if rest := slices.Concat(files[:at], files[at+len(group):]); passes(rest) {
			files = rest
		} else if half := len(group) / 2; half > 0 {
			keep(group[:half])
			keep(group[half:])
		}
	}
	for before := 0; len(files) != before && len(files) > 0; { // a file may need one that comes after it
		before = len(files)
		keep(files)
	}
	return files
}
