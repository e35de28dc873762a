package fallback

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// laneClass is the kind of batch that a lane sends. Each class has its own stream, so no batch waits
// behind a larger one.
type laneClass uint8

const (
	eager laneClass = iota // whole batches in one message
	small                  // batches of small blobs
	large                  // large blobs
)

type laneKey struct {
	peer  cluster.NodeID
	class laneClass
}

// lane sends batches to one peer. Its goroutine runs until the Push is closed. Its
// stream is opened when there is something to send, and closed after a failure or a
// long time without use.
type lane struct {
	push *Push
	key  laneKey
	in   chan *batch // unbuffered; the lane answers every batch that it accepts
}

// batch is one offer and its answer.
type batch struct {
	refs   []manifest.BlobRef
	bases  manifest.Bases     // for the blobs that can be sent as deltas
	parcel string             // name on the share; "": not on the share
	ctx    context.Context    // when it ends, the rest is not sent
	result chan<- batchResult // has room for the one answer

	// These fields belong to the session and are guarded by its lock.
	id          uint64
	unsent      []blobInfo // needed by the peer, and still to be sent
	needsKnown  bool       // the peer has said what it needs
	neededAgain bool       // … for the second time, because a delta was of no use
	mayBeWasted bool       // some blob was not sent whole, so the peer may ask for it again
	answered    bool
	allSent     bool // no more messages of this batch will be sent
}

// batchResult is a peer's answer to a batch: the id of its store, or an error.
type batchResult struct {
	store string
	err   error
}

// answer reports the outcome to the waiting transfer, once.
func (b *batch) answer(o batchResult) {
	if !b.answered {
		b.answered = true
		b.result <- o
	}
}

// lane returns the lane to a peer, and starts it if necessary.
func (p *Push) lane(key laneKey) *lane {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.lanes[key]
	if l == nil {
		l = &lane{push: p, key: key, in: make(chan *batch)}
		p.lanes[key] = l
		p.tasks.Go(l.run)
	}
	return l
}

func (l *lane) run() {
	for b := range await.Values(l.push.ctx, l.in) {
		if err := l.session(b); err != nil && l.push.ctx.Err() == nil {
			l.push.logger.Warn("a stream to another node has ended early", "peer", string(l.key.peer), "error", err)
		}
	}
}

// session is one stream of a lane. The goroutine of the lane sends, and another one
// receives. Neither waits for the other, because both would block if the buffers of
// both directions were full.
type session struct {
	lane   *lane
	stream grpc.BidiStreamingClient[pb.PushRequest, pb.PushResponse]
	ctx    context.Context
	cancel context.CancelCauseFunc
	dog    *watchdog
	window *window
	cut    cutter
	wake   await.Signal // wakes the sender; holds one

	mu    sync.Mutex
	open  map[uint64]*batch // not yet answered, or not yet sent completely
	ready []*batch          // what the peer needs of them is known, and still to be sent
	last  uint64            // the id of the last batch

	takesCompressed atomic.Bool // the peer has said that its store takes compressed blobs
}

// session opens a stream for a first batch and sends batches until the stream fails,
// stalls or is idle for long. When it returns, every batch that it took has an answer.
func (l *lane) session(first *batch) (err error) {
	s := &session{lane: l, window: newWindow(l.push.speedTo(l.key.peer)), wake: await.NewSignal(), open: map[uint64]*batch{}}
	s.ctx, s.cancel = context.WithCancelCause(l.push.ctx)
	s.cut = cutter{ctx: s.ctx, store: l.push.store, deltas: l.push.deltas, limiter: l.push.limiter, sent: &l.push.stats.sent}
	s.dog = startWatchdog(l.push.links.To(l.key.peer), l.push.limits.stallTimeout, func() {
		s.cancel(&StalledError{Peer: l.key.peer, After: l.push.limits.stallTimeout})
	})
	var receiving sync.WaitGroup
	defer func() {
		s.cancel(err)
		receiving.Wait()
		s.dog.stop()
		s.cut.close()
		for _, b := range s.open {
			b.answer(batchResult{err: err})
		}
	}()
	s.take(first)
	conn, err := l.push.peers.Conn(s.ctx, l.key.peer)
	if err == nil {
		s.stream, err = pb.NewContentClient(conn).Push(s.ctx)
	}
	if err != nil {
		return s.cause(err)
	}
	receiving.Go(func() { s.cancel(s.receive()) }) // ends with s.ctx, and is awaited above
	if err = s.send(first); err == nil {
		err = s.serve()
	}
	if err != nil {
		receiving.Wait() // only Recv returns the reason for a failed Send
		return s.cause(err)
	}
	return nil
}

