package peers

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// A node believes the others that it was removed, unless one of them still speaks to it.
func TestDisowned(t *testing.T) {
	gw2, gw3 := cluster.Member{ID: "n-2", Name: "gw2"}, cluster.Member{ID: "n-3", Name: "gw3"}
	p := New(Config{Self: "n-1", Members: func() []cluster.Member { return []cluster.Member{gw2, gw3} }})
	for _, step := range []struct {
		what string
		do   func()
		want bool
	}{
		{"nobody answers", func() { p.heard["n-2"] = &Heard{Err: errors.New("connection refused")} }, false},
		{"one refuses it", func() { p.heard["n-2"] = &Heard{At: time.Now(), Err: cluster.ErrNotMember} }, true},
		{"one refuses it, the other one speaks to it", func() { p.heard["n-3"] = &Heard{At: time.Now()} }, false},
		{"both refuse it", func() { p.heard["n-3"].Err = cluster.ErrNotMember }, true},
		{"they take it back", func() { p.heard["n-2"].Err, p.heard["n-3"].Err = nil, nil }, false},
	} {
		step.do()
		if got := p.Disowned(); got != step.want {
			t.Errorf("%s: disowned is %t", step.what, got)
		}
	}
}

// The names in another member's state are limited in number and length, and made printable.
func TestWhatAMemberLacksIsBounded(t *testing.T) {
	p := New(Config{Self: "n-1"})
	state := &pb.NodeState{Id: "n-2", Lacks: []string{strings.Repeat("ä", maxLackText), "\x1b[2J", "", "", "", "", ""}}
	if err := p.Hear("n-2", state, nil); err != nil {
		t.Fatal(err)
	}
	h, _ := p.Last("n-2")
	got := h.State.GetLacks()
	if len(got) != maxLacks || len(got[0]) != maxLackText || got[1] != "\ufffd[2J" {
		t.Errorf("%d, the first of %d bytes, then %q", len(got), len(got[0]), got[1:])
	}
}

// Back is called when a member is first heard, and once after each longer silence.
func TestSilentMemberIsHeardAgain(t *testing.T) {
	now, back := time.Unix(1000, 0), 0
	p := New(Config{Self: "a", Now: func() time.Time { return now }, Back: func() { back++ }})
	for i, pause := range []time.Duration{0, time.Second, aliveTimeout, aliveTimeout + time.Second, time.Second} {
		now = now.Add(pause)
		if err := p.Hear("b", &pb.NodeState{Id: "b"}, nil); err != nil {
			t.Fatal(err)
		}
		if want := []int{1, 1, 1, 2, 2}[i]; back != want {
			t.Errorf("after %s of silence: back %d times, want %d", pause, back, want)
		}
	}
}

// A member says hello every second, and no call to it succeeds. That is reported after some
// seconds, and until a call succeeds.
func TestAWayThatIsBlockedInOneDirection(t *testing.T) {
	now, blocked := time.Unix(1000, 0), errors.New("connection timed out")
	p := New(Config{Self: "a", Now: func() time.Time { return now }})
	pass := func(d time.Duration, err error) error {
		for end := now.Add(d); now.Before(end); {
			now = now.Add(time.Second)
			if err := p.Hear("b", &pb.NodeState{Id: "b", ClockNs: now.Add(time.Minute).UnixNano()}, nil); err != nil {
				t.Fatal(err)
			}
			p.heard["b"].Err = err
		}
		return p.OneWay("b")
	}
	if err := pass(2*aliveTimeout, blocked); err != nil {
		t.Errorf("a member that has just started is reported: %v", err)
	}
	if err := pass(2*time.Second, blocked); !errors.Is(err, blocked) {
		t.Errorf("a blocked way is not reported: %v", err)
	}
	if ahead, known := p.ClockAhead("b"); !known || ahead != time.Minute {
		t.Errorf("its clock is %v ahead, %v", ahead, known)
	}
	p.heard["b"].Reached = now
	if err := pass(time.Second, blocked); err != nil {
		t.Errorf("one failed call is reported: %v", err)
	}
	if err := pass(time.Minute, nil); err != nil {
		t.Error(err)
	}
	now = now.Add(time.Minute)
	if _, known := p.ClockAhead("b"); known || p.OneWay("b") != nil {
		t.Error("a silent member has neither")
	}
}

// The clock in the middle counts, so one clock that is decades off does no harm if there are two
// others. Of two clocks, the earlier one counts.
func TestTheClockInTheMiddleCounts(t *testing.T) {
	const year = 365 * 24 * time.Hour
	now := time.Unix(1_700_000_000, 0)
	for what, c := range map[string]struct {
		own    time.Duration
		others []time.Duration
		want   time.Duration
	}{
		"alone":                    {own: 50 * year, want: 50 * year},
		"the earlier of two":       {own: 50 * year, others: []time.Duration{time.Second}, want: time.Second},
		"the leader is ahead":      {own: 50 * year, others: []time.Duration{time.Second, 0}, want: time.Second},
		"another is":               {others: []time.Duration{50 * year, time.Second}, want: time.Second},
		"one is behind":            {own: time.Second, others: []time.Duration{-50 * year, 2 * time.Second}, want: time.Second},
		"two of five":              {own: 50 * year, others: []time.Duration{50 * year, 0, time.Second, 2 * time.Second}, want: 2 * time.Second},
		"an even number, half off": {own: 50 * year, others: []time.Duration{50 * year, 0, time.Second}, want: time.Second},
	} {
		p := New(Config{Now: func() time.Time { return now.Add(c.own) }})
		p.cfg.Members = func() (all []cluster.Member) {
			for id := range p.heard {
				all = append(all, cluster.Member{ID: id})
			}
			return all
		}
		for i, off := range c.others { // each said so a second ago
			p.heard[cluster.NodeID(rune('a'+i))] = &Heard{
				At: p.cfg.Now().Add(-time.Second), State: &pb.NodeState{ClockNs: now.Add(off - time.Second).UnixNano()},
			}
		}
		p.heard["dead"] = &Heard{At: p.cfg.Now().Add(-time.Hour), State: &pb.NodeState{}}
		if got := p.Clock().Sub(now); got != c.want {
			t.Errorf("%s: %v, want %v", what, got, c.want)
		}
	}
}
