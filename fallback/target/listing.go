package target

import (
	"context"
	"runtime"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// listing holds the entries of a directory, or the error of reading it.
type listing[E any] struct {
	entries []E
	err     error
}

// listTree lists a whole tree, several directories at a time. list returns the entries and the
// subdirectories of one directory and adds them to a footprint. It is called by several goroutines at once.
func listTree[E any](
	ctx context.Context, total *footprint, list func(manifest.Path, *footprint) (entries []E, below []manifest.Path, err error),
) map[manifest.Path]listing[E] {
	var mu sync.Mutex
	all := map[manifest.Path]listing[E]{}
	var others errgroup.Group
	others.SetLimit(max(1, runtime.GOMAXPROCS(0)-1))
	var look func(manifest.Path)
	look = func(dir manifest.Path) {
		if ctx.Err() != nil {
			return
		}
		var foot footprint
		entries, below, err := list(dir, &foot)
		foot.noteError(err)
		mu.Lock()
		total.merge(foot)
		all[dir] = listing[E]{entries, err}
		mu.Unlock()
		for _, d := range below {
			if !others.TryGo(func() error { look(d); return nil }) {
				look(d)
			}
		}
	}
	look("")
	_ = others.Wait() // they return no errors
	return all
}

// listedRoot is the root of a tree that was listed a moment ago. Its first ReadDir of each
// directory returns that listing. It is for one goroutine until everything was read.
type listedRoot struct {
	vfs.FS
	mu   sync.Mutex
	dirs map[manifest.Path]listing[vfs.Entry]
	foot footprint
}

// listRoot lists an open root. Only paths that are not ignored count for its footprint.
func listRoot(ctx context.Context, root vfs.FS, ignore *manifest.Ignore, mask uint32) *listedRoot {
	r := &listedRoot{FS: root}
	r.dirs = listTree(ctx, &r.foot, func(dir manifest.Path, foot *footprint) ([]vfs.Entry, []manifest.Path, error) {
		var below []manifest.Path
		entries, err := root.ReadDir(dir)
		ignored := ignore.In(dir)
		for _, e := range entries {
			p := dir.Join(e.Name)
			if p.Unfit() != "" || ignored(p, e.Stat.Kind == manifest.Dir) {
				continue
			}
			foot.add(p, e.Stat.Kind, e.Stat.Mode&mask, stampOf(e.Stat))
			if e.Stat.Kind == manifest.Dir {
				below = append(below, p)
			}
		}
		return entries, below, err
	})
	return r
}

// ReadDir implements vfs.Looker.
func (r *listedRoot) ReadDir(dir manifest.Path) ([]vfs.Entry, error) {
	r.mu.Lock()
	l, ok := r.dirs[dir]
	delete(r.dirs, dir)
	r.mu.Unlock()
	if ok {
		return l.entries, l.err
	}
	return r.FS.ReadDir(dir)
}
