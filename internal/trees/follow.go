package trees

import (
	"context"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/loop"
)

// New rules, new settings and a move reopen a tree, which gives it a new Tree. This file lets a command continue with that.

// Current returns the newest opening of the tree, which may be closed. It never waits.
func (t *Tree) Current() *Tree {
	for await.IsClosed(t.replaced) && t.next != nil {
		t = t.next
	}
	return t
}

// Ask is Tree.Follow for a function with a result.
func Ask[T any](ctx context.Context, t *Tree, fn func(context.Context, *Tree) (T, error)) (result T, err error) {
	err = t.Follow(ctx, func(ctx context.Context, t *Tree) (err error) {
		result, err = fn(ctx, t)
		return err
	})
	return result, err
}

// Status is Syncer.Status, and continues if the tree is reopened meanwhile.
func (t *Tree) Status(ctx context.Context) (syncer.Status, error) {
	return Ask(ctx, t, func(ctx context.Context, t *Tree) (syncer.Status, error) { return t.Syncer.Status(ctx) })
}

// LoopStatus is Syncer.LoopStatus, and continues if the tree is reopened meanwhile.
func (t *Tree) LoopStatus(ctx context.Context) (loop.Status, error) {
	return Ask(ctx, t, func(ctx context.Context, t *Tree) (loop.Status, error) { return t.Syncer.LoopStatus(ctx) })
}

// Rule is Syncer.Rule, and continues if the tree is reopened meanwhile.
func (t *Tree) Rule(ctx context.Context, verb loop.Verb, paths ...manifest.Path) (int, error) {
	return Ask(ctx, t, func(ctx context.Context, t *Tree) (int, error) { return t.Syncer.Rule(ctx, verb, paths...) })
}

// Placed counts the files that all openings of the tree have written and deleted since the node's start.
func (t *Tree) Placed(ctx context.Context) (loop.FileCounts, error) {
	return Ask(ctx, t, func(ctx context.Context, t *Tree) (loop.FileCounts, error) {
		st, err := t.Syncer.LoopStatus(ctx)
		return t.withEarlier(st.Placed), err
	})
}

// withEarlier adds the counts of the earlier openings to those of this one.
func (t *Tree) withEarlier(own loop.FileCounts) loop.FileCounts {
	return loop.FileCounts{Written: t.placedEarlier.Written + own.Written, Deleted: t.placedEarlier.Deleted + own.Deleted}
}

// FirstFloor returns the newest revision that the disk may have had when this node first opened the tree.
func (t *Tree) FirstFloor() manifest.Revision {
	if t.firstFloor != nil {
		return *t.firstFloor
	}
	return t.Syncer.Floor()
}

// succeed takes over what a command needs to know about the closed opening before this one.
func (t *Tree) succeed(old *Tree) {
	if old.Syncer == nil || !old.Syncer.Closed() {
		return
	}
	t.placedEarlier = old.withEarlier(old.Syncer.FinalCounts())
	t.firstFloor = new(old.FirstFloor())
}
