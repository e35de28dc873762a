package observer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/transport/linkstate"
)

const (
	// parentTimeout is how long a parent may be silent.
	parentTimeout = 3 * time.Second
	// leaderlessTimeout is how long a parent may be without a leader before this node tries another parent.
	leaderlessTimeout = 3 * time.Second
	// attachTimeout bounds the first answer.
	attachTimeout = 5 * time.Second
	// roleInterval is how often a node checks whether it has become an observer.
	roleInterval = time.Second
	// orphanWarningDelay is how long this node has no parent before it logs that.
	orphanWarningDelay = 5 * time.Second
)

// receiverLog has the methods of the log that a Receiver uses.
type receiverLog interface {
	Watch() (ch <-chan struct{}, stop func())
	Place() (raftstore.Place, error)
	Take(ctx context.Context, told raftstore.ParentState, prev, prevTerm uint64, entries []*raft.Log) error
	Spool(raft.SnapshotMeta) (*raftstore.Spool, error)
	AppliedIndex() uint64
	Unfed()
}

// Receiver feeds this node while it is an observer. It connects to a parent and takes the
// log from it. It looks for another parent when that one dies, stalls, or does not hear
// from a leader any more. Run works on one goroutine. All other methods are safe for
// concurrent use.
type Receiver struct {
	Links         *linkstate.Links // may be nil
	Self          cluster.NodeID
	Log           receiverLog
	Observes      func() bool
	SaveRole      func() error // saves the role of this node once the log has it
	NotAnObserver func()       // called when a parent says that this node is no observer
	Diverged      func()       // called when a parent says that this log is not the cluster's; may be nil
	Candidates    func() []cluster.Member
	Learn         func(...cluster.Member) // addresses that a redirect names
	Dial          Dialer
	Logger        *slog.Logger

	// Only Run uses these: where to look for a parent, since when this node has none, and
	// whether that was logged.
	parents parentSelector
	orphan  time.Time
	told    bool

	mu     sync.Mutex
	parent cluster.NodeID
	path   []string // down to the parent
	heard  time.Time
	cast   bool // a parent says that this node is no member, and no parent has accepted it since
}

// Run works until ctx ends. On a member of Raft it only waits until the node becomes an
// observer.
func (f *Receiver) Run(ctx context.Context) error {
	f.parents.self = f.Self
	ch, stop := f.Log.Watch()
	defer stop()
	was := false
	for ctx.Err() == nil {
		pulse.Busy(ctx, pulse.Short)
		if err := f.SaveRole(); err != nil {
			f.Logger.Warn("cannot store whether this node is an observer; trying again", "err", err)
		}
		if !f.Observes() {
			if was {
				f.Log.Unfed()
				f.Logger.Info("this node takes part in Raft now")
			}
			was = false
			pulse.Idle(ctx)
			await.Next(ctx, ch, periodic.Next(roleInterval))
			continue
		}
		if !was {
			f.orphan, f.told = time.Now(), false
		}
		was = true
		f.round(ctx)
	}
	return nil
}

// round is one attempt, from the choice of a parent to its end.
func (f *Receiver) round(ctx context.Context) {
	members := f.Candidates()
	f.parents.keep(members)
	id, pause := f.parents.next(time.Now(), members, rand.IntN)
	if id == "" {
		pulse.Idle(ctx)
		_ = await.For(ctx, min(pause, roleInterval))
		return
	}
	err := f.attach(ctx, id)
	was := f.lost(err)
	how, instead := endUnreachable, []cluster.NodeID(nil)
	if end, ok := errors.AsType[*endedError](err); ok {
		how, instead = end.how, end.instead
		if how == endNoFollower {
			f.NotAnObserver()
		}
		if how == endDiverged && f.Diverged != nil {
			f.Diverged()
		}
	} else if was {
		how = endLost
	}
	f.parents.ended(time.Now(), id, how, instead, rand.IntN)
	if ctx.Err() != nil {
		return
	}
	switch {
	case was:
		f.orphan, f.told = time.Now(), false
		f.Logger.Info("this observer looks for another parent", "parent", string(id), "why", err)
	case !f.told && time.Since(f.orphan) > orphanWarningDelay:
		f.told = true
		f.Logger.Warn("this observer has no parent, so it gets no changes; it keeps looking for one", "tried", string(id), "why", err)
	default:
		f.Logger.Debug("that node does not feed this observer", "parent", string(id), "why", err)
	}
}

// endedError has the reason why a parent does not feed this node any more.
type endedError struct {
	how     attemptResult
	why     string
	instead []cluster.NodeID
}

