package fallback

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/obsolete"
)

// nodeResult is the result of one node in a Spread.
type nodeResult struct {
	node  cluster.NodeID
	store string
	err   error
}

// Spread makes blobs of the own store durable, here and on the nodes in to, and returns
// the receipts. Large content goes through the share if one can be used. A node that
// has the base of a blob is sent only the difference.
//
// Spread returns as soon as enough reports true for the receipts so far, while the
// other transfers continue in the background. The own receipt comes when the own store
// has flushed. With a nil enough, Spread waits for all nodes. enough is called on the
// caller's goroutine.
// Nodes behind slow links take turns, in the order of to.
//
// If ctx ends first, the remaining transfers are given up. In that case, and if all
// nodes have answered and it is still not enough, the error is a *ShortError and the
// receipts so far are returned with it. Without blobs there are no receipts and no
// error.
func (p *Push) Spread(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases, to []cluster.NodeID, enough func([]manifest.Receipt) bool) ([]manifest.Receipt, error) {
	refs, err := p.checkStored(blobs)
	if err != nil || len(refs) == 0 {
		return nil, err
	}
	nodes := otherNodes(to, p.self)
	bases = p.localBases(refs, bases)
	if p.share != nil && len(bases) > 0 && len(p.share.Readers(nodes)) >= minShareReaders {
		for _, ref := range refs {
			m := p.deltas.get(ctx, ref, bases[ref.Digest])
			if m == nil { // no delta is small enough, so the blob can go through the share
				delete(bases, ref.Digest)
			}
			p.deltas.release(m)
		}
	}
	plan := planLanes(refs, bases)
	// answers has room for all nodes, so no goroutine waits to deliver its result.
	s := &spreadCall{push: p, refs: refs, plan: plan, upload: p.newShareUpload(plan, nodes), answers: make(chan nodeResult, len(nodes)+1)}
	s.ctx, s.cancel = context.WithCancel(p.ctx)
	all := append(slices.Clone(nodes), p.self)
	if !p.tasks.Go(func() { s.run(nodes) }) {
		for _, node := range all {
			s.answers <- nodeResult{node: node, err: ErrClosed}
		}
	}
	defer s.returned.Store(true)
	return s.gather(ctx, all, enough)
}

// spreadCall is one call of Spread. It has a goroutine for each node, one that writes
// parcels, and one that makes deltas. They may run on after Spread has returned.
type spreadCall struct {
	push    *Push
	refs    []manifest.BlobRef
	plan    []laneBatches
	upload  *shareUpload // nil if nothing goes through the share
	answers chan nodeResult
	ctx     context.Context // of the transfers
	cancel  context.CancelFunc

	returned atomic.Bool // Spread needs no more receipts
}

// run flushes the own store, uploads to the share and sends to the nodes, all at the same time. Then it cleans up.
func (s *spreadCall) run(nodes []cluster.NodeID) {
	p := s.push
	defer s.watchObsolete()()
	var running sync.WaitGroup
	if s.upload != nil {
		defer s.upload.release()
		running.Go(func() { s.upload.run(s.ctx, p.open) })
	}
	if batches := largeDeltaBatches(s.plan); len(batches) > 0 && len(nodes) > 0 {
		p.deltas.retainers.Add(1) // keeps the deltas that are made for this call
		defer p.deltas.retainers.Add(-1)
		running.Go(func() { p.makeLargeDeltas(s.ctx, batches) })
	}
	transfers := lists.Map(nodes, func(node cluster.NodeID) peerTransfer { return peerTransfer{node, make(chan struct{})} })
	for i, node := range nodes {
		running.Go(func() {
			defer close(transfers[i].ended)
			store, err := s.sendAfterEarlier(node, transfers[:i])
			if err != nil && s.upload != nil {
				s.upload.unread.Store(true)
			}
			s.answers <- nodeResult{node, store, err}
		})
	}
	s.answers <- nodeResult{p.self, p.store.ID(), p.store.Flush()}
	running.Wait()
	s.cancel()
}

