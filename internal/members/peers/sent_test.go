package peers

import (
	"testing"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestAStateThatAPauseHasDelayedKeepsItsAge(t *testing.T) {
	const ahead = time.Hour
	now := time.Unix(1000, 0)
	p := New(Config{Self: "a", Now: func() time.Time { return now }})

	for _, step := range []struct {
		what             string
		pause, lag, want time.Duration // lag is by how much its clock is behind its usual reading
	}{
		{"the first state", 0, 0, 0},
		{"a state that was on its way", 10 * time.Second, 9 * time.Second, 9 * time.Second},
		{"the next one that was", time.Millisecond, 8 * time.Second, 8 * time.Second},
		{"a fresh one", time.Millisecond, 0, 0},
		{"a fresh one after a pause", time.Minute, 0, 0},
		{"a clock that was set back in a pause", time.Minute, time.Minute, time.Minute},
		{"that clock a second later", time.Second, time.Minute, 0},
		{"a clock that was set ahead in a pause", time.Minute, -time.Hour, 0},
	} {
		now = now.Add(step.pause)
		if err := p.Hear("b", &pb.NodeState{Id: "b", ClockNs: now.Add(ahead - step.lag).UnixNano()}, nil); err != nil {
			t.Fatal(err)
		}

		if h, _ := p.Last("b"); now.Sub(h.Sent()) != step.want {
			t.Errorf("%s is %s old, want %s", step.what, now.Sub(h.Sent()), step.want)
		}
	}
}
