package fallback

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// incomingBlobs are the blobs that are arriving now. A node does not request what
// another stream already brings.
type incomingBlobs struct {
	mu sync.Mutex
	m  map[manifest.Digest]*incomingBlob
}

// incomingBlob is a blob that is arriving.
type incomingBlob struct {
	done      chan struct{} // closed when the blob is here, or will not come through this stream
	activity  *activity     // of the stream that brings it
	requested bool          // this node has requested it, so it comes even if no push brings it
}

// activity is the time of a stream's last progress. It uses the monotonic clock,
// because the wall clock may be changed.
type activity struct{ at atomic.Pointer[time.Time] }

func (p *activity) touch() {
	now := time.Now()
	p.at.Store(&now)
}

// idleFor may only be called after touch.
func (p *activity) idleFor() time.Duration { return time.Since(*p.at.Load()) }

// begin notes that a stream brings d. It returns nil if another stream does already.
func (a *incomingBlobs) begin(d manifest.Digest, p *activity, asked bool) *incomingBlob {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.m[d] != nil {
		return nil
	}
	if a.m == nil {
		a.m = map[manifest.Digest]*incomingBlob{}
	}
	v := &incomingBlob{done: make(chan struct{}), activity: p, requested: asked}
	a.m[d] = v
	return v
}

// end ends the wait for d. v is the result of begin.
func (a *incomingBlobs) end(d manifest.Digest, v *incomingBlob) {
	if v == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.m[d] == v {
		delete(a.m, d)
		close(v.done)
	}
}

func (a *incomingBlobs) find(d manifest.Digest) *incomingBlob {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.m[d]
}

// wait returns when the blob is here or will not come, when its stream has made no
// progress for the given time, or when ctx ends.
func (v *incomingBlob) wait(ctx context.Context, quiet time.Duration) {
	t := time.NewTimer(quiet - v.activity.idleFor()) // the time before this call counts, too
	defer t.Stop()
	for {
		select {
		case <-v.done:
			return
		case <-ctx.Done():
			return
		case <-t.C:
			left := quiet - v.activity.idleFor()
			if left <= 0 {
				return
			}
			t.Reset(left)
		}
	}
}
