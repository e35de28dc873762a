package tree

import (
	"context"
	"fmt"
	"sync"

	"github.com/gatesync/gatesync/syncer/operation"
)

// admissions carries out the decisions of an operation.Queue. It is safe for concurrent use, so a request
// gets its answer while the supervisor's goroutine waits for a hook or a mount.
type admissions struct {
	tree interface {
		state() operation.Kind
		interrupt()
	}
	open sync.WaitGroup // the tickets that have not ended

	mu      sync.Mutex
	queue   operation.Queue
	byID    map[operation.ID]*ticket
	stopped bool
}

// ticket is one request.
type ticket struct {
	kind    operation.Kind
	ctx     context.Context
	cancel  context.CancelCauseFunc
	decided chan error // gets nil when it may run, or the refusal
	end     func()     // must be called in any case
}

// request asks for a ticket, and does not wait.
func (t *admissions) request(ctx context.Context, k operation.Kind) *ticket {
	r := &ticket{kind: k, decided: make(chan error, 1), end: func() {}}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		r.decided <- &operation.RefusedError{By: operation.Closed}
		return r
	}
	id := t.queue.Add(k)
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	r.end = sync.OnceFunc(func() {
		defer t.open.Done()
		r.cancel(nil)
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.byID, id)
		t.queue.End(id)
		t.decide()
	})
	t.byID[id] = r
	t.open.Add(1)
	t.decide()
	return r
}

// decide tells the tickets what is due. The caller holds mu.
func (t *admissions) decide() {
	for _, d := range t.queue.Next(t.state()) {
		switch r := t.byID[d.ID]; d.Treatment {
		case operation.Runs:
			r.decided <- nil
		case operation.Refused:
			r.decided <- &operation.RefusedError{By: d.By}
		default:
			r.cancel(&operation.CanceledError{By: d.By})
			if d.By.Urgent() && d.Kind != operation.Copy { // it may wait in the failed mount
				t.tree.interrupt()
			}
		}
	}
}

// state returns the state of the tree. The caller holds mu.
func (t *admissions) state() operation.Kind {
	if t.stopped {
		return operation.Closed
	}
	return t.tree.state()
}

// Admit implements operation.Admitter.
func (t *admissions) Admit(ctx context.Context, k operation.Kind) (_ context.Context, end func(), err error) {
	r := t.request(ctx, k)
	select {
	case err = <-r.decided:
	case <-ctx.Done():
		err = ctx.Err()
		if t.current() < operation.Requests {
			err = fmt.Errorf("%s: %w", t.current().Describe(), err)
		}
	}
	if err != nil {
		r.end()
		return nil, nil, err
	}
	return r.ctx, r.end, nil
}

// refusal returns the error with which a request would be refused now, or nil.
func (t *admissions) refusal(k operation.Kind) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if by, refused := t.queue.Refuses(t.state(), k); refused {
		return &operation.RefusedError{By: by}
	}
	return nil
}

// current returns the operation that runs, or else the state of the tree.
func (t *admissions) current() operation.Kind {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.queue.Current(t.state())
}

// stop cancels all tickets, refuses later ones, and waits for their end.
func (t *admissions) stop() {
	t.mu.Lock()
	t.stopped = true
	t.decide()
	for _, r := range t.byID {
		r.cancel(&operation.CanceledError{By: operation.Closed})
	}
	t.mu.Unlock()
	t.open.Wait()
}
