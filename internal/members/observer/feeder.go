package observer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/transport"
)

const (
	// FeedChildren is how many observers one node feeds. It sends further ones on to its
	// children.
	FeedChildren = 8
	// pulseInterval is how often a parent tells its children about the state of the cluster. Raft on
	// a child forgets the leader after a second without that.
	pulseInterval = 500 * time.Millisecond
	// maxUnacknowledged is how many portions may be under way unacknowledged.
	maxUnacknowledged = 8
	// feedChunk is the size of one part of a snapshot. Also on a slow link, the next part
	// arrives well within parentTimeout.
	feedChunk = 32 << 10
)

// feederLog has the methods of the log that a Feeder uses.
type feederLog interface {
	Feed(raftstore.Place) (*raftstore.Feed, error)
	Tell() raftstore.ParentState
	Follows(cluster.NodeID) bool
}

// Feeder sends the log to this node's children, which are the observers that have dialed it.
// For each child, one goroutine sends and one receives. It is safe for concurrent use.
type Feeder struct {
	pb.UnimplementedFeedServer
	Self      cluster.NodeID
	Log       feederLog
	Path      func() (path []string, ok bool) // from a member of Raft down to this node; false if this observer has no parent
	LogUnread func() bool                     // reports whether the log is not read yet, so that the observers are not known
	Address   func(cluster.NodeID) (string, bool)
	Logger    *slog.Logger
	// Barrier waits until Log has everything that is committed. It may be nil.
	Barrier func(context.Context) error
	// Watch reports changes of the leader and the members, which the children then learn at once. It may be nil.
	Watch func() (ch <-chan struct{}, stop func())

	mu       sync.Mutex
	children map[cluster.NodeID]*childStream
}

// childStream is the stream to one child.
type childStream struct {
	cancel context.CancelFunc
	acked  atomic.Uint64 // only heed writes it
	news   await.Signal  // acked has grown
}

