package peers

import (
	"io"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport/linkstate"
)

func TestOnlyOneOfTwoMembersCallsEachSecond(t *testing.T) {
	now := time.Now()
	ago := func(seconds time.Duration) time.Time { return now.Add(-seconds * time.Second) }
	usual := Heard{called: ago(1), Reached: ago(3)}

	for name, c := range map[string]struct {
		member       cluster.NodeID
		heard        Heard
		otherMembers int
		roundTrip    time.Duration
		leaves       bool
	}{
		"it calls":              {"a", usual, 2, 0, true},
		"it has the larger id":  {"c", usual, 2, 0, false},
		"in a pair":             {"a", usual, 1, 0, false},
		"on a slow link":        {"a", usual, 2, time.Second, false},
		"it has missed a call":  {"a", Heard{called: ago(2), Reached: ago(3)}, 2, 0, false},
		"the own call is due":   {"a", Heard{called: ago(1), Reached: ago(4)}, 2, 0, false},
		"the own call has died": {"a", Heard{called: ago(1), Reached: ago(3), Err: io.EOF}, 2, 0, false},
		"it stops":              {"a", Heard{called: ago(1), Reached: ago(3), State: &pb.NodeState{Stopping: true}}, 2, 0, false},
	} {
		p := New(Config{Self: "b", Links: &linkstate.Links{}, Now: func() time.Time { return now }})
		p.cfg.Links.To(c.member).NoteRoundTrip(c.roundTrip)
		p.heard[c.member] = &c.heard

		if got := p.leavesCallTo(c.member, c.otherMembers); got != c.leaves {
			t.Errorf("%s: leaves the call to the member: %v", name, got)
		}
	}
}
