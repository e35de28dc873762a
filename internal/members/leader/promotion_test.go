package leader

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// standings parses a cluster. Members join in the order of the words. V is a living voter, D one
// that has been dead for long, and S one that has just fallen silent. r is a ready non-voter, l a
// lagging one, and d a dead one. A final + or - says that an operator wants the member to vote, or
// not to. X is a voter that stops, Y one that has stopped, L one that leaves, and x a non-voter that
// stops. o is an observer that waits for a seat, u one that cannot be reached, and h one chosen by hand.
// A zone follows after @.
func standings(words string) (out []Standing) {
	for i, w := range strings.Fields(words) {
		w, zone, _ := strings.Cut(w, "@")
		m := Standing{Member: cluster.Member{ID: cluster.NodeID(w[:2]), Role: cluster.NonVoter, Joined: int64(i)}, Alive: true, Zone: zone}
		switch w[0] {
		case 'V':
			m.Role, m.Ready = cluster.Voter, true
		case 'D':
			m.Role, m.Alive, m.Dead = cluster.Voter, false, time.Hour
		case 'S':
			m.Role, m.Alive, m.Dead = cluster.Voter, false, time.Second
		case 'X':
			m.Role, m.Ready, m.Stopping = cluster.Voter, true, true
		case 'Y':
			m.Role, m.Alive, m.Dead, m.Stopping = cluster.Voter, false, time.Second, true
		case 'L':
			m.Role, m.Ready, m.Leaving = cluster.Voter, true, true
		case 'o', 'u', 'h':
			m.Role, m.Standby, m.Unreachable = cluster.Follower, w[0] != 'h', w[0] == 'u'
		case 'x':
			m.Ready, m.Stopping = true, true
		case 'r':
			m.Ready = true
		case 'd':
			m.Alive, m.Dead = false, time.Hour
		}
		switch w[2:] {
		case "+":
			m.Wish = cluster.Voter
		case "-":
			m.Wish = cluster.NonVoter
		}
		out = append(out, m)
	}
	return out
}

func TestNextStep(t *testing.T) {
	for _, tc := range []struct {
		members string
		wanted  int
		want    string
	}{
		// Growth, in pairs.
		{"V1", 0, ""},
		{"V1 r2", 0, ""}, // two voters tolerate nothing
		{"V1 r2 l3", 0, ""},
		{"V1 r2 r3", 0, "+r2"},
		{"V1 V2 r3", 0, "+r3"}, // the second of a pair
		{"V1 V2 l3 l4", 0, ""},
		{"V1 V2 V3 r4", 0, ""},
		{"V1 V2 V3 r4 r5", 0, "+r4"},
		{"V1 V2 V3 V4 r5", 0, "+r5"},
		{"V1 V2 V3 V4 V5 r6 r7", 0, ""},
		{"V1 V2 V3 V4 V5 r6 r7", 7, "+r6"},
		{"V1 V2 V3 r4 r5", 3, ""},
		{"V1 V2 V3 r4 r5", 4, ""}, // as good as 3
		{"V1 r2 r3", 1, ""},
		// A dead voter is replaced: first the new one, then the dead one.
		{"V1 V2 D3", 0, ""}, // two would tolerate as little as these three
		{"V1 V2 S3 r4", 0, ""},
		{"V1 V2 D3 l4", 0, ""},
		{"V1 V2 D3 r4", 0, "+r4"},
		{"V1 V2 D3 V4", 0, "-D3"},
		{"V1 V2 D3 V4 r5", 0, "-D3"},
		{"V1 V2 D3 r4", 3, "+r4"},
		{"V1 V2 V3 D4 D5 r6", 0, "+r6"},
		{"V1 V2 V3 D4 D5 V6", 0, "-D4"},
		{"V1 V2 V3 D5 V6", 0, ""}, // no node can replace it, and a single dead voter is kept
		// Dead ones without a replacement go in pairs.
		{"V1 V2 V3 V4 D5", 0, ""},
		{"V1 V2 V3 D4 D5", 0, "-D4"},
		{"V1 V2 V3 D5", 0, "-D5"},
		{"V1 V2 V3 D4 S5", 0, ""},
		{"V1 V2 V3 V4 D5 D6 D7", 7, "-D5"},
		{"V1 V2 V3 V4 D6 D7", 7, "-D6"},
		{"V1 V2 V3 V4 D7", 7, ""},
		// A voter that stops hands its vote over, if a member can take it.
		{"V1 V2 X3", 0, ""},
		{"V1 V2 V3 Y4 X5", 0, ""},
		{"V1 V2 X3 l4 x5", 0, ""},
		{"V1 V2 X3 r4", 0, "+r4"},
		{"V1 V2 Y3 r4", 0, "+r4"},
		{"V1 V2 X3 V4", 0, "-X3"},
		{"V1 S2 X3 r4", 0, "+r4"},
		{"V1 S2 X3 V4", 0, "-X3"},
		{"V1 Y2 X3 V4", 0, "-Y2"},
		{"X1 r2", 0, "+r2"},
		{"X1 V2", 0, "-X1"},
		{"V1 V2 X3+ r4", 0, ""},
		{"V1 V2 V3 V4", 3, "-V4"}, // the voter came back in the middle of that
		{"V1 V2 V3 V4+", 3, ""},
		// A voter that leaves needs no replacement.
		{"V1 V2 L3 r4", 0, "+r4"},
		{"V1 V2 L3+", 0, "-L3"},
		{"V1 L2", 0, "-L2"},
		{"V1 L2 S3", 0, "-S3"},
		{"L1 L2 L3", 0, "-L3"},
		{"L1", 0, ""},
		// Zones.
		{"V1@a r2@a r3@b r4@c", 0, "+r3"},
		{"V1@a V2@a V3@b r4@c", 0, "+r4"},
		{"V1@a V2@a V3@b V4@c", 0, "-V2"},
		{"V1@a V2@a V3@b V4@c r5@a", 0, "-V2"},
		{"V1@a V2@a V3@b V4@c r5@b", 0, "+r5"},
		{"V1@a V2@b V3@c r4@a r5@a", 0, ""}, // zone a would have three votes of five
		{"V1@a V2@a V3@b r4@a r5@a d6@c", 0, ""},
		{"V1@a V2@a V3@b r4@a r5@b", 0, "+r5"}, // one of two zones always has a majority
		{"V1@a V2@a V3@a V4@b V5@c r6@b", 0, "+r6"},
		{"V1@a V2@a V3@a V4@b S5@c r6@b", 0, ""},
		{"V1@a V2@a V3@b V4@b V5@c r6@c", 0, ""},
		{"V1+@a V2+@a V3@b r4@c", 0, ""},
		{"V1@a V2@b X3@c r4@a r5@c", 3, "+r5"},
		{"V1@a V2@a V3@a r4", 0, ""},
		{"V1@a V2@a V3@b V4@c D5@c", 0, "-D5"},
		{"V1@a V2@a V3@b V4@b D5@c", 0, ""},
		// Without a quorum nothing can be done.
		{"V1 D2 D3 r4 r5", 0, ""},
		{"V1 D2 r3", 0, ""},
		{"V1 V2 D3 D4 r5", 0, ""},
		// Choices of an operator.
		{"V1 r2+", 0, "+r2"},
		{"V1 l2+", 0, ""},
		{"V1 V2 V3 V4 V5 r6+", 0, "+r6"},
		{"V1 V2 V3 V4 V5 V6 V7 r8+", 0, ""}, // Raft has at most seven
		{"V1 V2- V3", 0, "-V2"},
		{"V1 V2- D3", 0, ""}, // only one voter of two would be alive
		{"V1-", 0, ""},
		{"V1 r2- r3-", 0, ""},
		{"V1 V2 D3+ r4", 0, ""}, // it stays until an operator says otherwise
		{"V1 V2 D3-", 0, "-D3"},
		{"V1 V2 V3 r4- r5", 0, ""},
	} {
		t.Run(fmt.Sprintf("%s of %d", tc.members, tc.wanted), func(t *testing.T) {
			s, ok := NextStep(standings(tc.members), Policy{Wanted: tc.wanted, Reap: time.Minute})
			got := ""
			if ok {
				got = map[cluster.Role]string{cluster.Voter: "+", cluster.NonVoter: "-"}[s.Role] + string(s.ID)
			}
			if got != tc.want {
				t.Fatalf("%q, want %q", got, tc.want)
			}
		})
	}
	if s, ok := NextStep(standings("V1 V2 V3 D4 D5"), Policy{}); ok {
		t.Errorf("reaps %+v where that is switched off", s)
	}
	if s, ok := NextStep(standings("V1 V2 X3 r4"), Policy{}); ok {
		t.Errorf("moves a vote with %+v where that is switched off", s)
	}
}