// Follow feeds one follower until either end has enough.
func (f *Feeder) Follow(stream grpc.BidiStreamingServer[pb.FollowRequest, pb.FollowResponse]) error {
	caller, ok := transport.Peer(stream.Context())
	if !ok {
		return status.Error(codes.Unauthenticated, "no certificate")
	}
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	at := first.GetPlace()
	if at == nil {
		return status.Error(codes.InvalidArgument, "the first message says how far the log goes")
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	child, refused := f.admit(caller, at.GetProbe(), cancel)
	if refused != nil {
		return stream.Send(&pb.FollowResponse{Redirect: refused})
	}
	if at.GetProbe() {
		return stream.Send(f.pulse())
	}
	defer f.leave(caller, child)
	feed, err := f.begin(ctx, raftstore.Place{
		Applied: at.GetApplied(), AppliedTerm: at.GetAppliedTerm(), Last: at.GetLast(), LastTerm: at.GetLastTerm(),
	})
	switch {
	case errors.Is(err, raftstore.ErrBehind):
		return stream.Send(&pb.FollowResponse{Redirect: &pb.FollowRedirect{Why: pb.FollowRedirect_BEHIND}})
	case errors.Is(err, raftstore.ErrDiverged):
		f.Logger.Warn("an observer's log is not a part of this cluster's; it has to rebuild its state", "id", string(caller), "err", err)
		return stream.Send(&pb.FollowResponse{Redirect: &pb.FollowRedirect{Why: pb.FollowRedirect_DIVERGED}})
	case err != nil:
		return err
	}
	f.Logger.Debug("feeding a follower", "id", string(caller), "from", at.GetApplied())
	var sides sync.WaitGroup
	defer sides.Wait()
	defer cancel()
	sides.Go(func() {
		defer cancel()
		for {
			m, err := stream.Recv()
			if err != nil {
				return
			}
			child.acked.Store(max(child.acked.Load(), m.GetApplied()))
			child.news.Send()
		}
	})
	portions := make(chan raftstore.Portion)
	failed := make(chan error, 1)
	sides.Go(func() { failed <- read(ctx, feed, portions) })
	return f.send(ctx, stream, caller, child, portions, failed)
}

// barrierTimeout bounds the question to the leader whether a child is ahead of the cluster.
const barrierTimeout = 2 * time.Second

// begin finds the place of a child in the log. If the child does not fit, begin first applies
// everything that is committed. A child that does not fit then has diverged.
func (f *Feeder) begin(ctx context.Context, p raftstore.Place) (*raftstore.Feed, error) {
	feed, err := f.Log.Feed(p)
	if f.Barrier == nil || !errors.Is(err, raftstore.ErrBehind) && !errors.Is(err, raftstore.ErrDiverged) {
		return feed, err
	}
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	if !f.Log.Tell().CaughtUp || f.Barrier(ctx) != nil {
		return nil, raftstore.ErrBehind
	}
	if feed, err = f.Log.Feed(p); errors.Is(err, raftstore.ErrBehind) {
		return nil, fmt.Errorf("%w: it has applied %d entries, more than the cluster has", raftstore.ErrDiverged, p.Applied)
	}
	return feed, err
}

// read reads portions from the log. It is one portion ahead of the sender.
func read(ctx context.Context, feed *raftstore.Feed, to chan<- raftstore.Portion) error {
	for {
		p, err := feed.Next(ctx)
		if err != nil {
			return err
		}
		if !await.Send(ctx, to, p) {
			if p.Content != nil {
				_ = p.Content.Close()
			}
			return ctx.Err()
		}
	}
}

// send is the stream's one sender.
func (f *Feeder) send(
	ctx context.Context, stream grpc.BidiStreamingServer[pb.FollowRequest, pb.FollowResponse],
	id cluster.NodeID, child *childStream, portions <-chan raftstore.Portion, failed <-chan error,
) error {
	tick := periodic.Next(pulseInterval)
	var changed <-chan struct{}
	if f.Watch != nil {
		var stop func()
		changed, stop = f.Watch()
		defer stop()
	}
	var ahead []uint64 // last index of each portion that is not acknowledged
	if err := stream.Send(f.pulse()); err != nil {
		return err
	}
	for {
		acked := child.acked.Load()
		ahead = slices.DeleteFunc(ahead, func(last uint64) bool { return last <= acked })
		in := portions
		if len(ahead) >= maxUnacknowledged {
			in = nil // a slow child waits for itself
		}
		select {
		case p := <-in:
			last, err := sendPortion(stream, p, f.pulse)
			if err != nil {
				return err
			}
			ahead = append(ahead, last)
		case <-child.news:
		case <-changed:
			tick = time.After(0)
		case <-tick:
			tick = periodic.Next(pulseInterval)
			if why := f.unfit(id); why != nil && why.GetWhy() != pb.FollowRedirect_NO_UPSTREAM { // it has a moment to find one
				return stream.Send(&pb.FollowResponse{Redirect: why})
			}
			if err := stream.Send(f.pulse()); err != nil {
				return err
			}
		case err := <-failed:
			if errors.Is(err, raftstore.ErrBehind) {
				return stream.Send(&pb.FollowResponse{Redirect: &pb.FollowRedirect{Why: pb.FollowRedirect_BEHIND}})
			}
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

// sendPortion sends entries, or a snapshot in chunks, with pulses in between.
func sendPortion(stream grpc.BidiStreamingServer[pb.FollowRequest, pb.FollowResponse], p raftstore.Portion, pulse func() *pb.FollowResponse) (last uint64, err error) {
	if p.Snapshot == nil {
		m := &pb.FollowResponse{PrevIndex: p.Prev, PrevTerm: p.PrevTerm}
		for _, e := range p.Entries {
			m.Entries = append(m.Entries, &pb.LogEntry{
				Index: e.Index, Term: e.Term, Type: uint32(e.Type), Data: e.Data, Extensions: e.Extensions, AppendedNs: e.AppendedAt.UnixNano(),
			})
			last = e.Index
		}
		return last, stream.Send(m)
	}
	defer func() { err = errors.Join(err, p.Content.Close()) }()
	s := p.Snapshot
	m := &pb.FollowResponse{Snapshot: &pb.FollowSnapshot{
		Index: s.Index, Term: s.Term, ConfigurationIndex: s.ConfigurationIndex, Configuration: raft.EncodeConfiguration(s.Configuration),
		Version: uint32(s.Version), Size: uint64(s.Size),
	}}
	told := time.Now()
	for {
		chunk := make([]byte, feedChunk) // gRPC may keep it
		n, err := io.ReadFull(p.Content, chunk)
		m.Chunk = chunk[:n]
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			m.SnapshotEnd, err = true, nil
		}
		if err == nil {
			err = stream.Send(m)
		}
		if err != nil || m.GetSnapshotEnd() {
			return s.Index, err
		}
		m = &pb.FollowResponse{}
		if time.Since(told) > pulseInterval {
			told, m.Pulse = time.Now(), pulse().GetPulse()
		}
	}
}

// pulse returns this node's current view of the cluster.
func (f *Feeder) pulse() *pb.FollowResponse {
	told := f.Log.Tell()
	path, _ := f.Path()
	return &pb.FollowResponse{Pulse: &pb.FollowPulse{
		Leader: string(told.Leader), Quorum: told.Quorum, CaughtUp: told.CaughtUp, Applied: told.Applied, Path: path,
	}}
}

// unfit returns why this node cannot feed another one, and nil if it can.
func (f *Feeder) unfit(id cluster.NodeID) *pb.FollowRedirect {
	path, ok := f.Path()
	switch {
	case !f.LogUnread() && !f.Log.Follows(id):
		return &pb.FollowRedirect{Why: pb.FollowRedirect_NO_FOLLOWER}
	case slices.Contains(path, string(id)):
		return &pb.FollowRedirect{Why: pb.FollowRedirect_LOOP}
	case !ok:
		return &pb.FollowRedirect{Why: pb.FollowRedirect_NO_UPSTREAM}
	}
	return nil
}

// admit makes the caller a child, or names other nodes to ask. A child that connects again
// replaces its earlier connection.
func (f *Feeder) admit(id cluster.NodeID, probe bool, cancel context.CancelFunc) (*childStream, *pb.FollowRedirect) {
	if why := f.unfit(id); why != nil {
		return nil, why
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	old, mine := f.children[id]
	if !mine && len(f.children) >= FeedChildren {
		full := &pb.FollowRedirect{Why: pb.FollowRedirect_FULL}
		for c := range f.children {
			if addr, ok := f.Address(c); ok {
				full.Instead = append(full.Instead, &pb.Member{Id: string(c), Address: addr, Follower: true})
			}
		}
		return nil, full
	}
	if probe {
		return nil, nil
	}
	if mine {
		old.cancel()
	}
	child := &childStream{cancel: cancel, news: await.NewSignal()}
	if f.children == nil {
		f.children = map[cluster.NodeID]*childStream{}
	}
	f.children[id] = child
	return child, nil
}

func (f *Feeder) leave(id cluster.NodeID, child *childStream) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.children[id] == child {
		delete(f.children, id)
	}
}

// Children returns how many observers this node feeds.
func (f *Feeder) Children() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.children)
}
