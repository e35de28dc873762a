package trees

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
)

// earlyCopiers lets the next blob find a copier while the end of the last one is still being written.
const earlyCopiers = 2

// StageEarly lets a tree copy large blobs while they arrive, until ctx ends.
func (s *Set) StageEarly(ctx context.Context, arrivals <-chan *blob.Arrival) error {
	pulse.Idle(ctx) // the transfer has a watchdog of its own
	var copiers sync.WaitGroup
	for range earlyCopiers {
		copiers.Go(func() {
			for a := range await.Values(ctx, arrivals) {
				if err := errors.Join(s.stageEarly(ctx, a), a.Close()); err != nil {
					s.logger.Debug("a large file is staged after its arrival", "blob", a.Ref.Digest.Short(), "err", err)
				}
			}
		})
	}
	copiers.Wait()
	return nil
}

// stageEarly chooses the tree that last got a large file, because a blob names no tree.
func (s *Set) stageEarly(ctx context.Context, a *blob.Arrival) error {
	all := s.All()
	if len(all) == 0 {
		return nil
	}
	likely := slices.MaxFunc(all, func(a, b *Tree) int {
		return a.Syncer.Worktree().LastLargeFile().Compare(b.Syncer.Worktree().LastLargeFile())
	})
	return likely.Syncer.Worktree().StageEarly(ctx, a)
}
