package pair

import (
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

// A letter is a voter (v), a non-voter (n), a demoted member (d), a witness without a vote (w) or an observer (o).
// The first one asks, and partners has the positions of the answer.
func TestPartners(t *testing.T) {
	for _, c := range []struct {
		members, partners string
		mutual            bool
	}{
		{"v", "", false},
		{"vn", "1", true},
		{"nv", "1", true},
		{"vv", "1", true},
		{"nvo", "1", true},
		{"vno", "1", true},
		{"vvd", "1", true},
		{"ovn", "1", false},
		{"nvn", "1", false},
		{"nvd", "1", false},
		{"nvw", "1", false},
		{"vnn", "12", false},
		{"nvv", "", false},
		{"vvv", "", false},
	} {
		var members []cluster.Member
		for i, letter := range c.members {
			m := cluster.Member{ID: cluster.NodeID(rune('0' + i)), Role: cluster.NonVoter, Witness: letter == 'w'}
			switch letter {
			case 'v':
				m.Role = cluster.Voter
			case 'o':
				m.Role = cluster.Follower
			case 'd':
				m.Wish = cluster.NonVoter
			}
			members = append(members, m)
		}
		got := ""
		for _, m := range Partners(members, "0") {
			got += string(m.ID)
		}
		if _, mutual := Other(members, "0"); got != c.partners || mutual != c.mutual {
			t.Errorf("%s: partners %q, mutual %t", c.members, got, mutual)
		}
		if len(Partners(members, "removed")) > 0 {
			t.Errorf("%s: a node that is no member has partners", c.members)
		}
	}
}
