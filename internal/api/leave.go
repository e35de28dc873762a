package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/members/leader"
	"github.com/gatesync/gatesync/internal/trees"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/term"
)

const (
	// leaveOnStopTimeout leaves time to stop within the 30 s that Kubernetes allows by default.
	leaveOnStopTimeout = 20 * time.Second
	// leaveQuorumTimeout is how long a leaving node waits for a leader.
	leaveQuorumTimeout = 6 * time.Second
	// firstMemberDelay is how long the member that should be the last one waits before it leaves on
	// a signal. When all nodes are stopped, their signals do not arrive at the same moment.
	firstMemberDelay = 3 * time.Second
	// leftStopTimeout is how long a node that has left waits for the caller to stop it with Drain.
	// Stopping at once could cut off the answer.
	leftStopTimeout = 3 * time.Second
	departInterval  = 200 * time.Millisecond
)

// ErrStays reports that a node cannot leave, because no other member could take its place.
var ErrStays = errors.New("this node stays a member")

// Leaving is the state of this node's departure. It is safe for concurrent use.
type Leaving struct {
	// Save records that the node leaves, before the cluster does. It may be nil, and is set before the first use.
	Save func() error

	seeds      []string
	attempting chan struct{} // held by the one attempt that runs
	departing  atomic.Bool
	left       atomic.Bool
	stop       await.Signal
}

// NewLeaving returns the Leaving of a member.
func NewLeaving(seeds []string) *Leaving {
	return &Leaving{seeds: seeds, attempting: make(chan struct{}, 1), stop: await.NewSignal()}
}

// Departing reports whether this node is leaving or has left.
func (l *Leaving) Departing() bool { return l.departing.Load() }

// Stop wakes the daemon when the node has left.
func (l *Leaving) Stop() <-chan struct{} { return l.stop }

// Leave implements pb.LocalServer.
func (s *localService) Leave(ctx context.Context, req *pb.LeaveRequest) (*pb.LeaveResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(req.GetTimeoutNs()))
	defer cancel()
	res := &pb.LeaveResponse{}
	for _, t := range s.cfg.Trees.All() {
		conflicts, err := countConflicts(ctx, t)
		if err != nil && !req.GetForce() {
			return nil, err
		}
		res.Conflicts += uint64(conflicts)
	}

	mode := leaveIfNothingIsLost
	if req.GetForce() {
		mode = leaveAnyway
	}
	if err := s.leave(ctx, mode); err != nil {
		return nil, err
	}
	time.AfterFunc(leftStopTimeout, s.cfg.Leaving.stop.Send)
	return res, nil
}

// leaveMode says what a node does about edits that only it has.
type leaveMode uint8

const (
	leaveIfNothingIsLost leaveMode = iota // it stays as it is
	leaveAnyway
	// leaveAtStop gives up the vote in any case, because the daemon stops. With such edits the node stays a member,
	// so the cluster reports it as missing, and its next start still treats them as edits.
	leaveAtStop
)

// LeaveOnStop takes a node out of the cluster before its daemon stops, unless it has the only copy of an edit.
func LeaveOnStop(ctx context.Context, cfg LocalConfig) error {
	ctx, cancel := context.WithTimeout(ctx, leaveOnStopTimeout)
	defer cancel()
	s := &localService{cfg: cfg}
	living := slices.DeleteFunc(cfg.Log.Members(), func(m cluster.Member) bool { return !cfg.Peers.Alive(m.ID) })
	if len(living) > 1 && !cfg.Leaving.Departing() && leader.FirstMember(living, cfg.Leaving.seeds).ID == cfg.Self {
		if err := await.For(ctx, firstMemberDelay); err != nil {
			return err
		}
	}
	return s.leave(ctx, leaveAtStop)
}

