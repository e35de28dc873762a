package leader

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

func TestAFreeVoteIsKeptForTheSuccessor(t *testing.T) {
	joined := time.Unix(1000, 0)
	members := []cluster.Member{
		{ID: "a", Role: cluster.Voter}, {ID: "b", Role: cluster.Voter}, {ID: "spare", Role: cluster.NonVoter},
		{ID: "successor", Role: cluster.NonVoter, SucceedsVoter: true, Joined: joined.UnixNano()},
	}
	for _, c := range []struct {
		after    time.Duration
		ready    bool
		promoted cluster.NodeID
	}{{time.Second, false, ""}, {time.Second, true, "successor"}, {successorTimeout, false, "spare"}} {
		var standings []Standing
		for _, m := range members {
			awaits := AwaitsVote(members, m.ID, joined.Add(c.after))
			standings = append(standings, Standing{Member: m, Alive: true, Ready: c.ready || !m.SucceedsVoter, AwaitsVote: awaits})
		}
		if step, ok := NextStep(standings, Policy{}); step.ID != c.promoted || ok && step.Role != cluster.Voter {
			t.Errorf("%+v: %+v", c, step)
		}
	}
}
