package fallback

import (
	"context"
	"io"
	"sync/atomic"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// shareUpload writes the batches of one Spread to the share, before they are offered.
type shareUpload struct {
	share   Share
	readers map[cluster.NodeID]bool // nodes that are offered parcels
	batches []*plannedBatch

	parcels []string    // to be released; only run writes it
	unread  atomic.Bool // some node has not read everything
}

// newShareUpload decides which batches go through the share. It returns nil if none do.
func (p *Push) newShareUpload(plan []laneBatches, nodes []cluster.NodeID) *shareUpload {
	if p.share == nil || plan[0].class == eager {
		return nil
	}
	l := &shareUpload{share: p.share, readers: lists.Set(p.share.Readers(nodes))}
	if len(l.readers) < minShareReaders {
		return nil
	}
	for _, part := range plan {
		for _, b := range part.batches {
			if len(b.bases) == 0 { // a delta is smaller than the parcel that every node would read
				b.ready = make(chan struct{})
				l.batches = append(l.batches, b)
			}
		}
	}
	if len(l.batches) == 0 {
		return nil
	}
	return l
}

// plannedBatch is one batch of a Spread, for all peers.
type plannedBatch struct {
	refs   []manifest.BlobRef
	bases  manifest.Bases // for the blobs that may be sent as deltas; empty if the batch goes through the share
	ready  chan struct{}  // closed when parcel is set or the deltas are made; nil if there is nothing to wait for
	parcel string         // "" if it could not be written
}

// run writes the parcels in order. After the first failure the remaining batches are
// pushed.
func (l *shareUpload) run(ctx context.Context, open func(manifest.Digest) (io.ReadCloser, error)) {
	failed := false
	for _, b := range l.batches {
		if !failed {
			name, err := l.share.Put(ctx, b.refs, open)
			if failed = err != nil; !failed {
				l.parcels = append(l.parcels, name)
				b.parcel = name
			}
		}
		close(b.ready)
	}
}

// release gives the parcels up. By now all offers are answered and run has returned.
func (l *shareUpload) release() {
	for _, name := range l.parcels {
		l.share.Release(name, !l.unread.Load())
	}
}
