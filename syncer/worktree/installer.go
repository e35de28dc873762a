package worktree

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/product"
)

// An installer may reach the tree before the file by which a new product is recognized. This file guesses that, and only delays.

const (
	// lookInterval is the time between two looks at a directory that a program may be removing or unpacking.
	lookInterval = 200 * time.Millisecond
	// installerTimeout bounds the delay.
	installerTimeout = 30 * time.Second
	// archivedAge is how old a file must be to look unpacked, and the pause between two delays for such files.
	archivedAge = 3 * time.Second
)

// AwaitInstaller delays deletions while the tree of a product shrinks, and files with old times while the product is written.
func (k *rootKeeper) AwaitInstaller(ctx context.Context, changes []manifest.Change) {
	w := &k.install
	if k.savedPlace().Product.Parent == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, installerTimeout)
	defer cancel()
	for going := slices.ContainsFunc(changes, func(c manifest.Change) bool { return c.New.Absent() }); going; {
		going = shrinks(ctx, w.Path)
	}
	old := w.now().Add(-archivedAge).UnixNano()
	unpacked := func(c manifest.Change) bool { return c.New.Kind == manifest.File && c.New.MTime < old }
	if w.lookedAt.Load() > old || !slices.ContainsFunc(changes, unpacked) {
		return
	}
	for last := product.Activity(w.dir.Home); await.For(ctx, lookInterval) == nil && k.checkProduct(nil) == nil; {
		before := last
		if last = product.Activity(w.dir.Home); last == before {
			break
		}
	}
	w.lookedAt.Store(w.now().UnixNano())
}

func shrinks(ctx context.Context, dir string) bool {
	before := product.Count(dir)
	return await.For(ctx, lookInterval) == nil && product.Count(dir) < before
}
