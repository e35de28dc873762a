package fallback

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// slowLinkInterval is how often a transfer looks whether its link has turned out to be slow.
const slowLinkInterval = 500 * time.Millisecond

// UseLinks lets timeouts and the choice of peers follow the measured links. Call it before Register.
func (p *Push) UseLinks(links *linkstate.Links) { p.links = links }

func (p *Push) isSlow(peer cluster.NodeID) bool { return p.links.To(peer).LowRate() > 0 }

// withinWindow moves an eager batch to a lane with a window, if its one message would block a slow link for seconds.
func withinWindow(plan []laneBatches) []laneBatches {
	first := plan[0]
	size := lists.Sum(first.batches[0].refs, func(ref manifest.BlobRef) int64 { return ref.Size })
	if first.class != eager || size <= minWindow {
		return plan
	}
	return []laneBatches{{class: small, batches: first.batches}}
}

// peerTransfer is the part of a Spread that goes to one node.
type peerTransfer struct {
	node  cluster.NodeID
	ended chan struct{}
}

var errLeftToFetch = errors.New("its link is slow, so it fetches the content after the commit")

// sendAfterEarlier is sendTo, but waits while an earlier transfer of this call also uses a slow link. The slow part is then
// probably this node's own line, which would carry each byte once for each peer.
func (s *spreadCall) sendAfterEarlier(node cluster.NodeID, earlier []peerTransfer) (store string, err error) {
	p := s.push
	lineBusy := func() bool {
		return slices.ContainsFunc(earlier, func(t peerTransfer) bool { return !await.IsClosed(t.ended) && p.isSlow(t.node) })
	}
	mustWait := func() bool { return p.isSlow(node) && lineBusy() }

	for {
		ctx, interrupt := context.WithCancel(s.ctx)
		stop := periodic.InBackground(ctx, func(ctx context.Context) {
			_ = await.Poll(ctx, slowLinkInterval, mustWait) // or the transfer has ended
			interrupt()
		})
		store, err = p.sendTo(ctx, node, s.plan, s.upload)
		interrupted := ctx.Err() != nil
		stop()
		if err == nil || !interrupted {
			return store, err
		}

		if err := await.Poll(s.ctx, slowLinkInterval, func() bool { return !lineBusy() }); err != nil {
			return "", err
		}
		// The receipt of the earlier node may be enough.
		if err := await.For(s.ctx, slowLinkInterval); err != nil {
			return "", err
		}
		if s.returned.Load() {
			return "", errLeftToFetch
		}
	}
}

var errSlowPeer = errors.New("its link is slow, so other nodes are asked first")

// hasFasterPeer reports whether a peer is slow, and another one that may be faster has not been asked in vain.
func (f *fetch) hasFasterPeer(peer cluster.NodeID) bool {
	if !f.push.isSlow(peer) {
		return false
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	mayBeFaster := func(other cluster.NodeID) bool { return !f.push.isSlow(other) && !slices.Contains(f.failed, other) }
	return !slices.Contains(f.retried, peer) && slices.ContainsFunc(f.peers, mayBeFaster)
}
