package worktree

import (
	"context"
	"errors"
	"io/fs"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/vfs"
)

// lister lists everything in a tree, for a survey. It is for one goroutine.
type lister struct {
	ctx    context.Context
	root   vfs.FS
	ignore *manifest.Ignore

	found  []foundPath             // in path order
	closed map[manifest.Path]error // directories that cannot be listed
}

type foundPath struct {
	path manifest.Path
	stat vfs.Stat
}

// list adds all paths below dir.
func (l *lister) list(dir manifest.Path) error {
	if err := l.ctx.Err(); err != nil {
		return err
	}
	names, err := l.root.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, vfs.ErrNotDir):
		return nil
	case err != nil && dir == "":
		return err
	case err != nil:
		l.closed[dir] = err
		return nil
	}
	ignored := l.ignore.In(dir)
	for _, e := range names {
		p, err := manifest.ParsePath(string(dir.Join(e.Name)))
		if err != nil || ignored(p, e.Stat.Kind == manifest.Dir) {
			continue
		}
		l.found = append(l.found, foundPath{p, e.Stat})
		if e.Stat.Kind == manifest.Dir {
			if err := l.list(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// merge calls fn for each path that was found or has an ancestor, in path order. The other
// one is then zero.
func (l *lister) merge(ancestors *loop.AncestorMap, fn func(manifest.Path, vfs.Stat, loop.Ancestor) error) (err error) {
	rest := l.found
	ancestors.All(func(p manifest.Path, was loop.Ancestor) bool {
		for len(rest) > 0 && err == nil && manifest.Compare(rest[0].path, p) < 0 {
			err = fn(rest[0].path, rest[0].stat, loop.Ancestor{})
			rest = rest[1:]
		}
		var st vfs.Stat
		if len(rest) > 0 && rest[0].path == p {
			st, rest = rest[0].stat, rest[1:]
		}
		if err == nil {
			err = fn(p, st, was)
		}
		return err == nil
	})
	for len(rest) > 0 && err == nil {
		err = fn(rest[0].path, rest[0].stat, loop.Ancestor{})
		rest = rest[1:]
	}
	return err
}

// unlisted returns why nothing is known about p: the error of a directory above it that
// cannot be listed.
func (l *lister) unlisted(p manifest.Path) error {
	if len(l.closed) == 0 {
		return nil
	}
	for dir := p.Dir(); dir != ""; dir = dir.Dir() {
		if err := l.closed[dir]; err != nil {
			return err
		}
	}
	return nil
}
