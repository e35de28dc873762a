package raftstore

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
)

// follow watches for changes of the leader until the store closes. It wakes the
// watchers, and waits until this node has everything that was committed when the
// leader was found.
func (s *Store) follow(ctx context.Context) {
	news := make(chan raft.Observation, 8) // if it is full, nothing is lost, because the state is read again anyway
	observer := raft.NewObserver(news, false, func(o *raft.Observation) bool {
		switch data := o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			return true
		case raft.FailedHeartbeatObservation:
			s.silent.Store(cluster.NodeID(data.PeerID), true)
		case raft.ResumedHeartbeatObservation:
			s.silent.Delete(cluster.NodeID(data.PeerID))
		}
		return false
	})
	s.raft.RegisterObserver(observer)
	defer s.raft.DeregisterObserver(observer)

	stop := func() {} // stops the present catchUp; each leader begins another one
	defer func() { stop() }()
	leader := cluster.NodeID("")
	for first := true; ; first = false {
		pulse.Busy(ctx, pulse.Short)
		_, elected := s.raft.LeaderWithID() // Leader can change without news
		if id := cluster.NodeID(elected); id != leader || first {
			stop()
			s.caughtUp.Store(false)
			s.silent.Clear() // each leader sends heartbeats of its own
			if id != "" {
				s.logger.Info("the log has a leader", "leader", id, "self", id == s.cfg.ID)
			} else if !first {
				s.logger.Warn("the log has no leader; writes wait until a majority of the voters answers")
			}
			leader, stop = id, s.beginCatchUp(id != "")
		}
		s.leaders.Send()
		s.watchers.notify()
		pulse.Idle(ctx)
		select {
		case <-news:
		case <-s.life.Done():
			return
		}
	}
}

// beginCatchUp runs catchUp until stop is called.
func (s *Store) beginCatchUp(led bool) (stop func()) {
	if !led {
		return func() {}
	}
	return periodic.InBackground(context.Background(), s.catchUp)
}

// catchUp waits until this node has applied everything that was committed when it
// was called. On a new leader, its barrier also commits the entries of earlier
// leaders.
func (s *Store) catchUp(ctx context.Context) {
	fed, err := s.fedUp(ctx)
	if !fed {
		err = s.Barrier(ctx)
	}
	if err == nil && s.Diverged() == "" {
		s.endRebuild()
		s.caughtUp.Store(true)
		s.watchers.notify()
	}
}

// silentPeers holds the nodes that did not answer the latest heartbeat of this
// leader. Safe for concurrent use.
type silentPeers struct{ sync.Map }

func (s *silentPeers) is(id cluster.NodeID) bool {
	_, silent := s.Load(id)
	return silent
}
