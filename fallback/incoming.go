package fallback

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// incomingBlobs are the blobs that are arriving now. A node does not request what
// another stream already brings. A blob whose digest is not known yet stands for all of its size.
type incomingBlobs struct {
	mu sync.Mutex
	m  map[manifest.BlobRef]*incomingBlob

	received sync.Map // digest to the result of Received
}

// Received returns the part of an arriving blob that is here, from 0 to 1.
func (p *Push) Received(d manifest.Digest) float64 {
	v, _ := p.incoming.received.Load(d)
	part, _ := v.(float64)
	return part
}

// incomingBlob is a blob that is arriving.
type incomingBlob struct {
	ref       manifest.BlobRef // guarded by incomingBlobs.mu
	done      chan struct{}    // closed when the blob is here, or will not come through this stream
	activity  *activity        // of the stream that brings it
	requested bool             // it is fetched or sent early, so its stream waits for no offer
}

// activity is the time of a stream's last progress. It uses the monotonic clock,
// because the wall clock may be changed.
type activity struct {
	at   atomic.Pointer[time.Time]
	link *linkstate.Link // of the stream; may be nil
}

func (p *activity) touch() { p.at.Store(new(time.Now())) }

// timeLeft returns how long the stream may still be silent. It may only be called after touch.
func (p *activity) timeLeft(timeout time.Duration) time.Duration {
	last := *p.at.Load()
	if p.link == nil {
		return timeout - time.Since(last)
	}
	return time.Until(p.link.Deadline(last, timeout))
}

// begin notes that a stream brings a blob. It returns nil if another stream does already, or may.
func (a *incomingBlobs) begin(ref manifest.BlobRef, p *activity, asked bool) *incomingBlob {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.match(ref) != nil {
		return nil
	}
	if a.m == nil {
		a.m = map[manifest.BlobRef]*incomingBlob{}
	}
	v := &incomingBlob{ref: ref, done: make(chan struct{}), activity: p, requested: asked}
	a.m[ref] = v
	return v
}

// name records the digest of a blob that began without one. No other blob of its size can have begun since.
func (a *incomingBlobs) name(v *incomingBlob, d manifest.Digest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.m, v.ref)
	v.ref.Digest = d
	a.m[v.ref] = v
}

// end ends the wait for a blob. v is the result of begin.
func (a *incomingBlobs) end(v *incomingBlob) {
	if v == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.m[v.ref] == v {
		delete(a.m, v.ref)
		close(v.done)
	}
}

func (a *incomingBlobs) find(ref manifest.BlobRef) *incomingBlob {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.match(ref)
}

// match returns an arriving blob that is or may be ref. mu is held.
func (a *incomingBlobs) match(ref manifest.BlobRef) *incomingBlob {
	if !ref.Digest.IsZero() {
		return cmp.Or(a.m[ref], a.m[manifest.BlobRef{Size: ref.Size}])
	}
	for other, v := range a.m {
		if other.Size == ref.Size {
			return v
		}
	}
	return nil
}

// wait returns when the blob is here or will not come, when its stream has made no
// progress for the given time, or when ctx ends.
func (v *incomingBlob) wait(ctx context.Context, quiet time.Duration) {
	for v.activity.timeLeft(quiet) > 0 { // the time before this call counts, too
		select {
		case <-v.done:
			return
		case <-ctx.Done():
			return
		case <-time.After(v.activity.timeLeft(quiet)):
		}
	}
}
