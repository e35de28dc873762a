package syncer

import (
	"context"
	"sync"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
)

// workQueue has work that goroutines take in order. The zero value is empty. Safe for concurrent use.
type workQueue[T any] struct {
	mu    sync.Mutex
	items []T
}

func (q *workQueue[T]) add(items ...T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.items = append(q.items, items...)
}

// take removes and returns up to n items.
func (q *workQueue[T]) take(n int) []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	first := q.items[:min(n, len(q.items))]
	if q.items = q.items[len(first):]; len(q.items) == 0 {
		q.items = nil
	}
	return first
}

// serve runs until ctx ends. After each signal, it calls work until that reports that nothing is left.
func serve(ctx context.Context, ready await.Signal, work func() (more bool)) {
	for pulse.Idle(ctx); woken(ctx, ready); pulse.Idle(ctx) {
		for more := true; more && ctx.Err() == nil; {
			more = work()
		}
	}
}

// woken waits for a signal. It returns false when ctx ends.
func woken(ctx context.Context, signal await.Signal) bool {
	_, err := receive(ctx, nil, signal)
	return err == nil
}
