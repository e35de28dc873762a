package pair

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

// Member b takes the vote of a.
func TestOutgrew(t *testing.T) {
	first := cluster.FirstIncarnation
	takeover := Takeover(first, "a")
	for name, tc := range map[string]struct {
		self       cluster.NodeID
		voters     string
		leaderless time.Duration
		theirs     cluster.Incarnation
		keeps      bool
	}{
		"the old voter returns":         {"a", "a", 0, takeover, false},
		"both voted":                    {"a", "ab", 0, takeover, false},
		"a follower of the old voter":   {"c", "a", 0, takeover, false},
		"the cluster has grown":         {"c", "acd", 0, takeover, true},
		"its voters start slowly":       {"c", "acd", time.Hour, takeover, true},
		"the old voter is one of them":  {"a", "acd", 0, takeover, true},
		"the vote has moved":            {"c", "c", 0, takeover, true},
		"an observer of the majority":   {"e", "acd", 0, takeover, true},
		"an observer with an old log":   {"e", "acd", time.Hour, takeover, false},
		"the old voter with an old log": {"a", "abc", time.Hour, takeover, false},
		"an operator has decided":       {"c", "acd", 0, first.Next(), false},
		"its successor was replaced":    {"a", "a", 0, Takeover(takeover, "c"), false},
	} {
		v := View{Self: tc.self, Incarnation: first, Leaderless: tc.leaderless}
		for _, id := range tc.voters {
			v.Servers = append(v.Servers, cluster.Member{ID: cluster.NodeID(id), Role: cluster.Voter})
		}
		if got := v.Outgrew(tc.theirs, "b"); got != tc.keeps {
			t.Errorf("%s: keeps its log: %v", name, got)
		}
	}
}

func TestAnOperatorOutranksATakeover(t *testing.T) {
	for range 1000 {
		if next := cluster.FirstIncarnation.Next(); next&operatorBits == 0 || next <= Takeover(cluster.FirstIncarnation, "a") {
			t.Fatalf("%x looks like a takeover", uint64(next))
		}
	}
}