func (e *endedError) Error() string { return e.why }

// Upstream returns the parent of this node, and the path from a member of Raft down to the
// parent.
func (f *Receiver) Upstream() (parent cluster.NodeID, path []string, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.parent, slices.Clone(f.path), f.parent != "" && !time.Now().After(f.Links.To(f.parent).Deadline(f.heard, parentTimeout))
}

// Disowned reports whether a parent says that this node is no member, and no other parent
// feeds it.
func (f *Receiver) Disowned() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cast
}

// lost notes that an attempt has ended.
func (f *Receiver) lost(why error) (was bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	was = f.parent != ""
	var end *endedError
	switch {
	case errors.Is(why, cluster.ErrNotMember):
		f.cast = true
	case errors.As(why, &end) && end.how != endStalled:
		f.cast = false // it was answered as a member, if not fed
	}
	f.parent = "" // the path stays, so that no node further down in this tree becomes the parent
	return was
}

// call opens the stream to a possible parent and says how far the log of this node goes.
func (f *Receiver) call(ctx context.Context, id cluster.NodeID, probe bool) (grpc.BidiStreamingClient[pb.FollowRequest, pb.FollowResponse], error) {
	place, err := f.Log.Place()
	if err != nil {
		return nil, fmt.Errorf("find this log's end: %w", err)
	}
	conn, err := f.Dial.Dial(ctx, id)
	if err != nil {
		return nil, err
	}
	stream, err := pb.NewFeedClient(conn).Follow(ctx)
	if err != nil {
		return nil, err
	}
	return stream, stream.Send(&pb.FollowRequest{Place: &pb.FollowPlace{
		Applied: place.Applied, AppliedTerm: place.AppliedTerm, Last: place.Last, LastTerm: place.LastTerm, Probe: probe,
	}})
}

// attach is fed by one parent until that ends.
func (f *Receiver) attach(ctx context.Context, id cluster.NodeID) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	quiet := &endedError{how: endStalled, why: "it has been silent for some seconds"}
	dog := f.Links.To(id).NewWatchdog(func() { cancel(quiet) })
	dog.Reset(attachTimeout)
	defer dog.Stop()
	stream, err := f.call(ctx, id, false)
	if err != nil {
		return err
	}
	in := &parentSession{f: f, id: id, stream: stream, alone: time.Now()}
	defer in.close()
	for {
		pulse.Idle(ctx)         // dog watches over the parent
		m, err := stream.Recv() // one at a time, so that a slow disk slows down the reading, too
		switch {
		case err != nil && ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, io.EOF):
			return errors.New("it has ended the stream")
		case err != nil:
			return err
		}
		pulse.Busy(ctx, pulse.Short)
		dog.Stop() // the time that this node's own disk needs is not the parent's fault
		if err := in.take(ctx, m); err != nil {
			return err
		}
		dog.Reset(parentTimeout)
		if err := f.SaveRole(); err != nil {
			return err
		}
		if !f.Observes() {
			return &endedError{how: endNoFollower, why: "this node takes part in Raft now"}
		}
	}
}

// parentSession handles the messages of one parent.
type parentSession struct {
	f      *Receiver
	id     cluster.NodeID
	stream grpc.BidiStreamingClient[pb.FollowRequest, pb.FollowResponse]
	told   raftstore.ParentState
	spool  *raftstore.Spool
	alone  time.Time // since when the parent hears of no leader
	probed time.Time
}

func (in *parentSession) close() {
	if in.spool != nil {
		_ = in.spool.Close()
		in.spool = nil
	}
}

// take handles one message.
func (in *parentSession) take(ctx context.Context, m *pb.FollowResponse) error {
	if r := m.GetRedirect(); r != nil {
		return in.redirected(r)
	}
	if p := m.GetPulse(); p != nil {
		if err := in.pulse(ctx, p); err != nil {
			return err
		}
	}
	if len(m.GetEntries()) > 0 {
		entries := make([]*raft.Log, len(m.GetEntries()))
		for i, e := range m.GetEntries() {
			entries[i] = &raft.Log{
				Index: e.GetIndex(), Term: e.GetTerm(), Type: raft.LogType(e.GetType()), Data: e.GetData(), Extensions: e.GetExtensions(), AppendedAt: time.Unix(0, e.GetAppendedNs()),
			}
		}
		if err := in.f.Log.Take(ctx, in.told, m.GetPrevIndex(), m.GetPrevTerm(), entries); err != nil {
			return err
		}
		return in.stream.Send(&pb.FollowRequest{Applied: in.f.Log.AppliedIndex()})
	}
	return in.snapshot(ctx, m)
}