// leave takes this node out of the cluster. After an error it is still a member.
func (s *localService) leave(ctx context.Context, mode leaveMode) error {
	l := s.cfg.Leaving
	select {
	case l.attempting <- struct{}{}:
		defer func() { <-l.attempting }()
	case <-ctx.Done():
		return fmt.Errorf("another attempt to leave is still running: %w", ctx.Err())
	}
	if l.left.Load() {
		return nil
	}
	defer func() { l.departing.Store(l.left.Load()) }()
	if err := s.checkLeaving(ctx); err != nil {
		return err
	}

	force := mode != leaveIfNothingIsLost
	l.departing.Store(force) // without force, edits may still prevent it, and the vote stays until that is known
	settle := s.editCommitter(force)
	if err := settle(ctx); err != nil {
		return err
	}
	l.departing.Store(true)
	s.cfg.Peers.RefreshWithin(ctx, departInterval)
	req := &pb.DepartRequest{}
	if err := s.depart(ctx, req); err != nil {
		return err
	}
	if err := settle(ctx); err != nil { // the gateway may have written meanwhile
		return err
	}
	if mode == leaveAtStop {
		if err := s.checkOnlyCopies(ctx); err != nil {
			return err
		}
	}
	if l.Save != nil {
		if err := l.Save(); err != nil {
			return fmt.Errorf("this node cannot store that it leaves: %w", err)
		}
	}
	req.Commit = true
	if err := s.depart(ctx, req); err != nil {
		return err
	}
	l.left.Store(true)
	return nil
}

// checkLeaving returns the reason why this node cannot leave now, or nil.
func (s *localService) checkLeaving(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaveQuorumTimeout)
	defer cancel()
	if err := s.cfg.Log.Barrier(ctx); err != nil {
		return fmt.Errorf("this node cannot leave: %w", s.explain(err))
	}
	return nil
}

// editCommitter returns the function that commits this node's edits. With force, that function takes
// a third of the remaining time at most, never fails, and does not try again after a failure.
func (s *localService) editCommitter(force bool) func(context.Context) error {
	failed := false
	return func(ctx context.Context) error {
		if !force {
			err := s.commitEdits(ctx)
			if err == nil {
				err = s.checkOnlyCopies(ctx)
			}
			if err != nil {
				return refused("%v. This node stays a member; --force leaves without these changes", err)
			}
			return nil
		}
		if end, ok := ctx.Deadline(); ok && !failed {
			ctx, cancel := context.WithTimeout(ctx, time.Until(end)/3)
			defer cancel()
			if err := s.commitEdits(ctx); err != nil {
				failed = true
				s.cfg.Logger.Warn("some changes are not committed; they stay in this node's trees", "err", err)
			}
		}
		return nil
	}
}

// commitEdits waits until the edits in all trees are committed. It fails if a guard holds some.
func (s *localService) commitEdits(ctx context.Context) error {
	all, err := s.cfg.Trees.Ready(ctx, nil)
	if err != nil {
		return err
	}
	var errs []error
	for _, t := range all {
		if st, err := s.waits().Settle(ctx, t); err != nil {
			errs = append(errs, fmt.Errorf("tree %s: %w", t.Config.Name, err))
		} else if _, what := trees.Waiting(st); what != "" {
			errs = append(errs, fmt.Errorf("tree %s: a decision is needed: %s (see `gatesync held`)", t.Config.Name, what))
		}
	}
	return errors.Join(errs...)
}

// depart asks the leader until it has nothing to wait for. It keeps the revision in req, so that
// further writes do not move the goal.
func (s *localService) depart(ctx context.Context, req *pb.DepartRequest) error {
	waits, led := "the leader does not answer", time.Now()
	for {
		var res *pb.DepartResponse
		err := s.callLeader(ctx, term.CommitWithin, func(ctx context.Context, conn *grpc.ClientConn) (err error) {
			res, err = pb.NewDepartureClient(conn).Depart(ctx, req)
			return err
		})
		switch {
		case req.GetCommit() && (errors.Is(err, cluster.ErrNotMember) || !cluster.Contains(s.cfg.Log.Members(), s.cfg.Self)):
			return nil // the leader has cut the connection before its answer arrived
		case err != nil && !passing(err) && ctx.Err() == nil:
			return err
		case err != nil:
		case res.GetStays() != "":
			return fmt.Errorf("%w: %s", ErrStays, res.GetStays())
		default:
			waits = res.GetWaits()
			req.Revision = res.GetRevision()
			if waits == "" {
				return nil
			}
		}
		if s.cfg.Log.Quorum() {
			led = time.Now()
		} else if time.Since(led) > leaveQuorumTimeout {
			return fmt.Errorf("this node cannot leave: %w", s.noQuorum())
		}
		if await.For(ctx, departInterval) != nil {
			return fmt.Errorf("this node has not left in time, because %s: %w", waits, ctx.Err())
		}
	}
}
