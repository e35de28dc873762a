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

// joinInterval is the pause between two questions to a tree that joins.
const joinInterval = 100 * time.Millisecond

// joinAttempts is how often the files are tried if the check cannot run. The hooks wait meanwhile.
const joinAttempts = 6

// mayJoin reports whether a gateway that reloads has yet to load the cluster's files for the first time.
func (g *Gate) mayJoin(floor manifest.Revision) bool {
	return g.cfg.Hooks.Apply != "" && (floor == 0 || g.cfg.AuthorFirst && g.cfg.Record.Loaded.Generation == 0)
}

func (g *Gate) beginJoin() {
	g.joining.Store(true)
	g.joins.Send()
}

// noteInstalls treats a new installation of the gateway as a join.
func (g *Gate) noteInstalls(disk loop.Placement) {
	if n := int64(disk.Installs); g.installs.Swap(n) != n && g.holder.Load() != nil && g.cfg.Hooks.Apply != "" {
		g.beginJoin()
	}
}

// clearJoins calls clearJoin for each join, until ctx ends.
func (g *Gate) clearJoins(ctx context.Context, tree holder) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.joins:
			g.clearJoin(ctx, tree)
		}
	}
}

// awaitsJoin reports whether the hooks must wait for clearJoin.
func (g *Gate) awaitsJoin() bool {
	if !g.joining.Load() {
		return false
	}
	view, _ := g.View(g.cfg.Tree)
	return view.Manifest != nil && view.Manifest.Len() > 0
}

// clearJoin waits until the joiner's own files are known, and saves the clashing ones as conflicts.
func (g *Gate) clearJoin(ctx context.Context, tree holder) {
	defer g.hooks.wake.Send()
	defer g.joining.Store(false)
	for failures := 0; ; {
		s, err := tree.LoopStatus(ctx)
		joined := err == nil && s.Scanned && !s.Joiner
		if joined && len(s.Noted[loop.GuardJoiner]) == 0 {
			return
		}
		if joined && g.awaitsJoin() {
			err := g.saveClashing(ctx, tree, heldIn(s))
			if err == nil || ctx.Err() != nil {
				return
			}
			if failures++; failures == joinAttempts {
				g.cfg.Logger.Warn("cannot check the files that were here before the join", "tree", g.cfg.Tree, "err", err)
				return
			}
		}
		if wait.For(ctx, joinInterval<<failures) != nil {
			return
		}
	}
}

func (g *Gate) saveClashing(ctx context.Context, tree holder, held heldPaths) error {
	view, _ := g.View(g.cfg.Tree)
	held = held.after(view.Manifest, view.Manifest)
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
	_, err := tree.Rule(ctx, loop.Restore, paths...)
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
