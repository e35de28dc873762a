package raftstore

import (
	"context"
	"sync"
	"time"

	"github.com/gatesync/gatesync/pulse"
)

// verifyTimeout bounds how long a leader waits until a majority confirms that it
// still leads. verifyTTL is how long that answer is used.
const (
	verifyTimeout = 500 * time.Millisecond
	verifyTTL     = 200 * time.Millisecond
)

// leadershipCheck is the time at which a majority last confirmed that this node leads. One
// question is open at a time. It ends with Raft's answer, at the latest when the
// lease ends.
type leadershipCheck struct {
	mu      sync.Mutex
	at      time.Time
	pending chan struct{} // closed when the question under way is answered
}

// verifyLeader asks a majority whether this node still leads, and passes on the
// answer. It returns false if the store is closing.
func (s *Store) verifyLeader(told func(error)) bool {
	return s.goInside(func() { told(s.raft.VerifyLeader().Error()) })
}

// raftProbeInterval is how often probeRaft probes Raft.
const raftProbeInterval = 10 * time.Second

// probeRaft sends a request to the main goroutine of Raft at an interval. Any answer will do. While that
// goroutine is stuck, this loop is stuck, too, and is reported.
func (s *Store) probeRaft(ctx context.Context) {
	pulse.Busy(ctx, pulse.Short)
	for open := true; open; open = s.pause(ctx, raftProbeInterval) {
		answered := make(chan struct{})
		if !s.verifyLeader(func(error) { close(answered) }) {
			return
		}
		select {
		case <-s.closing:
			return
		case <-answered:
		}
	}
}

// latest returns when this node last certainly led. It asks again unless the last
// answer is fresh.
func (l *leadershipCheck) latest(verify func(told func(error)) bool) time.Time {
	l.mu.Lock()
	if time.Since(l.at) < verifyTTL {
		defer l.mu.Unlock()
		return l.at
	}
	if l.pending == nil {
		answered, asked := make(chan struct{}), time.Now()
		l.pending = answered
		if !verify(func(err error) { l.told(answered, asked, err) }) {
			l.pending = nil
			defer l.mu.Unlock()
			return l.at
		}
	}
	wait := l.pending
	l.mu.Unlock()
	select {
	case <-wait:
	case <-time.After(verifyTimeout):
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at
}

// told stores the answer to the open question.
func (l *leadershipCheck) told(answered chan struct{}, asked time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.at = asked
	}
	l.pending = nil
	close(answered)
}
