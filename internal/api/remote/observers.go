package remote

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pieces"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const (
	// parentInterval is how often a node checks whether it has another parent.
	parentInterval = time.Second
	// answerTimeout is how long an observer may take to begin its answer.
	answerTimeout = 10 * time.Second
)

// child is an observer that waits for calls from this node.
type child struct {
	id    cluster.NodeID
	calls chan *pb.RemoteCall
	gone  <-chan struct{}
}

// ticket names a call that an observer has to answer.
type ticket struct {
	child  cluster.NodeID
	number uint64
}

// answerStream has an observer's replies to one call.
type answerStream = grpc.BidiStreamingServer[pb.RemoteAnswer, pb.AnswerResponse]

// openCall is a call that waits for an observer's answer.
type openCall struct {
	answer chan answerStream // has room for the one stream
	ended  <-chan struct{}   // ends that stream
}

// children are the observers that wait for calls from this node. The zero value has none.
type children struct {
	mu      sync.Mutex
	byID    map[cluster.NodeID]*child
	last    uint64 // the number of the newest ticket
	waiting map[ticket]openCall
}

// add registers an observer, in place of its earlier connection.
func (cs *children) add(c *child) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byID == nil {
		cs.byID = map[cluster.NodeID]*child{}
	}
	cs.byID[c.id] = c
}

// remove forgets an observer, unless it has connected again meanwhile.
func (cs *children) remove(c *child) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byID[c.id] == c {
		delete(cs.byID, c.id)
	}
}

func (cs *children) find(id cluster.NodeID) *child {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.byID[id]
}

// expect registers a call, and returns the ticket with which the observer must answer.
func (cs *children) expect(id cluster.NodeID, open openCall) ticket {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.waiting == nil {
		cs.waiting = map[ticket]openCall{}
	}
	cs.last++
	t := ticket{id, cs.last}
	cs.waiting[t] = open
	return t
}

// take removes the call that has a ticket, and reports whether it was still waiting.
func (cs *children) take(t ticket) (openCall, bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	open, ok := cs.waiting[t]
	delete(cs.waiting, t)
	return open, ok
}

// call gives a call to an observer, and passes on its replies.
func (cs *children) call(ctx context.Context, c *child, call *pb.RemoteCall, reply replyFunc) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	open := openCall{answer: make(chan answerStream, 1), ended: ctx.Done()}
	t := cs.expect(c.id, open)
	defer cs.take(t)

	call = proto.CloneOf(call)
	call.Ticket = t.number
	timeout := time.After(answerTimeout)
	for calls := c.calls; ; {
		select {
		case calls <- call:
			calls = nil
		case stream := <-open.answer:
			return passOn(stream, reply)
		case <-c.gone:
			return status.Error(codes.Unavailable, "the observer has disconnected")
		case <-timeout:
			return status.Error(codes.Unavailable, "the observer does not answer")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func passOn(stream answerStream, reply replyFunc) error {
	for {
		m, err := stream.Recv()
		switch {
		case err != nil:
			return status.Error(codes.Unavailable, "the observer has disconnected")
		case m.GetReply() == nil:
			return decodeError(m.GetError())
		}
		if err := reply(m.GetReply()); err != nil || m.GetReply().GetDone() {
			return err
		}
	}
}

// Attend implements pb.RemoteServer.
func (s *memberService) Attend(_ *pb.AttendRequest, stream grpc.ServerStreamingServer[pb.RemoteCall]) error {
	id, ok := s.router.cfg.Caller(stream.Context())
	if !ok {
		return cluster.ErrNotMember
	}
	c := &child{id: id, calls: make(chan *pb.RemoteCall), gone: stream.Context().Done()}
	s.router.children.add(c)
	defer s.router.children.remove(c)
	for {
		select {
		case <-c.gone:
			return nil
		case call := <-c.calls:
			if err := stream.Send(call); err != nil {
				return err
			}
		}
	}
}

// Answer implements pb.RemoteServer.
func (s *memberService) Answer(stream grpc.BidiStreamingServer[pb.RemoteAnswer, pb.AnswerResponse]) error {
	id, _ := s.router.cfg.Caller(stream.Context())
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	open, ok := s.router.children.take(ticket{id, first.GetTicket()})
	if !ok {
		return status.Error(codes.NotFound, "no call waits for this answer")
	}
	open.answer <- stream
	if err := stream.Send(&pb.AnswerResponse{}); err != nil {
		return err
	}
	await.Next(stream.Context(), open.ended, nil)
	return nil
}

// attendParents takes calls from this node's parent, whenever it has one, until ctx ends.
func (r *Router) attendParents(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for {
		if parent, ok := r.cfg.Parent(); ok {
			_ = r.attend(ctx, parent, &calls) // the hellos report a parent that cannot be reached
		}
		if await.For(ctx, periodic.UntilNext(parentInterval)) != nil {
			return
		}
	}
}

// attend takes calls from one parent until this node has another one. Calls that have begun continue.
func (r *Router) attend(ctx context.Context, parent cluster.NodeID, calls *sync.WaitGroup) error {
	conn, err := r.cfg.Dial(ctx, parent)
	if err != nil {
		return err
	}
	attending, cancel := context.WithCancel(ctx)
	defer cancel()
	calls.Go(func() {
		defer cancel()
		for await.For(attending, periodic.UntilNext(parentInterval)) == nil {
			if now, ok := r.cfg.Parent(); !ok || now != parent {
				return
			}
		}
	})
	client := pb.NewRemoteClient(conn)
	stream, err := client.Attend(attending, &pb.AttendRequest{})
	return pieces.Each(stream, err, func(call *pb.RemoteCall) error {
		calls.Go(func() { r.answer(ctx, client, parent, call) })
		return nil
	})
}

// answer carries out a call from the parent. If the stream fails, the parent reports that.
func (r *Router) answer(ctx context.Context, client pb.RemoteClient, parent cluster.NodeID, call *pb.RemoteCall) {
	r.open.Add(1) // until the parent has the last reply
	defer r.open.Add(-1)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := client.Answer(ctx)
	if err != nil || stream.Send(&pb.RemoteAnswer{Ticket: call.GetTicket()}) != nil {
		return
	}
	if _, err := stream.Recv(); err != nil { // the caller has given up
		return
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		defer cancel()
		_, _ = stream.Recv() // returns when the parent ends the call
	})
	if err := r.accept(ctx, parent, call, func(m *pb.RemoteReply) error { return stream.Send(&pb.RemoteAnswer{Reply: m}) }); err != nil {
		_ = stream.Send(&pb.RemoteAnswer{Error: encodeError(err)})
	}
}
