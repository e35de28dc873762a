package fallback

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/internal/base/await"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// server answers the two calls of other nodes. gRPC cannot interrupt a Recv or a Send,
// so goroutines of their own run them, while the handler waits for them, for its timers
// and for Close. These goroutines end after the handler has returned, because gRPC then
// ends the stream.
type server struct {
	pb.UnimplementedContentServer
	push *Push
}

// Push implements pb.ContentServer.
func (s *server) Push(stream grpc.BidiStreamingServer[pb.PushRequest, pb.PushResponse]) error {
	p := s.push
	peer, leave, err := p.admit(stream.Context(), true)
	if err != nil {
		return err
	}
	defer leave()
	return statusOf(newReceiver(p, peer, stream).run())
}

// Fetch implements pb.ContentServer. It sends the requested blobs, one request after
// another, and gives up a caller that does not read.
func (s *server) Fetch(stream grpc.BidiStreamingServer[pb.FetchRequest, pb.FetchResponse]) error {
	p := s.push
	_, leave, err := p.admit(stream.Context(), false)
	if err != nil {
		return err
	}
	defer leave()
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	requests, out, sent := make(chan *pb.FetchRequest), make(chan *pb.FetchResponse), make(chan error)
	var caller activity // the last request, or message that the caller is still working
	caller.touch()
	based := false // the caller may need time for a delta or a rest, so it may send empty messages
	receive := func() (*pb.FetchRequest, error) {
		for {
			r, err := stream.Recv()
			caller.touch()
			based = based || slices.ContainsFunc(r.GetWant(), func(b *pb.BlobInfo) bool { return len(b.GetBase()) > 0 || b.GetBegun() > 0 })
			if err != nil || len(r.GetWant()) > 0 || !based {
				return r, err
			}
		}
	}
	if !p.tasks.Go(func() { receiveAll(ctx, cancel, receive, requests) }) || !p.tasks.Go(func() { sendAll(ctx, stream.Send, out, sent) }) {
		return statusOf(ErrClosed)
	}
	// The message uses the buffer of the cutter until its Send has returned.
	deliver := func(m *pb.FetchResponse) error {
		stall := time.NewTimer(p.limits.stallTimeout)
		defer stall.Stop()
		out, acked := out, (<-chan error)(nil)
		for {
			select {
			case out <- m:
				out, acked = nil, sent
			case err := <-acked:
				return err
			case <-stall.C:
				left := p.limits.stallTimeout - caller.idleFor()
				if left <= 0 {
					return errStalled
				}
				stall.Reset(left)
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-p.ctx.Done():
				return ErrClosed
			}
		}
	}
	cut := cutter{ctx: ctx, store: p.store, deltas: p.deltas, limiter: p.limiter, sent: &p.stats.served}
	defer cut.close()
	for {
		select {
		case r, ok := <-requests:
			if !ok {
				return statusOf(context.Cause(ctx)) // nil if the caller has finished
			}
			if err := s.answer(ctx, &cut, r, deliver); err != nil {
				return statusOf(err)
			}
		case <-p.ctx.Done():
			return statusOf(ErrClosed)
		}
	}
}

func (s *server) answer(ctx context.Context, cut *cutter, r *pb.FetchRequest, deliver func(*pb.FetchResponse) error) error {
	names, err := namesOf(r.GetWant())
	if err != nil {
		return err
	}
	cut.packs = r.GetUnpacks()
	alive := func() {}
	if r.GetHears() { // under a low rate limit, many callers may wait longer than they would without a keepalive
		alive = func() { _ = deliver(&pb.FetchResponse{}) } // the next deliver returns the error
	}
	m := &pb.FetchResponse{}
	var held []blobInfo
	for _, n := range names {
		if size, ok := s.push.store.Size(n.Digest); ok && size == n.Size {
			if !n.base.IsZero() || n.partial == n.Size {
				n.partial = 0
			}
			held = append(held, n)
		} else {
			m.Missing = append(m.Missing, n.Digest[:])
		}
	}
	for len(held) > 0 || len(m.GetMissing()) > 0 {
		if len(held) > 0 && cut.cur == nil && s.push.deltas.slowToMake(held[0].BlobRef, held[0].base) {
			if err := s.prepare(ctx, held[0], deliver); err != nil {
				return err
			}
		}
		m.Pieces, m.Packed = cut.fill(&held)
		if err := s.push.limiter.wait(ctx, wireSize(m.Pieces, m.Packed), alive); err != nil {
			return err
		}
		if err := deliver(m); err != nil {
			return err
		}
		m = &pb.FetchResponse{}
	}
	return nil
}

// prepare makes the delta that is sent next, and meanwhile tells the caller that this
// node is still working.
func (s *server) prepare(ctx context.Context, o blobInfo, deliver func(*pb.FetchResponse) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.push.ctx, func() { cancel(ErrClosed) })()
	stop := s.push.keepingAlive(func() {
		if ctx.Err() != nil {
			return
		}
		if err := deliver(&pb.FetchResponse{}); err != nil {
			cancel(err)
		}
	})
	s.push.deltas.release(s.push.deltas.get(ctx, o.BlobRef, o.base))
	stop()
	return context.Cause(ctx)
}

var errStalled = errors.New("no progress")

// statusOf converts an error to a gRPC status that says which end is at fault.
func statusOf(err error) error {
	switch {
	case errors.As(err, new(*ProtocolError)):
		return status.Error(codes.InvalidArgument, err.Error())
	case errors.Is(err, ErrClosed):
		return status.Error(codes.Unavailable, err.Error())
	case errors.Is(err, errStalled):
		return status.Error(codes.DeadlineExceeded, err.Error())
	}
	return err
}

// receiveAll passes messages on until the stream or ctx ends, and then closes in. If
// the stream has failed, it calls cancel with the reason first.
func receiveAll[M any](ctx context.Context, cancel context.CancelCauseFunc, recv func() (M, error), in chan<- M) {
	defer close(in)
	for {
		m, err := recv()
		if err != nil {
			if !errors.Is(err, io.EOF) {
				cancel(err)
			}
			return
		}
		if !await.Send(ctx, in, m) {
			return
		}
	}
}

// sendAll sends messages until a Send fails or ctx ends. It reports the result of each
// Send to sent, unless sent is nil.
func sendAll[M any](ctx context.Context, send func(M) error, out <-chan M, sent chan<- error) {
	for m := range await.Values(ctx, out) {
		err := send(m)
		if sent != nil && !await.Send(ctx, sent, err) {
			return
		}
		if err != nil {
			return
		}
	}
}
