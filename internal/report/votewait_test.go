package report

import (
	"strconv"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/members/leader"
)

func TestVotesDue(t *testing.T) {
	// A letter is a voter (v), a dead voter (d), a non-voter (n), an observer (o), or one that waits for a seat (s).
	// The last one is the new node.
	for roles, want := range map[string]bool{
		"v": false, "vn": false, "vvv": false, "vvvn": false, "vdv": false, "vvdo": false, "vvvs": false,
		"vnn": true, "vvn": true, "vvdn": true, "vvdv": true, "vvdnn": true, "vvvnn": true, "vvds": true,
	} {
		var members []leader.Standing
		for i, letter := range roles {
			m := leader.Standing{Alive: letter != 'd', Ready: letter != 'd', Leads: i == 0}
			m.ID = cluster.NodeID(strconv.Itoa(i))
			m.Role = map[rune]cluster.Role{'v': cluster.Voter, 'd': cluster.Voter, 'n': cluster.NonVoter, 'o': cluster.Follower}[letter]
			if letter == 's' {
				m.Role, m.Standby = cluster.Follower, true
			}
			if !m.Alive {
				m.Dead = reapHorizon
			}
			members = append(members, m)
		}
		if got := votesDue(members, leader.Policy{Reap: 30 * time.Second}, members[len(roles)-1].ID, time.Unix(1, 0)); got != want {
			t.Errorf("%s: %v", roles, got)
		}
	}
}
