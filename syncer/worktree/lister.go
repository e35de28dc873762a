package worktree

import (
	"context"
	"errors"
	"io/fs"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/vfs"
)

// lister goes through a tree and its ancestors side by side, for a survey. It is for one goroutine.
type lister struct {
	ctx    context.Context
	root   vfs.FS
	ignore *manifest.Ignore
	// visit gets each path that is found or has an ancestor, in path order. The other one is then zero.
	visit func(manifest.Path, vfs.Stat, loop.Ancestor) error

	pull   func() (manifest.Path, loop.Ancestor)
	next   manifest.Path           // of the first ancestor that was not visited, "": none is left
	was    loop.Ancestor           // at next
	closed map[manifest.Path]error // directories that cannot be listed; each is noted before its visit
}

// run visits all paths.
func (l *lister) run(ancestors *loop.AncestorMap) error {
	l.pull, l.closed = ancestors.Pull(), map[manifest.Path]error{}
	l.next, l.was = l.pull()
	entries, err := l.list("")
	if err == nil {
		err = l.walk("", entries)
	}
	for err == nil && l.next != "" {
		err = l.visitNext(vfs.Stat{})
	}
	return err
}

// list returns the entries of a directory, and none if it is gone or closed.
func (l *lister) list(dir manifest.Path) ([]vfs.Entry, error) {
	if err := l.ctx.Err(); err != nil {
		return nil, err
	}
	entries, err := l.root.ReadDir(dir)
	switch {
	case err == nil:
		return entries, nil
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, vfs.ErrNotDir):
	case dir == "":
		return nil, err
	default:
		l.closed[dir] = err
	}
	return nil, nil
}

// walk visits the entries of a directory and everything below them.
func (l *lister) walk(dir manifest.Path, entries []vfs.Entry) error {
	ignored := l.ignore.In(dir)
	for _, e := range entries {
		p, err := manifest.ParsePath(string(dir.Join(e.Name)))
		if err != nil || ignored(p, e.Stat.Kind == manifest.Dir) {
			continue
		}
		var below []vfs.Entry
		if e.Stat.Kind == manifest.Dir {
			below, err = l.list(p)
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
func (l *lister) found(p manifest.Path, st vfs.Stat) error {
	for l.next != p && l.next != "" && manifest.Compare(l.next, p) < 0 {
		if err := l.visitNext(vfs.Stat{}); err != nil {
			return err
		}
	}
	if l.next == p {
		return l.visitNext(st)
	}
	return l.visit(p, st, loop.Ancestor{})
}

func (l *lister) visitNext(st vfs.Stat) error {
	err := l.visit(l.next, st, l.was)
	l.next, l.was = l.pull()
	return err
}

// unlisted returns why nothing is known about p: the error of a directory above it that
// cannot be listed.
func (l *lister) unlisted(p manifest.Path) error {
	for dir := p.Dir(); dir != "" && len(l.closed) > 0; dir = dir.Dir() {
		if err := l.closed[dir]; err != nil {
			return err
		}
	}
	return nil
}
