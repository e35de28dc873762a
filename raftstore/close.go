package raftstore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
)

const (
	// handOverTimeout bounds how long Close tries to hand leadership over.
	handOverTimeout = time.Second
	// drainTimeout bounds how long Close waits for commands inside Raft.
	drainTimeout = time.Second
	// stopTimeout bounds how long Close waits for Raft. Only a disk or a network
	// that hangs takes so long.
	stopTimeout = 5 * time.Second
)

// Close hands leadership over if possible, stops Raft and waits for every
// goroutine. It never hangs. If something does not stop in time, such as a disk
// that hangs, Close returns ErrNotStopped and leaves the file of the log open.
func (s *Store) Close() error {
	s.closeOnce.Do(func() { s.closeErr = s.close() })
	return s.closeErr
}

func (s *Store) close() error {
	s.handOver()
	s.endLife()
	await.Within(drainTimeout, s.inside.Close) // a late call ends when Raft ends
	stopping := s.raft.Shutdown()
	// The connections are closed now, because Raft would only close them at its
	// end, and it may wait for another node until then.
	s.transport.CloseStreams()
	_ = s.transport.Close()
	stopped := await.Within(stopTimeout, func() {
		_ = stopping.Error() // always nil
		close(s.raftEnded)
		s.stream.wait()
		s.running.Wait()
		s.inside.Close()
	})
	if !stopped {
		return ErrNotStopped
	}
	// A mark that cannot be saved is one that the next start does without.
	_ = s.noteCommitted(s.fsm.applied.Load())
	return s.disk.Close()
}

// handOver gives leadership to another voter, so that the cluster need not notice
// the loss of its leader first.
func (s *Store) handOver() {
	if !s.leadsOthers() || s.Silent() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handOverTimeout)
	defer cancel()
	if err := s.Transfer(ctx); err != nil {
		s.logger.Warn("leadership was not handed over; the others will elect a leader", "err", err)
	}
}

// leadsOthers reports whether this node leads and another voter could lead
// instead.
func (s *Store) leadsOthers() bool { return s.raft.State() == raft.Leader && len(s.otherVoters()) > 0 }

func (s *Store) otherVoters() []cluster.NodeID {
	servers := s.raft.GetConfiguration().Configuration().Servers
	others := lists.Filter(servers, func(srv raft.Server) bool { return srv.Suffrage == raft.Voter && cluster.NodeID(srv.ID) != s.cfg.ID })
	return lists.Map(others, func(srv raft.Server) cluster.NodeID { return cluster.NodeID(srv.ID) })
}

// transfer asks Raft to make another voter the leader: the voter to, or the one
// with the longest log. Raft does not check whether that voter answers, so
// transfer leaves out the voters that are known to be silent.
func (s *Store) transfer(to cluster.NodeID) error {
	if to != "" {
		return s.transferTo(to)
	}
	voters := s.otherVoters()
	if !slices.ContainsFunc(voters, s.silent.is) {
		return s.transferTo("")
	}
	err := errors.New("no other voter answers")
	for _, id := range slices.DeleteFunc(voters, s.silent.is) {
		if err = s.transferTo(id); err == nil || errors.Is(err, ErrClosed) {
			break
		}
	}
	return err
}

// transferTo makes id the leader; "" leaves the choice to Raft. Raft can be busy
// for a moment, so transferTo tries a few times.
func (s *Store) transferTo(id cluster.NodeID) error {
	const tries, pause = 20, 5 * time.Millisecond
	release := func() { s.transport.absent.release(s.raft.CurrentTerm()) }
	release()
	for i := 0; ; i++ {
		var err error
		if id == "" {
			err = s.resultOf(s.raft.LeadershipTransfer())
		} else {
			err = s.resultOf(s.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id)))
		}
		if err != nil {
			release() // this node may lead in a later term by now
		}
		if !errors.Is(err, raft.ErrEnqueueTimeout) || i == tries {
			return err
		}
		if await.For(s.life, pause) != nil {
			return ErrClosed
		}
	}
}
