package fallback

import (
	"context"
	"slices"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/obsolete"
)

// This file ends the sending of content that no path needs any more.

// UseObsolete lets the transfers that go on after a Spread end early. await blocks until that is due, and
// reports false if its context ends first. Call it before the first Spread.
func (p *Push) UseObsolete(await func(context.Context, []manifest.BlobRef) bool) {
	p.awaitObsolete = await
}

// watchObsolete abandons the call if its blobs leave the trees. The peers then fetch those that they still need.
func (s *spreadCall) watchObsolete() (stop func()) {
	if s.push.awaitObsolete == nil || obsolete.Size(s.refs) < obsolete.MinBytes {
		return func() {}
	}
	return periodic.InBackground(s.ctx, func(ctx context.Context) {
		if s.push.awaitObsolete(ctx, s.refs) && s.returned.Load() {
			s.abandon()
		}
	})
}

// abandon ends the transfers of the call, and those that have begun while its blobs were read.
func (s *spreadCall) abandon() {
	s.cancel()
	for _, value := range s.push.sendingEarly.Range {
		early, _ := value.(earlyTransfer)
		digest, _ := early.arrival.Digest() // zero until the blob is read
		if slices.ContainsFunc(s.refs, func(ref manifest.BlobRef) bool { return ref.Digest == digest }) {
			early.cancel()
		}
	}
}

// earlyTransfer sends a blob to one node while the blob is read.
type earlyTransfer struct {
	arrival *blob.Arrival
	cancel  context.CancelFunc
}
