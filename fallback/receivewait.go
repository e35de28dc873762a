package fallback

import (
	"context"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
)

// waitResult says how reading a parcel, or waiting for a fetch, has ended.
type waitResult struct {
	id       uint64
	failed   error // of the share; the missing blobs are requested from the sender
	unstored error // of the store
	fetched  bool  // it was a fetch; the store knows which blobs came
}

// readParcels reads offered parcels from the share, one after another, on a goroutine
// of its own. Other batches can arrive meanwhile.
func (r *receiver) readParcels() {
	for b := range await.Values(r.ctx, r.parcels) {
		t := waitResult{id: b.id}
		t.failed, t.unstored = r.readParcel(b)
		if !await.Send(r.ctx, r.waitResults, t) {
			return
		}
	}
}

func (r *receiver) readParcel(b *inboundBatch) (failed, unstored error) {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	defer context.AfterFunc(r.push.ctx, cancel)()
	needed := func(d manifest.Digest) bool { return !r.push.store.Has(d) }
	return r.push.share.Read(ctx, b.refs(), needed, r.push.store.PutKnown, r.activity.touch)
}

// waitEnded continues a batch after its wait, on the goroutine of the handler. Blobs
// that are still missing are requested from the sender.
func (r *receiver) waitEnded(t waitResult) error {
	r.waiting--
	b := r.batches[t.id]
	switch {
	case b == nil:
		return &ProtocolError{What: "the end of a batch before its answer"}
	case t.fetched:
		return r.obtain(b)
	case t.failed != nil:
		return r.sendNeeds(b, t.failed.Error())
	}
	for _, ref := range b.blobs {
		if w := r.wants[ref.Digest]; t.unstored != nil && w.err == nil {
			w.err = t.unstored
		}
	}
	return r.finish(t.id)
}