// cause returns the reason why the session was ended, or else err.
func (s *session) cause(err error) error {
	if c := context.Cause(s.ctx); c != nil && !errors.Is(c, context.Canceled) {
		err = c
	} else if s.lane.push.ctx.Err() != nil {
		err = ErrClosed
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("the other node ended the stream")
	}
	return err
}

// serve is the sending side. It sends new offers before pieces, so that the answers to
// the offers travel at the same time as the pieces.
func (s *session) serve() (err error) {
	idle := time.NewTimer(s.lane.push.limits.idleTimeout)
	defer idle.Stop()
	for err == nil {
		in := s.lane.in
		b, n := s.state()
		if n >= maxOpenBatches {
			in = nil
		}
		room := s.room()
		if b != nil && room > 0 {
			select {
			case fresh := <-in:
				s.take(fresh)
				err = s.send(fresh)
			default:
				err = s.sendPieces(b, room)
			}
		} else {
			idle.Reset(s.lane.push.limits.idleTimeout)
			select {
			case fresh := <-in:
				s.take(fresh)
				err = s.send(fresh)
			case <-s.wake:
			case <-s.window.opened:
			case <-s.ctx.Done():
				err = s.ctx.Err()
			case <-idle.C:
				if n == 0 {
					return nil
				}
			}
		}
	}
	return err
}

// room returns how much content the next message may have.
func (s *session) room() int {
	return s.cut.contentFor(s.window.room())
}

// state returns the batch whose pieces are next, and the number of open batches.
func (s *session) state() (next *batch, open int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.ready) > 0 {
		next = s.ready[0]
	}
	return next, len(s.open)
}

// take adds a batch to this session, which has to answer it from now on.
func (s *session) take(b *batch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last++
	b.id = s.last
	s.open[b.id] = b
	s.dog.progress(true)
}

// send offers a batch. An eager batch is sent together with its offer.
func (s *session) send(b *batch) error {
	m := &pb.PushRequest{Offer: &pb.Offer{Batch: b.id, Parcel: b.parcel}}
	for _, ref := range b.refs {
		m.Offer.Blobs = append(m.Offer.Blobs, infoOf(blobInfo{BlobRef: ref, base: b.bases[ref.Digest]}))
	}
	if s.lane.key.class == eager {
		queue := make([]blobInfo, len(b.refs))
		for i, ref := range b.refs {
			queue[i] = blobInfo{BlobRef: ref, base: b.bases[ref.Digest]}
		}
		m.Offer.Eager = true
		m.Pieces, m.Packed = s.fill(&queue, maxPiece)
		s.lane.push.limiter.passed(wireSize(m.Pieces, m.Packed))
		m.End = b.id
		s.mu.Lock()
		b.allSent, b.mayBeWasted = true, len(b.bases) > 0
		s.mu.Unlock()
	}
	return s.write(m)
}

// sendPieces sends one message with pieces that the peer needs.
func (s *session) sendPieces(b *batch, room int) error {
	s.mu.Lock()
	dropped := b.answered || b.ctx.Err() != nil
	need := b.unsent
	s.mu.Unlock()
	m := &pb.PushRequest{}
	if dropped {
		if len(need) > 0 && s.cut.cur != nil { // give up the current blob, and tell the receiver
			s.cut.close()
			m.Pieces = []*pb.Piece{broken(need[0].BlobRef)}
		}
		need = nil
	} else {
		m.Pieces, m.Packed = s.fill(&need, room)
	}
	if len(need) == 0 {
		m.End = b.id
	}
	s.mu.Lock()
	b.unsent = need
	if m.End != 0 {
		b.allSent = true
		s.ready = s.ready[1:]
		s.forget(b)
	}
	s.mu.Unlock()
	if err := s.lane.push.limiter.wait(s.ctx, wireSize(m.GetPieces(), m.GetPacked()), s.keepAlive); err != nil {
		return err
	}
	m.Sequence = s.window.sent(wireSize(m.GetPieces(), m.GetPacked()))
	return s.write(m)
}

// keepAlive tells the peer that pieces wait for the rate limit.
func (s *session) keepAlive() {
	s.dog.progress(true)
	_ = s.stream.Send(&pb.PushRequest{}) // the next Send returns the error
}

// fill takes blobs from the queue until a message is full.
func (s *session) fill(queue *[]blobInfo, limit int) (pieces []*pb.Piece, packed []byte) {
	push, peer := s.lane.push, s.lane.key.peer
	s.cut.packs, s.cut.compressed = true, push.compressedFor(peer, s.takesCompressed.Load() && s.lane.key.class != eager)
	return s.cut.fill(queue, limit)
}