// snapshot takes the part of a snapshot that a message has.
func (in *parentSession) snapshot(ctx context.Context, m *pb.FollowResponse) error {
	if s := m.GetSnapshot(); s != nil {
		in.close()
		servers, err := raftstore.DecodeSnapshotConfiguration(s.GetConfiguration())
		if err != nil {
			return err
		}
		in.spool, err = in.f.Log.Spool(raft.SnapshotMeta{
			Version: raft.SnapshotVersion(s.GetVersion()), Index: s.GetIndex(), Term: s.GetTerm(),
			Configuration: servers, ConfigurationIndex: s.GetConfigurationIndex(), Size: int64(s.GetSize()),
		})
		if err != nil {
			return err
		}
	}
	if len(m.GetChunk()) == 0 && !m.GetSnapshotEnd() {
		return nil
	}
	if in.spool == nil {
		return errors.New("a part of a snapshot that was not begun")
	}
	if _, err := in.spool.Write(m.GetChunk()); err != nil {
		return err
	}
	if !m.GetSnapshotEnd() {
		return nil
	}
	err := in.spool.Install(ctx, in.told)
	in.close()
	if err != nil {
		return err
	}
	return in.stream.Send(&pb.FollowRequest{Applied: in.f.Log.AppliedIndex()})
}

func (in *parentSession) redirected(r *pb.FollowRedirect) error {
	end := &endedError{how: resultOf(r.GetWhy()), why: "it does not feed this node: " + r.GetWhy().String()}
	for _, m := range r.GetInstead()[:min(len(r.GetInstead()), 4*FeedChildren)] {
		id := cluster.NodeID(m.GetId())
		if id == in.f.Self || !cluster.IsNodeID(m.GetId()) || len(m.GetAddress()) > cluster.MaxAddress {
			continue
		}
		in.f.Learn(cluster.Member{ID: id, Address: m.GetAddress()})
		end.instead = append(end.instead, id)
	}
	return end
}

// pulse records the parent's view of the cluster.
func (in *parentSession) pulse(ctx context.Context, p *pb.FollowPulse) error {
	f := in.f
	if slices.Contains(p.GetPath(), string(f.Self)) {
		return &endedError{how: endLoop, why: "it is fed by this node itself"}
	}
	if len(p.GetPath()) == 0 || p.GetPath()[len(p.GetPath())-1] != string(in.id) {
		return &endedError{how: endNoUpstream, why: "nobody feeds it"}
	}
	f.mu.Lock()
	began := f.parent == ""
	f.parent, f.path, f.heard, f.cast = in.id, p.GetPath(), time.Now(), false
	f.mu.Unlock()
	if began {
		f.Logger.Info("this observer has a parent", "parent", string(in.id), "depth", len(p.GetPath()))
	}
	in.told = raftstore.ParentState{Leader: cluster.NodeID(p.GetLeader()), Quorum: p.GetQuorum() && p.GetLeader() != "",
		CaughtUp: p.GetCaughtUp(), Applied: p.GetApplied()}
	if err := f.Log.Take(ctx, in.told, 0, 0, nil); err != nil {
		return err
	}
	now := time.Now()
	if in.told.Quorum {
		in.alone = now
		return nil
	}
	if now.Sub(in.alone) < leaderlessTimeout || now.Sub(in.probed) < leaderlessTimeout {
		return nil
	}
	in.probed = now.Add(rand.N(leaderlessTimeout))
	return f.better(ctx, in.id)
}

// better asks one other possible parent whether it hears from a leader. If it does, it
// becomes the parent.
func (f *Receiver) better(ctx context.Context, than cluster.NodeID) error {
	others := slices.DeleteFunc(slices.Clone(f.Candidates()), func(m cluster.Member) bool { return m.ID == than })
	id, _ := f.parents.next(time.Now(), others, rand.IntN)
	if id == "" {
		return nil
	}
	ctx, cancel := f.Links.To(id).WithTimeout(ctx, parentTimeout/2)
	defer cancel()
	stream, err := f.call(ctx, id, true)
	if err != nil {
		f.parents.ended(time.Now(), id, endUnreachable, nil, rand.IntN)
		return nil
	}
	m, err := stream.Recv()
	if err != nil || !m.GetPulse().GetQuorum() || slices.Contains(m.GetPulse().GetPath(), string(f.Self)) {
		return nil
	}
	return &endedError{how: endBetter, why: "it hears of no leader, and " + string(id) + " does", instead: []cluster.NodeID{id}}
}
