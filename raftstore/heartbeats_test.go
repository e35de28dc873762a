package raftstore

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/transport/linkstate"
)

func TestAStandInAnswerConfirmsNoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 800 * time.Millisecond
		var cut atomic.Bool
		h := heartbeats{
			lease: 500 * time.Millisecond, newest: map[raft.ServerID]*heartbeat{}, confirmed: map[raft.ServerID]confirmation{},
		}
		h.send = func(_ raft.ServerID, _ raft.ServerAddress, _ *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
			if cut.Load() {
				time.Sleep(time.Minute)
				return io.EOF
			}
			time.Sleep(roundTrip)
			answer.Success = true
			return nil
		}
		defer h.running.Close()
		beat := func() bool {
			answer, err := h.beat("b", "b", &raft.AppendEntriesRequest{Term: 1})
			return err == nil && answer.Success
		}
		confirmed := func() time.Time { return h.confirmedAt("a", []raft.Server{{ID: "a"}, {ID: "b"}, {ID: "c"}}, 1) }

		sent := time.Now()
		if !beat() || time.Since(sent) >= h.lease || !confirmed().IsZero() {
			t.Fatalf("before the answer: confirmed at %v, after %s", confirmed(), time.Since(sent))
		}

		time.Sleep(roundTrip)
		cut.Store(true)
		for cutAt := time.Now(); beat(); time.Sleep(h.lease / 5) {
			if time.Since(cutAt) > 2*h.lease {
				t.Fatal("the lease is renewed for a member that is overdue")
			}
		}
		if !confirmed().Equal(sent) {
			t.Errorf("confirmed at %v, want %v", confirmed(), sent)
		}
	})
}

func TestStandInAnswersEndForAMemberThatFails(t *testing.T) {
	const far, lease = 800 * time.Millisecond, 500 * time.Millisecond
	for name, c := range map[string]struct {
		stewards                    bool
		roundTrip, failsAfter, want time.Duration
	}{
		"silent":                      {false, far, time.Minute, 2*lease + 4*far},
		"refuses each connection":     {false, far, far, 2*lease + 4*far},
		"silent beside a steward":     {true, far, time.Minute, 2 * lease},
		"the same on a local network": {true, time.Millisecond, time.Minute, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := heartbeats{lease: lease, links: &linkstate.Links{}, newest: map[raft.ServerID]*heartbeat{}}
			h.strict.Store(c.stewards)
			h.links.To("b").NoteRoundTrip(c.roundTrip)
			h.send = func(raft.ServerID, raft.ServerAddress, *raft.AppendEntriesRequest, *raft.AppendEntriesResponse) error {
				time.Sleep(c.failsAfter)
				return io.EOF
			}
			defer h.running.Close()

			var last time.Duration
			for begun := time.Now(); time.Since(begun) < time.Minute; {
				if _, err := h.beat("b", "b", &raft.AppendEntriesRequest{Term: 1}); err == nil {
					last = time.Since(begun)
				}
			}
			if last > c.want || last < c.want-lease/2 {
				t.Errorf("%s: the last answer came after %s, want %s", name, last, c.want)
			}
		})
	}
}

func TestAMemberThatHasJustAnsweredGetsNoHeartbeat(t *testing.T) {
	const lease, pace = 500 * time.Millisecond, 100 * time.Millisecond
	for name, c := range map[string]struct {
		stewards       bool
		roundTrip, gap time.Duration
	}{
		"on a local network": {false, time.Millisecond, 3 * pace},
		"beside a steward":   {true, time.Millisecond, pace},
		"on a slow link":     {false, 200 * time.Millisecond, pace},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := heartbeats{
				lease: lease, links: &linkstate.Links{},
				newest: map[raft.ServerID]*heartbeat{}, confirmed: map[raft.ServerID]confirmation{},
			}
			h.strict.Store(c.stewards)
			h.links.To("b").NoteRoundTrip(c.roundTrip)
			var sent []time.Time
			h.send = func(_ raft.ServerID, _ raft.ServerAddress, _ *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
				sent = append(sent, time.Now())
				answer.Success = true
				return nil
			}
			defer h.running.Close()

			for range 4 {
				if answer, err := h.beat("b", "b", &raft.AppendEntriesRequest{Term: 1}); err != nil || !answer.Success {
					t.Fatalf("%s: %+v, %v", name, answer, err)
				}
				time.Sleep(pace)
			}
			if len(sent) < 2 || sent[1].Sub(sent[0]) != c.gap {
				t.Errorf("%s: sent at %v, want a gap of %s", name, sent, c.gap)
			}
		})
	}
}