// gather collects one answer from each node until there are enough.
func (s *spreadCall) gather(ctx context.Context, nodes []cluster.NodeID, enough func([]manifest.Receipt) bool) ([]manifest.Receipt, error) {
	var receipts []manifest.Receipt
	failed := map[cluster.NodeID]error{}
	for range nodes {
		select {
		case a := <-s.answers:
			if a.err != nil {
				failed[a.node] = a.err
				continue
			}
			receipts = append(receipts, manifest.Receipt{Node: string(a.node), Store: a.store})
			if enough != nil && enough(receipts) {
				return receipts, nil
			}
		case <-ctx.Done():
			s.cancel()
			if obsolete.Is(context.Cause(ctx)) {
				s.abandon()
			}
			for _, n := range nodes {
				if failed[n] == nil && !slices.ContainsFunc(receipts, func(r manifest.Receipt) bool { return r.Node == string(n) }) {
					failed[n] = context.Cause(ctx)
				}
			}
			return receipts, &ShortError{Have: receipts, Failed: failed, Err: ctx.Err()}
		}
	}
	s.cancel() // ends an upload that no node waits for any more
	if enough == nil && len(failed) == 0 {
		return receipts, nil
	}
	return receipts, &ShortError{Have: receipts, Failed: failed}
}

// checkStored checks that the store has all blobs, and drops duplicates.
func (p *Push) checkStored(blobs []manifest.BlobRef) ([]manifest.BlobRef, error) {
	seen := make(map[manifest.Digest]bool, len(blobs))
	refs := make([]manifest.BlobRef, 0, len(blobs))
	for _, ref := range blobs {
		if size, ok := p.store.Size(ref.Digest); !ok || size != ref.Size {
			return nil, &NotHeldError{Ref: ref}
		}
		if !seen[ref.Digest] {
			seen[ref.Digest] = true
			refs = append(refs, ref)
		}
	}
	return refs, nil
}

// otherNodes returns nodes without self and without duplicates.
func otherNodes(nodes []cluster.NodeID, self cluster.NodeID) []cluster.NodeID {
	var others []cluster.NodeID
	for _, n := range nodes {
		if n != self && !slices.Contains(others, n) {
			others = append(others, n)
		}
	}
	return others
}

// laneBatches are the batches that go through one lane.
type laneBatches struct {
	class   laneClass
	batches []*plannedBatch
}

// localBases returns the bases that this store has, too.
func (p *Push) localBases(refs []manifest.BlobRef, bases manifest.Bases) manifest.Bases {
	ours := manifest.Bases{}
	for _, ref := range refs {
		if base, ok := bases[ref.Digest]; ok && p.deltas.possible(ref, base) {
			ours[ref.Digest] = base
		}
	}
	return ours
}

// planLanes decides which blobs travel together. Blobs that may be sent as deltas are
// kept apart from the others, which can go through the share.
func planLanes(refs []manifest.BlobRef, bases manifest.Bases) []laneBatches {
	var total int64
	var blobs [2][2][]manifest.BlobRef // first index: small, large; second index: without base, with base
	for _, r := range refs {
		total += r.Size
		l, k := 0, 0
		if r.Size > smallBlob {
			l = 1
		}
		if _, ok := bases[r.Digest]; ok {
			k = 1
		}
		blobs[l][k] = append(blobs[l][k], r)
	}
	if total <= eagerBytes && len(refs) <= maxBatchBlobs {
		return []laneBatches{{class: eager, batches: []*plannedBatch{{refs: refs, bases: bases}}}}
	}
	var plan []laneBatches
	for l, class := range []laneClass{small, large} {
		p := laneBatches{class: class, batches: splitBatches(blobs[l][0])}
		for _, b := range splitBatches(blobs[l][1]) {
			b.bases = bases
			if class == large {
				b.ready = make(chan struct{})
			}
			p.batches = append(p.batches, b)
		}
		if len(p.batches) > 0 {
			plan = append(plan, p)
		}
	}
	return plan
}

