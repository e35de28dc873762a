package api

import (
	"context"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/trees"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file keeps a resync right if a tree is reopened under it.

// current returns the newest openings of some trees.
func current(list []*trees.Tree) []*trees.Tree { return lists.Map(list, (*trees.Tree).Current) }

// settleWithNewestRules is settle and a barrier. A service that has just started may have learned new rules only now.
// Other paths count under those, so the trees that they reopen settle again.
func (r Resync) settleWithNewestRules(ctx context.Context, set *trees.Set, files *pb.ResyncedFiles) error {
	for {
		openings := current(r.Trees)
		if err := r.settle(ctx, set, files); err != nil {
			return err
		}
		if err := r.Log.Barrier(ctx); err != nil {
			return err
		}

		if r.applyRules != nil {
			if _, err := r.applyRules(ctx); err != nil {
				return err
			}
		}
		if slices.Equal(openings, current(r.Trees)) {
			return nil
		}
	}
}

// giveUpEdits makes some trees and their later openings replace all that differs, until end is called.
func giveUpEdits(ctx context.Context, list []*trees.Tree) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var following sync.WaitGroup
	for _, t := range current(list) {
		endFirst := t.Syncer.GiveUpEdits() // before the caller goes on
		following.Go(func() {
			defer endFirst()
			_ = t.Follow(ctx, func(ctx context.Context, opening *trees.Tree) error { // it ends with ctx or the tree
				if opening != t {
					defer opening.Syncer.GiveUpEdits()()
				}
				<-ctx.Done()
				return ctx.Err()
			})
		})
	}

	return func() {
		cancel()
		following.Wait()
	}
}
