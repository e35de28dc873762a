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
	}{
		{"v", ""},
		{"vn", "1"},
		{"nv", "1"},
		{"vv", "1"},
		{"nvo", "1"},
		{"vno", "1"},
		{"vvd", "1"},
		{"ovn", "1"},
		{"nvn", "1"},
		{"nvd", "1"},
		{"nvw", "1"},
		{"vnn", "12"},
		{"nvv", ""},
		{"vvv", ""},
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
		if got != c.partners {
			t.Errorf("%s: partners %q", c.members, got)
		}
		if len(Partners(members, "removed")) > 0 {
			t.Errorf("%s: a node that is no member has partners", c.members)
		}
	}
}
