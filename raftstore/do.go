package raftstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/lease"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// Do commits a command from any node and returns its outcome. It sends the
// command to the leader, and tries again when the leader changes, until ctx ends.
// The error then says why, and is cluster.ErrNoQuorum if no majority has
// answered. It is cluster.ErrNotCommitted if the command is in no log. After any
// other error the command may be committed, now or later. All commands may be
// repeated, because the machine recognises a retry. Do writes the command in the
// active format and adds this node's time if the command has none.
func (s *Store) Do(ctx context.Context, cmd *pb.Command) (*pb.Outcome, error) {
	stamp(cmd)
	out, _, err := s.do(ctx, cmd)
	return out, err
}

// stamp gives a command the time of its author's clock, unless it has one.
func stamp(cmd *pb.Command) {
	if cmd.GetTimeNs() == 0 {
		cmd.TimeNs = time.Now().UnixNano()
	}
}

// do is Do, with the index of the log entry.
func (s *Store) do(ctx context.Context, cmd *pb.Command) (*pb.Outcome, uint64, error) {
	retry := backoff.Backoff{First: 10 * time.Millisecond, Max: 200 * time.Millisecond}
	nowhere := true // true while no attempt can have left the command in a log
	end := func(err error) error {
		if nowhere {
			return cluster.NotCommitted(err)
		}
		return cluster.OutcomeUnknown(err)
	}
	for {
		if nowhere {
			cmd.Format = s.machine.Format()
		}
		changed := s.leaders.Next()
		out, index, err := s.attempt(ctx, cmd)
		if err == nil {
			return out, index, nil
		}
		nowhere = nowhere && leftNothing(err)
		if errors.Is(err, ErrClosed) || errors.As(err, new(*TooLargeError)) {
			return nil, 0, end(err)
		}
		select {
		case <-changed:
		case <-time.After(retry.Next()):
		case <-s.life.Done():
			return nil, 0, end(ErrClosed)
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return nil, 0, end(s.givenUp(ctx.Err(), err))
		}
	}
}

// leftNothing reports whether a failed attempt has certainly left nothing in any
// log. A node that does not lead refuses a command before it writes.
func leftNothing(err error) bool {
	return errors.Is(err, cluster.ErrNotCommitted) || errors.As(err, new(*cluster.NotLeaderError))
}

// givenUp returns the error for a command that was not committed in time.
func (s *Store) givenUp(ended, last error) error {
	if !s.Quorum() || errors.Is(last, cluster.ErrNoQuorum) {
		return fmt.Errorf("%w (%w)", cluster.ErrNoQuorum, ended)
	}
	return fmt.Errorf("not committed in time: %w (last attempt: %w)", ended, last)
}

// attempt tries once, with the present leader. It ends when the leader changes.
func (s *Store) attempt(ctx context.Context, cmd *pb.Command) (*pb.Outcome, uint64, error) {
	if s.raft.State() == raft.Leader {
		return s.ApplyLocal(ctx, cmd)
	}
	if err := s.checkFormat(cmd); err != nil {
		return nil, 0, err
	}
	leader, known := s.Leader()
	if !known || leader == s.cfg.ID || s.cfg.Forward == nil {
		return nil, 0, s.notLeader()
	}
	if size := proto.Size(cmd); size > machine.MaxEntry {
		return nil, 0, cluster.NotCommitted(&TooLargeError{Size: size, Limit: machine.MaxEntry})
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.life, cancel)()
	// The attempt ends with the leadership, because a former leader may never answer.
	defer periodic.InBackground(ctx, func(ctx context.Context) {
		defer cancel()
		_ = await.Change(ctx, s.leaders.Next, func() bool {
			now, _ := s.Leader()
			return now != leader
		})
	})()
	out, index, err := s.cfg.Forward.Forward(ctx, leader, cmd)
	if err == nil {
		s.transport.traffic.sent.Add(int64(proto.Size(cmd)))
	}
	return out, index, err
}