// write sends one message. The buffer of the cutter may be used again afterwards,
// because gRPC no longer needs the message when Send returns. (No interceptor that
// keeps messages is installed.)
func (s *session) write(m *pb.PushRequest) error {
	err := s.stream.Send(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dog.progress(len(s.open) > 0)
	return err
}

// forget drops a batch that is answered and sent completely.
func (s *session) forget(b *batch) {
	if b.answered && b.allSent {
		delete(s.open, b.id)
	}
}

// receive is the receiving side. It returns the reason why the stream ended.
func (s *session) receive() error {
	for {
		r, err := s.stream.Recv()
		if err != nil {
			return s.cause(err)
		}
		if err := s.handle(r); err != nil {
			return err
		}
		s.wake.Send()
	}
}

func (s *session) handle(r *pb.PushResponse) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() { s.dog.progress(len(s.open) > 0) }()
	if r.GetArrived() != 0 {
		s.window.confirm(r.GetArrived())
		return nil
	}
	s.takesCompressed.Store(r.GetTakesCompressed())
	if r.GetOf() == nil {
		return nil // the peer is still working
	}
	b := s.open[r.GetBatch()]
	if b == nil || b.answered {
		return s.protocolError("an answer to a batch that is not open")
	}
	switch of := r.GetOf().(type) {
	case *pb.PushResponse_Needs:
		if why := of.Needs.GetShareTrouble(); why != "" && b.parcel != "" && s.lane.push.share != nil {
			s.lane.push.share.ReadFailed(s.lane.key.peer, why)
		}
		return s.noteNeeds(b, of.Needs)
	case *pb.PushResponse_Receipt:
		if of.Receipt.GetStore() == "" {
			return s.protocolError("a receipt without a store")
		}
		b.answer(batchResult{store: of.Receipt.GetStore()})
		switch {
		case b.needsKnown || b.allSent:
		case b.parcel == "":
			s.lane.push.stats.skipped.Add(int64(len(b.refs)))
		case s.lane.push.share != nil:
			s.lane.push.share.ReadSucceeded(s.lane.key.peer)
		}
	case *pb.PushResponse_Refused:
		b.answer(batchResult{err: &RefusedError{Peer: s.lane.key.peer, Why: fmt.Sprintf("%.500s", of.Refused)}})
	}
	if !b.needsKnown {
		b.allSent = true // the peer has answered the offer, so no content is sent
	}
	s.forget(b)
	return nil
}

// noteNeeds notes which blobs the peer needs, in the order of the offer, and which of
// them it can complete from a base or a first part. If the peer answers a second time,
// it asks for blobs whose delta was of no use.
func (s *session) noteNeeds(b *batch, n *pb.Needs) error {
	switch {
	case !b.needsKnown && !b.allSent:
		b.needsKnown = true
	case b.allSent && b.mayBeWasted && !b.neededAgain:
		b.neededAgain, b.allSent = true, false
	default:
		return s.protocolError("needs that were not asked for")
	}
	if len(n.GetDigests()) > len(b.refs) {
		return s.protocolError("more needs than were offered")
	}
	wanted := make(map[manifest.Digest]*blobInfo, len(n.GetDigests()))
	for _, raw := range n.GetDigests() {
		d, err := manifest.DigestFromBytes(raw)
		if err != nil {
			return s.protocolError(err.Error())
		}
		wanted[d] = &blobInfo{}
	}
	if !b.neededAgain {
		if err := s.notePartialNeeds(b, n, wanted); err != nil {
			return err
		}
	}
	for _, ref := range b.refs {
		if o := wanted[ref.Digest]; o != nil {
			o.BlobRef = ref
			b.unsent = append(b.unsent, *o)
		}
	}
	if len(b.unsent) != len(wanted) {
		return s.protocolError("needs of what was not offered")
	}
	if !b.neededAgain {
		s.lane.push.stats.skipped.Add(int64(len(b.refs) - len(b.unsent)))
	}
	s.ready = append(s.ready, b)
	return nil
}

// notePartialNeeds notes for which needed blobs the peer has the base or the first
// part.
func (s *session) notePartialNeeds(b *batch, n *pb.Needs, wanted map[manifest.Digest]*blobInfo) error {
	if len(n.GetOver())+len(n.GetBegun()) > len(wanted) {
		return s.protocolError("more bases than needs")
	}
	for _, raw := range n.GetOver() {
		d, err := manifest.DigestFromBytes(raw)
		if err != nil || wanted[d] == nil || b.bases[d].IsZero() {
			return s.protocolError("a base that was not offered")
		}
		wanted[d].base, b.mayBeWasted = b.bases[d], true
	}
	for _, info := range slices.Concat(n.GetBegun(), n.GetBegunDeltas()) {
		has, err := nameOf(info)
		if err != nil || wanted[has.Digest] == nil {
			return s.protocolError("the beginning of what it does not need")
		}
		if has.partial < has.Size {
			wanted[has.Digest].partial, b.mayBeWasted = has.partial, true
		}
	}
	return nil
}

func (s *session) protocolError(what string) error {
	return &ProtocolError{Peer: s.lane.key.peer, What: what}
}
