package pair

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/gatesync/gatesync/cluster"
)

// view has one server for each letter. Capitals vote.
func view(self cluster.NodeID, servers string, last uint64) View {
	v := View{Self: self, Incarnation: cluster.FirstIncarnation, Format: takeoverFormat, Last: last}
	for _, letter := range servers {
		m := cluster.Member{ID: cluster.NodeID(strings.ToLower(string(letter))), Role: cluster.NonVoter}
		if letter < 'a' {
			m.Role = cluster.Voter
		}
		v.Servers = append(v.Servers, m)
	}
	return v
}

// Member b takes the vote of a, just before the index in the tail wraps around.
func TestOutgrew(t *testing.T) {
	const at = 3<<19 - 2
	takeover := view("b", "Ab", at).Takeover()
	next := view("r", "Br", at+3)
	next.Incarnation = takeover
	for name, tc := range map[string]struct {
		v           View
		leaderless  time.Duration
		theirs      cluster.Incarnation
		keeps, wins bool
	}{
		"the old voter returns":         {view("a", "Ab", at+9), 0, takeover, false, false},
		"both voted":                    {view("a", "AB", at+9), 0, takeover, false, false},
		"an observer of the old voter":  {view("c", "Ab", at+9), 0, takeover, false, false},
		"a snapshot before the pair":    {view("a", "A", at+9), 0, takeover, false, false},
		"a snapshot of an earlier pair": {view("a", "Ac", at-9), 0, takeover, false, false},
		"the cluster has grown":         {view("c", "AbCD", at+9), 0, takeover, true, true},
		"its voters start slowly":       {view("c", "AbCD", at+9), time.Hour, takeover, true, true},
		"the old voter is one of them":  {view("a", "AbCD", at+9), time.Hour, takeover, true, true},
		"a third member without a vote": {view("c", "Abc", at+9), time.Hour, takeover, true, true},
		"the vote has moved":            {view("c", "abC", at+9), 0, takeover, true, false},
		"an observer of the majority":   {view("e", "AbCD", at+9), time.Hour, takeover, true, true},
		"an old log with a leader":      {view("e", "ACD", at-9), 0, takeover, true, false},
		"an observer with an old log":   {view("e", "ACD", at-9), time.Hour, takeover, false, false},
		"the old voter with an old log": {view("a", "ABC", at-9), time.Hour, takeover, false, false},
		"an operator has decided":       {view("c", "AbCD", at+9), 0, cluster.FirstIncarnation.Next(), false, false},
		"its successor was replaced":    {view("a", "Ab", at+9), 0, next.Takeover(), false, false},
		"two takeovers in a row":        {view("c", "AbCD", at+9), 0, next.Takeover(), true, true},
	} {
		if keeps, wins := tc.v.Outgrew(tc.theirs, tc.leaderless), tc.v.Overrules(tc.theirs); keeps != tc.keeps || wins != tc.wins {
			t.Errorf("%s: keeps its log: %v, wins with a quorum: %v", name, keeps, wins)
		}
	}
}

func TestOnlyASmallTakeoverReturns(t *testing.T) {
	first := cluster.FirstIncarnation
	small, grown, decided := view("b", "Br", 9), view("b", "BRS", 9), view("b", "Br", 9)
	small.Incarnation, grown.Incarnation, decided.Incarnation = small.Takeover(), grown.Takeover(), first.Next()
	if !small.MayReturnTo(first) || small.MayReturnTo(first.Next()) || grown.MayReturnTo(first) || decided.MayReturnTo(first) {
		t.Error("the wrong incarnation returns")
	}
}

func TestAnOperatorOutranksATakeover(t *testing.T) {
	for range 1000 {
		if next := cluster.FirstIncarnation.Next(); next&operatorBit == 0 || next <= view("b", "Ab", indexMask).Takeover() {
			t.Fatalf("%x looks like a takeover", uint64(next))
		}
	}
}

func TestUnknownAddressInTheJoinersList(t *testing.T) {
	sent, _ := metadata.FromOutgoingContext(WithAbsent(WithAbsent(t.Context(), "observer:1"), "third:1"))
	ctx, members := metadata.NewIncomingContext(t.Context(), sent), []cluster.Member{{Address: "observer:1"}}
	if got := Unknown(ctx, members, nil); got != "third:1" {
		t.Errorf("the list has grown: %q", got)
	}
	if got := Unknown(ctx, members, []string{"third:1"}); got != "" {
		t.Errorf("the cluster has shrunk: %q", got)
	}
}