// ApplyLocal commits a command if this node leads, and otherwise returns a
// *cluster.NotLeaderError. The leader offers it to all other nodes. It returns
// the outcome and the index of the log entry when the machine has applied the
// entry. After an error that is neither this one nor cluster.ErrNotCommitted, the
// command may be committed.
func (s *Store) ApplyLocal(ctx context.Context, cmd *pb.Command) (*pb.Outcome, uint64, error) {
	if author := cmd.GetPropose().GetId().GetNode(); author != "" && author != string(s.cfg.ID) {
		s.transport.traffic.received.Add(int64(proto.Size(cmd)))
	}
	stamp(cmd)
	entry, err := proto.Marshal(cmd)
	if err != nil {
		return nil, 0, cluster.NotCommitted(fmt.Errorf("write a command: %w", err))
	}
	if len(entry) > machine.MaxEntry {
		return nil, 0, cluster.NotCommitted(&TooLargeError{Size: len(entry), Limit: machine.MaxEntry})
	}
	if s.raft.State() != raft.Leader || s.Silent() || !s.cfg.MayLead() {
		return nil, 0, s.notLeader()
	}
	if err := s.checkFormat(cmd); err != nil {
		return nil, 0, err
	}
	if lock := s.withheldLock(cmd.GetPutLock()); lock != nil {
		return &pb.Outcome{Lock: lock}, 0, nil
	}
	if err := s.room(); err != nil {
		return nil, 0, cluster.NotCommitted(err)
	}
	answer, err := s.enter(ctx, entry)
	if err != nil {
		return nil, 0, cluster.NotCommitted(err)
	}
	select {
	case a := <-answer:
		return a.outcome, a.index, a.err
	case <-ctx.Done():
		return nil, 0, ctx.Err()
	case <-s.life.Done():
		return nil, 0, ErrClosed
	}
}

// withheldLock returns the answer to a request for a lock that this leader may not grant yet, or nil.
func (s *Store) withheldLock(req *pb.PutLock) *pb.Lock {
	if req == nil || s.cfg.MayLackLockHolder == nil || !s.cfg.MayLackLockHolder() {
		return nil
	}
	return lease.Withhold(req, lists.Named(s.Locks(), req.GetLock().GetName()))
}

type answer struct {
	outcome *pb.Outcome
	index   uint64
	err     error
}

// enter gives an entry to Raft. A goroutine waits for each answer, because Raft's
// futures know no context. The channel slots bounds their number.
func (s *Store) enter(ctx context.Context, entry []byte) (<-chan answer, error) {
	select {
	case s.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-s.life.Done():
		return nil, ErrClosed
	}
	to := make(chan answer, 1)
	begun := s.inside.Go(func() {
		defer func() { <-s.slots }()
		s.pending.Add(1)
		a := s.apply(entry)
		to <- a
		if s.pending.Add(-1) == 0 && a.err == nil {
			s.spread()
		}
	})
	if !begun {
		<-s.slots
		return nil, ErrClosed
	}
	return to, nil
}

func (s *Store) apply(entry []byte) answer {
	future := s.raft.Apply(entry, 0)
	if err := s.resultOf(future); err != nil {
		return answer{err: s.fromRaft(err)}
	}
	out, ok := future.Response().(*pb.Outcome)
	if !ok {
		return answer{err: fmt.Errorf("the machine answered with a %T", future.Response())}
	}
	return answer{outcome: out, index: future.Index()}
}

// spread lets the other nodes learn at once what is committed. They learn it with the next
// entry anyway.
func (s *Store) spread() {
	var entry raft.Log
	if err := s.logs.GetLog(s.raft.CommitIndex(), &entry); err == nil {
		s.transport.announcer.committed(entry.Index, entry.Term)
	}
}

func (s *Store) notLeader() error {
	leader, _ := s.Leader()
	if leader == s.cfg.ID {
		leader = "" // it is becoming the leader, or ceases to be it
	}
	return &cluster.NotLeaderError{Leader: leader}
}

// fromRaft turns Raft's errors into those of this package and of package cluster.
func (s *Store) fromRaft(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrRaftShutdown):
		return ErrClosed
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return s.notLeader()
	case errors.Is(err, raft.ErrLeadershipLost):
		return fmt.Errorf("the leader was lost before it answered: %w", err)
	}
	return err
}
