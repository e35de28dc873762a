package syncer

import (
	"context"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// waitingInterval is how long edits may wait before they are recorded.
const waitingInterval = 500 * time.Millisecond

type edits = map[manifest.Path]manifest.Entry

// waitingRecorder records the edits that wait for their commit, so that they outlast their directory.
// Safe for concurrent use.
type waitingRecorder struct {
	s    *Syncer
	wake await.Signal // sent when the loop has handled events
	mu   sync.Mutex   // held from a question to the loop until its answer is recorded
}

// run records the edits until ctx ends. It adds none while edits are being committed, because a large
// import would be recorded twice.
func (r *waitingRecorder) run(ctx context.Context) {
	var changes uint64 // owned by the loop goroutine
	unlessMoving := func(l *loop.Loop, before edits) edits {
		was := changes
		if changes = l.Placement().Changes; changes != was && len(before) == 0 && l.Status().Unsent == 0 {
			r.wake.Send()
			return nil
		}
		return l.Waiting(before)
	}
	for woken(ctx, r.wake) {
		if await.For(ctx, waitingInterval) == nil {
			r.ask(ctx, unlessMoving)
		}
	}
}

// ask records what list returns on the loop's goroutine.
func (r *waitingRecorder) ask(ctx context.Context, list func(l *loop.Loop, before edits) edits) {
	r.record(func(before edits) edits {
		now, err := ask(ctx, r.s, func(l *loop.Loop) edits { return list(l, before) })
		if err != nil {
			return before // Run records them when it ends
		}
		return now
	})
}

func (r *waitingRecorder) record(list func(before edits) edits) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.s.tree.RecordWaiting(list); err != nil {
		r.s.logger.Debug("cannot record the edits that wait", "err", err)
	}
}
