package raftstore

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/gatesync/gatesync/internal/base/periodic"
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
	question singleflight.Group

	mu sync.Mutex
	at time.Time
}

func (l *leadershipCheck) confirmedAt() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at
}

func (l *leadershipCheck) confirm(at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.at = at
}

// verifyLeader asks a majority whether this node still leads. It fails if the store is closing.
func (s *Store) verifyLeader() error {
	return s.wait(s.life, func() error { return s.resultOf(s.raft.VerifyLeader()) })
}

// raftProbeInterval is how often probeRaft probes Raft.
const raftProbeInterval = 10 * time.Second

// probeRaft sends a request to the main goroutine of Raft at an interval. Any answer will do. While that
// goroutine is stuck, this loop is stuck, too, and is reported.
func (s *Store) probeRaft(ctx context.Context) {
	periodic.Every(ctx, raftProbeInterval, func() { _ = s.verifyLeader() })
}

// latest returns when this node last certainly led. It asks again unless the last
// answer is fresh.
func (l *leadershipCheck) latest(verify func() error) time.Time {
	if at := l.confirmedAt(); time.Since(at) < verifyTTL {
		return at
	}
	answered := l.question.DoChan("", func() (any, error) {
		asked := time.Now()
		err := verify()
		if err == nil {
			l.confirm(asked)
		}
		return nil, err
	})
	select {
	case <-answered:
	case <-time.After(verifyTimeout):
	}
	return l.confirmedAt()
}
