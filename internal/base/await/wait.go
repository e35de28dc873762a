package await

import (
	"context"
	"sync"
	"time"
)

// For waits for d, or until ctx ends. The error is that of ctx.
func For(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Signal wakes one goroutine that receives from it. A signal that is sent while
// the receiver is busy is kept until it receives again, and further ones until
// then are the same signal.
type Signal chan struct{}

// NewSignal returns a signal that has not been sent yet.
func NewSignal() Signal { return make(Signal, 1) }

// Send wakes the receiver. It never blocks.
func (s Signal) Send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Broadcast wakes all goroutines that wait at this moment. The zero value is
// ready for use.
type Broadcast struct {
	mu   sync.Mutex
	next chan struct{} // nil while no goroutine waits
}

// Next returns a channel that is closed by the next Send. To miss no change, call
// it before you look whether there is one to wait for.
func (b *Broadcast) Next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

// Send wakes all waiting goroutines.
func (b *Broadcast) Send() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}
