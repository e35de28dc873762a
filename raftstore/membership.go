package raftstore

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// These methods change which nodes are in Raft's configuration. They work on the
// leader alone. Any other node returns a *cluster.NotLeaderError. Each call may
// be repeated. The machine keeps the members of the cluster (PutMember,
// RemoveMember).

// AddNonVoter lets a node receive the log. A voter stays a voter.
func (s *Store) AddNonVoter(ctx context.Context, id cluster.NodeID) error {
	return s.reconfigure(ctx, func() raft.Future {
		return s.raft.AddNonvoter(raft.ServerID(id), raft.ServerAddress(id), 0, s.cfg.Tuning.RPC)
	})
}

// catchUpTimeout bounds how long Promote waits for the new voter's disk.
const catchUpTimeout = 3 * time.Second

// Promote makes a non-voter a voter. Its vote counts at once, so it must have stored the
// whole log before. A member whose disk is full or hangs still answers, and with its vote
// nothing more might be committed.
func (s *Store) Promote(ctx context.Context, id cluster.NodeID) error {
	if s.raft.State() != raft.Leader {
		return s.notLeader()
	}
	switch s.role(id) {
	case cluster.Voter:
		return nil
	case "":
		return fmt.Errorf("promote %s: it does not receive the log yet; add it as a non-voter first", id)
	}
	if index := s.raft.LastIndex(); !s.transport.announcer.await(ctx, raft.ServerID(id), index, catchUpTimeout) {
		return fmt.Errorf("promote %s: it has not stored the log up to entry %d", id, index)
	}
	s.voting.Lock()
	defer s.voting.Unlock()
	if s.barredFromVoting(id) {
		return fmt.Errorf("promote %s: an operator has demoted or removed it", id)
	}
	return s.reconfigure(ctx, func() raft.Future {
		return s.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(id), 0, s.cfg.Tuning.RPC)
	})
}

// barredFromVoting reports whether the log says that a node must not vote. That may have been
// committed after the caller of Promote made its decision.
func (s *Store) barredFromVoting(id cluster.NodeID) bool {
	if m, ok := cluster.Find(s.machine.Members(), id); ok {
		return m.Wish == cluster.NonVoter || m.Role == cluster.Follower
	}
	return s.machine.Removed(id) || s.Format() >= machine.UnattendedFormat // it was forgotten
}

// Demote makes a voter a non-voter. A leader cannot demote itself: it hands
// leadership over and returns a *cluster.NotLeaderError, and the caller asks the
// new leader.
func (s *Store) Demote(ctx context.Context, id cluster.NodeID) error {
	if err := s.yield(ctx, id); err != nil {
		return err
	}
	s.voting.Lock()
	defer s.voting.Unlock()
	return s.reconfigure(ctx, func() raft.Future {
		return s.raft.DemoteVoter(raft.ServerID(id), 0, s.cfg.Tuning.RPC)
	})
}

// Remove removes a node from Raft's configuration. For the leader itself, see
// Demote. The node stays a member until RemoveMember is committed.
func (s *Store) Remove(ctx context.Context, id cluster.NodeID) error {
	if err := s.yield(ctx, id); err != nil {
		return err
	}
	return s.reconfigure(ctx, func() raft.Future {
		return s.raft.RemoveServer(raft.ServerID(id), 0, s.cfg.Tuning.RPC)
	})
}

// Transfer makes another voter that answers the leader.
func (s *Store) Transfer(ctx context.Context) error { return s.TransferTo(ctx, "") }

// TransferTo makes this voter the leader; "" leaves the choice to Raft.
func (s *Store) TransferTo(ctx context.Context, id cluster.NodeID) error {
	if s.raft.State() != raft.Leader {
		return s.notLeader()
	}
	if id == s.cfg.ID {
		return nil
	}
	if err := s.wait(ctx, func() error { return s.transfer(id) }); err != nil {
		return fmt.Errorf("hand leadership over: %w", err)
	}
	return nil
}

// yield hands leadership over if id is this node.
func (s *Store) yield(ctx context.Context, id cluster.NodeID) error {
	if id != s.cfg.ID || s.raft.State() != raft.Leader {
		return nil
	}
	if err := s.Transfer(ctx); err != nil {
		return err
	}
	return s.notLeader()
}

func (s *Store) role(id cluster.NodeID) cluster.Role {
	srv, _ := cluster.Find(serversOf(s.raft.GetConfiguration().Configuration()), id)
	return srv.Role
}

// reconfigure waits for a change of Raft's configuration to be committed.
func (s *Store) reconfigure(ctx context.Context, begin func() raft.Future) error {
	if s.raft.State() != raft.Leader {
		return s.notLeader()
	}
	return s.wait(ctx, func() error { return s.fromRaft(s.resultOf(begin())) })
}

// wait runs f, which waits for Raft, until ctx ends. f itself ends with Raft.
func (s *Store) wait(ctx context.Context, f func() error) error {
	back := make(chan error, 1)
	if !s.inside.Go(func() { back <- f() }) {
		return ErrClosed
	}
	select {
	case err := <-back:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
