package worktree

import (
	"context"
	"errors"
	"io/fs"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// Lister goes through a tree and its ancestors side by side. It is for one goroutine.
type Lister struct {
	Ignore *manifest.Ignore
	// List returns the entries of a directory, before the visit of that directory. An error ends the run.
	List func(dir manifest.Path) ([]vfs.Entry, error)
	// Visit gets each path that is found or has an ancestor, in path order. The other one is then zero.
	// It also gets a path that no tree can hold, but nothing below that.
	Visit func(manifest.Path, vfs.Stat, loop.Ancestor) error

	pull func() (manifest.Path, loop.Ancestor)
	next manifest.Path // of the first ancestor that was not visited, "": none is left
	was  loop.Ancestor // at next
}

// Run visits all paths below dir.
func (l *Lister) Run(dir manifest.Path, ancestors *loop.AncestorMap) error {
	l.pull = ancestors.PullUnder(dir)
	l.next, l.was = l.pull()
	entries, err := l.List(dir)
	if err == nil {
		err = l.walk(dir, entries)
	}
	for err == nil && l.next != "" {
		err = l.visitNext(vfs.Stat{})
	}
	return err
}

// walk visits the entries of a directory and everything below them.
func (l *Lister) walk(dir manifest.Path, entries []vfs.Entry) (err error) {
	ignored := l.Ignore.In(dir)
	for _, e := range entries {
		p := dir.Join(e.Name)
		if ignored(p, e.Stat.Kind == manifest.Dir) {
			continue
		}
		var below []vfs.Entry
		if e.Stat.Kind == manifest.Dir && p.Unfit() == "" {
			below, err = l.List(p)
		}
		if err == nil {
			err = l.found(p, e.Stat)
		}
		if err == nil && len(below) > 0 {
			err = l.walk(p, below)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// found visits a path of the tree, after the ancestors that come before it.
func (l *Lister) found(p manifest.Path, st vfs.Stat) error {
	for l.next != p && l.next != "" && manifest.Compare(l.next, p) < 0 {
		if err := l.visitNext(vfs.Stat{}); err != nil {
			return err
		}
	}
	if l.next == p {
		return l.visitNext(st)
	}
	return l.Visit(p, st, loop.Ancestor{})
}

func (l *Lister) visitNext(st vfs.Stat) error {
	err := l.Visit(l.next, st, l.was)
	l.next, l.was = l.pull()
	return err
}

// closedDirs has the directories that cannot be listed, with their errors.
type closedDirs map[manifest.Path]error

// list returns the entries of a directory, and none if it is gone or closed.
func (closed closedDirs) list(ctx context.Context, root vfs.FS, dir manifest.Path) ([]vfs.Entry, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	entries, err := root.ReadDir(dir)
	switch {
	case err == nil:
		return entries, nil
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, vfs.ErrNotDir):
	case dir == "":
		return nil, err
	default:
		closed[dir] = err
	}
	return nil, nil
}

// unlisted returns why nothing is known about p: the error of a directory above it that
// cannot be listed.
func (closed closedDirs) unlisted(p manifest.Path) error {
	for dir := p.Dir(); dir != "" && len(closed) > 0; dir = dir.Dir() {
		if err := closed[dir]; err != nil {
			return err
		}
	}
	return nil
}