// Whichever members live or die, the living voters stay a majority. No step that the cluster takes
// by itself makes it tolerate less, and the steps come to an end.
func TestPromise_Available_NextStepNeverCostsTheQuorum(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var members []Standing
		for i := range rapid.IntRange(1, 10).Draw(rt, "members") {
			w := rapid.SampledFrom([]string{"V", "V", "V", "D", "S", "X", "Y", "r", "r", "x", "l", "d"}).Draw(rt, "kind")
			wish := rapid.SampledFrom([]string{"", "", "", "+", "-"}).Draw(rt, "wish")
			m := standings(w + string(rune('a'+i)) + wish)[0]
			m.Joined = rapid.Int64Range(0, 3).Draw(rt, "joined")
			m.Zone = rapid.SampledFrom([]string{"", "a", "a", "b", "c"}).Draw(rt, "zone")
			members = append(members, m)
		}
		p := Policy{Wanted: rapid.IntRange(0, 7).Draw(rt, "wanted"), Reap: time.Minute}
		for steps := 0; ; steps++ {
			before := tolerance(members)
			s, ok := NextStep(members, p)
			if !ok {
				return
			}
			if steps > 30 {
				rt.Fatalf("no end: %+v of %+v", s, members)
			}
			if before < 0 {
				rt.Fatalf("%+v without a quorum in %+v", s, members)
			}
			i := slices.IndexFunc(members, func(m Standing) bool { return m.ID == s.ID })
			m := &members[i]
			if m.Role == s.Role {
				rt.Fatalf("%+v changes nothing in %+v", s, members)
			}
			if s.Role == cluster.Voter && !m.Ready || m.Wish != "" && m.Wish != s.Role {
				rt.Fatalf("%+v for %+v", s, *m)
			}
			m.Role = s.Role
			if after := tolerance(members); after < 0 || m.Wish == "" && after < before {
				rt.Fatalf("%+v: %d more may fail after it, %d before, in %+v", s, after, before, members)
			}
		}
	})
}

// tolerance returns how many more voters may fail before nothing can be committed. It is negative
// if that is already so.
func tolerance(members []Standing) int {
	v := count(members)
	return v.alive - machine.Majority(v.all)
}
