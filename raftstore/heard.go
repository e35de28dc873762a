package raftstore

import (
	"context"
	"sync"
	"time"

	"github.com/gatesync/gatesync/pulse"
)

// verifyWithin bounds how long a leader waits until a majority confirms that it
// still leads. verifyFresh is how long that answer is used.
const (
	verifyWithin = 500 * time.Millisecond
	verifyFresh  = 200 * time.Millisecond
)

// led is the time at which a majority last confirmed that this node leads. One
// question is open at a time. It ends with Raft's answer, at the latest when the
// lease ends.
type led struct {
	mu      sync.Mutex
	at      time.Time
	pending chan struct{} // closed when the question under way is answered
}

// verifyLeader asks a majority whether this node still leads, and passes on the
// answer. It returns false if the store is closing.
func (s *Store) verifyLeader(told func(error)) bool {
	s.entering.RLock()
	defer s.entering.RUnlock()
	if s.isClosing() {
		return false
	}
	s.inside.Add(1)
	go func() {
		defer s.inside.Done()
		told(s.raft.VerifyLeader().Error())
	}()
	return true
}

// askEvery is how often askRaft probes Raft.
const askEvery = 10 * time.Second

// askRaft asks Raft's own goroutine again and again. Any answer will do. While that
// goroutine stands still, this loop does, too, and its pulse tells.
func (s *Store) askRaft(ctx context.Context) {
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	for {
		pulse.Busy(ctx, pulse.Short)
		answered := make(chan struct{})
		if !s.verifyLeader(func(error) { close(answered) }) {
			return
		}
		select {
		case <-s.closing:
			return
		case <-answered:
		}
		pulse.Idle(ctx)
		select {
		case <-s.closing:
			return
		case <-tick.C:
		}
	}
}

// latest returns when this node last certainly led. It asks again unless the last
// answer is fresh.
func (l *led) latest(verify func(told func(error)) bool) time.Time {
	l.mu.Lock()
	if time.Since(l.at) < verifyFresh {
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
	timer := time.NewTimer(verifyWithin)
	defer timer.Stop()
	select {
	case <-wait:
	case <-timer.C:
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at
}

// told stores the answer to the open question.
func (l *led) told(answered chan struct{}, asked time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.at = asked
	}
	l.pending = nil
	close(answered)
}
