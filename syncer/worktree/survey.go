package worktree

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// Surveyed is one path of a target, with its entry on disk and the entry after
// the last push.
type Surveyed struct {
	loop.Observation
	Was loop.Ancestor // the zero Entry: nothing, or unknown
}

// Survey looks at every path that exists in the tree or in the ancestor, in path
// order. It does not read files that have not changed, and leaves out ignored
// paths. A directory that cannot be listed is Seen and has a Why, and every known
// path below it is Unreadable.
//
// Busy files get a second look after all others have had their first. Where leases
// do not work, all files therefore rest in the same quiet period.
func (t *Target) Survey(ctx context.Context, fn func(Surveyed) error) error {
	if t.missing {
		return nil
	}
	g, done, err := t.tree.root.BorrowVerified()
	if err != nil {
		return err
	}
	defer done()
	closed := closedDirs{}
	l := Lister{Ignore: t.tree.cfg.Ignore, List: func(dir manifest.Path) ([]vfs.Entry, error) { return closed.list(ctx, g.FS, dir) }}
	var waiting []Surveyed // the first busy path and all after it
	report := func(v Surveyed) error {
		if t.tree.cfg.Ignore.Match(v.Path, v.Entry.IsDir() || v.Was.Entry.IsDir()) {
			return nil
		}
		if err := closed[v.Path]; err != nil {
			v.Why = err.Error()
		}
		return fn(v)
	}
	l.Visit = func(p manifest.Path, st vfs.Stat, was loop.Ancestor) error {
		if err := ctx.Err(); err != nil || was.Entry.Absent() && p.Unfit() != "" {
			return err
		}
		v := Surveyed{Observation: loop.Observation{Path: p}, Was: was}
		if err := closed.unlisted(p); err != nil {
			v.Observation = unreadable(v.Observation, err)
		} else if st.Kind == manifest.File && t.tree.Unchanged(st, was) {
			v.Result, v.Entry, v.Stamp = loop.Seen, was.Entry, stampOf(st)
			if len(waiting) == 0 {
				return fn(v) // the lister has asked whether such a file is ignored
			}
		} else {
			v.Observation, _ = t.tree.Look(ctx, g.FS, loop.LookAt{Path: p, Was: was}, true, Digester{})
		}
		if v.Result == loop.Busy || len(waiting) > 0 {
			waiting = append(waiting, v)
			return nil
		}
		return report(v)
	}
	if err := l.Run("", t.ancestors); err != nil {
		return err
	}
	listed := time.Now()
	for _, v := range waiting {
		if v.Result == loop.Busy {
			if v.Observation, err = t.restedLook(ctx, g.FS, loop.LookAt{Path: v.Path, Was: v.Was}, listed); err != nil {
				return err
			}
		}
		if err := report(v); err != nil {
			return err
		}
	}
	return t.tree.root.Verify(g)
}

// restedLook looks at a path until no program writes there, or until the time to wait is over.
// That time counts from since, and always lets a file rest that has not changed after it.
func (t *Target) restedLook(ctx context.Context, root vfs.FS, at loop.LookAt, since time.Time) (loop.Observation, error) {
	for {
		waited := time.Since(since)
		obs, _ := t.tree.Look(ctx, root, at, true, Digester{})
		if obs.Result != loop.Busy || waited > t.busyTimeout && (obs.Rest == 0 || waited > loop.QuietPeriod) {
			return obs, nil
		}
		if err := await.For(ctx, minQuarantineDelay); err != nil {
			return obs, err
		}
	}
}
