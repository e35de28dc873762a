package lineage

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

// logOf has one server for each letter. Capitals vote.
func logOf(self cluster.NodeID, servers string, end uint64) *side {
	s := &side{summary{Node: self, Incarnation: cluster.FirstIncarnation, Format: tailFormat, End: end}, answer{Lists: true}}
	for _, letter := range servers {
		id := cluster.NodeID(strings.ToLower(string(letter)))
		if s.Servers = append(s.Servers, id); letter < 'a' {
			s.Voters = append(s.Voters, id)
		}
	}
	return s
}

// Member b of an earlier release takes the vote of a, just before the index in the tail wraps around.
func TestUnrecordedTakeover(t *testing.T) {
	const at = 3<<19 - 2
	takeover := logOf("b", "Ab", at).takeoverAbove(cluster.FirstIncarnation)
	second := logOf("r", "Br", at+3).takeoverAbove(takeover)
	for name, tc := range map[string]struct {
		ours            *side
		theirs          cluster.Incarnation
		leaderless, led ranking
	}{
		"the old voter returns":         {logOf("a", "Ab", at+9), takeover, loses, loses},
		"both voted":                    {logOf("a", "AB", at+9), takeover, loses, loses},
		"an observer of the old voter":  {logOf("c", "Ab", at+9), takeover, loses, loses},
		"a snapshot before the pair":    {logOf("a", "A", at+9), takeover, loses, loses},
		"a snapshot of an earlier pair": {logOf("a", "Ac", at-9), takeover, loses, loses},
		"the cluster has grown":         {logOf("c", "AbCD", at+9), takeover, undecided, wins},
		"the old voter is one of them":  {logOf("a", "AbCD", at+9), takeover, undecided, wins},
		"a third member without a vote": {logOf("c", "Abc", at+9), takeover, undecided, wins},
		"the vote has moved":            {logOf("c", "abC", at+9), takeover, undecided, undecided},
		"an observer with an old log":   {logOf("e", "ACD", at-9), takeover, loses, undecided},
		"an operator has decided":       {logOf("c", "AbCD", at+9), cluster.FirstIncarnation.Next(), loses, loses},
		"its successor was replaced":    {logOf("a", "Ab", at+9), second, loses, loses},
		"two takeovers in a row":        {logOf("c", "AbCD", at+9), second, undecided, wins},
	} {
		theirs := &side{summary{Incarnation: tc.theirs}, answer{Lists: true}}
		leaderless := judge(tc.ours, theirs)
		tc.ours.Leader = tc.ours.Voters[0]
		if led := judge(tc.ours, theirs); leaderless != tc.leaderless || led != tc.led {
			t.Errorf("%s: verdict %d without a leader, %d with one", name, leaderless, led)
		}
	}
}

func TestOnlyASmallTakeoverReturns(t *testing.T) {
	first := cluster.FirstIncarnation
	small, grown, decided := logOf("b", "Br", 9), logOf("b", "BRS", 9), logOf("b", "Br", 9)
	small.Incarnation, grown.Incarnation, decided.Incarnation = small.takeoverAbove(first), grown.takeoverAbove(first), first.Next()
	for ours, want := range map[*side]ranking{small: loses, grown: undecided, decided: undecided} {
		if got := judge(ours, &side{summary: summary{Incarnation: first, Left: ours.Incarnation}}); got != want {
			t.Errorf("%+v: verdict %d, want %d", ours, got, want)
		}
	}
}