// largeDeltaBatches returns the batches that wait until their deltas are made.
func largeDeltaBatches(plan []laneBatches) (batches []*plannedBatch) {
	for _, part := range plan {
		for _, b := range part.batches {
			if part.class == large && len(b.bases) > 0 {
				batches = append(batches, b)
			}
		}
	}
	return batches
}

// makeLargeDeltas makes them before their batches are offered, once for all peers, so
// that no stream has to wait for one.
func (p *Push) makeLargeDeltas(ctx context.Context, batches []*plannedBatch) {
	for _, b := range batches {
		for _, ref := range b.refs {
			p.deltas.release(p.deltas.get(ctx, ref, b.bases[ref.Digest]))
		}
		close(b.ready)
	}
}

// splitBatches splits a list into batches within the limits. A blob above the limit is
// a batch of its own.
func splitBatches(refs []manifest.BlobRef) (batches []*plannedBatch) {
	for len(refs) > 0 {
		n, size := 0, int64(0)
		for n < len(refs) && n < maxBatchBlobs && (n == 0 || size+refs[n].Size <= maxBatchBytes) {
			size += refs[n].Size
			n++
		}
		batches = append(batches, &plannedBatch{refs: refs[:n:n]})
		refs = refs[n:]
	}
	return batches
}

// sendTo sends all batches to one peer and returns the id of its store.
func (p *Push) sendTo(ctx context.Context, peer cluster.NodeID, plan []laneBatches, upload *shareUpload) (store string, err error) {
	if err := p.beginTransfer(peer); err != nil {
		return "", err
	}
	defer p.endTransfer(peer)
	if p.isSlow(peer) {
		plan = withinWindow(plan)
	}
	lanes, ctx := errgroup.WithContext(ctx) // the first failure ends the other lanes
	stores := make([]string, len(plan))
	for i, part := range plan {
		lanes.Go(func() (err error) {
			stores[i], err = p.sendBatches(ctx, laneKey{peer, part.class}, part.batches, upload != nil && upload.readers[peer])
			return err
		})
	}
	if err = lanes.Wait(); err == nil && len(slices.Compact(stores)) > 1 {
		err = errReplaced
	}
	if err != nil {
		p.stats.failed.Add(1)
	}
	return stores[0], err
}

// sendBatches sends batches through one lane, which accepts as many at a time as it may
// have open. A batch is offered when its parcel is written (if the peer can read
// parcels) or its deltas are made.
func (p *Push) sendBatches(ctx context.Context, key laneKey, batches []*plannedBatch, shared bool) (store string, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l := p.lane(key)
	results := make(chan batchResult, len(batches))
	queue := batches
	ready := false      // whether the first batch in the queue need not wait for its parcel or its deltas any more
	for range batches { // each batch has one answer
		var o batchResult
		for waiting := true; waiting; {
			var in chan *batch // stays nil, and is never chosen, when all batches are sent
			var next *batch
			var set chan struct{}
			if len(queue) > 0 {
				in, next = l.in, &batch{refs: queue[0].refs, bases: queue[0].bases, ctx: ctx, result: results}
				if waits := queue[0].ready != nil && (shared || len(next.bases) > 0); waits && !ready {
					in, set = nil, queue[0].ready
				} else if waits {
					next.parcel = queue[0].parcel
				}
			}
			select {
			case <-set:
				ready = true
			case in <- next:
				queue, ready = queue[1:], false
			case o = <-results:
				waiting = false
			case <-ctx.Done():
				return "", ctx.Err()
			}
		}
		if o.err == nil && store != "" && store != o.store {
			o.err = errReplaced
		}
		if o.err != nil {
			return "", o.err
		}
		store = o.store
	}
	return store, nil
}

// beginTransfer counts a transfer to a peer, unless too many are running.
func (p *Push) beginTransfer(peer cluster.NodeID) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.transfers[peer]; n >= maxTransfers {
		return &BehindError{Peer: peer, Transfers: n}
	}
	p.transfers[peer]++
	return nil
}

func (p *Push) endTransfer(peer cluster.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.transfers[peer]--; p.transfers[peer] == 0 {
		delete(p.transfers, peer)
	}
}
