package lineage

import (
	"testing"

	"github.com/gatesync/gatesync/transport"
)

func TestJudge(t *testing.T) {
	next, old := transport.Instance{Start: 3, Term: 2, Last: 20}, transport.Instance{Start: 3, Term: 2, Last: 9}
	for name, tc := range map[string]struct {
		trusted bool // the sender has this node as its only voter
		f       facts
		want    action
	}{
		"the only voter restarts":        {true, facts{run: next, onlyVoter: true}, proceed},
		"a member lags":                  {false, facts{run: next, lacks: true}, proceed},
		"its counters have caught up":    {true, facts{run: next, onlyVoter: true, lacks: true}, awaitRecovery},
		"it got the vote after the copy": {true, facts{run: old, lacks: true, refused: true}, awaitRecovery},
		"it lost the vote since":         {false, facts{run: next, onlyVoter: true, lacks: true}, rebuild},
		"it replays the first entries":   {false, facts{run: next, onlyVoter: true, lacks: true, rebuilding: true}, proceed},
		"one of three is restored":       {false, facts{run: old, refused: true}, catchUp},
		"a copy at another address":      {false, facts{run: old, refused: true, address: 1}, proceed},
		"a copy of the only voter":       {true, facts{run: old, onlyVoter: true, lacks: true, refused: true, address: 1}, proceed},
		"the copy has caught up":         {true, facts{run: next, onlyVoter: true, lacks: true, address: 1}, askAgain},
		"the original is alive":          {false, facts{run: next, refused: true}, proceed},
	} {
		if got := (note{OnlyVoter: tc.trusted, Start: 2, ReachedTerm: 2, ReachedIndex: 10}).judge(tc.f); got != tc.want {
			t.Errorf("%s: action %d, want %d", name, got, tc.want)
		}
	}
}
