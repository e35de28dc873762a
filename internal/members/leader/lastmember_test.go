package leader

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

func TestFirstMember(t *testing.T) {
	members := []cluster.Member{
		{Name: "gw-10", Address: "10.0.0.10:7946", Joined: 1},
		{Name: "gw-1", Address: "10.0.0.1:7946", Joined: 2},
		{Name: "gw-0", Address: "10.0.0.7:7001", Joined: 3},
	}
	for _, c := range []struct {
		seeds []string
		want  string
	}{
		{nil, "gw-10"},
		{[]string{"gateways.example"}, "gw-10"},
		{[]string{"GW-0.gatesync:7946", "gw-1.gatesync"}, "gw-0"},
		{[]string{"gw-9", "gw-1", "gw-10"}, "gw-1"},
		{[]string{"10.0.0.1", "10.0.0.10"}, "gw-1"},
		{[]string{"10.0.0.7:7002", "10.0.0.1:7946", "10.0.0.7:7001"}, "gw-1"},
	} {
		if got := FirstMember(members, c.seeds).Name; got != c.want {
			t.Errorf("with the seeds %v: %s, want %s", c.seeds, got, c.want)
		}
	}
}

// All living members leave at once, beside dead ones. Every step keeps the quorum, and the first
// living member ends as the only voter.
func TestTheFirstMemberGetsTheLastVote(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		members := make([]Standing, 1+random.IntN(7))
		for i := range members {
			alive := i == 0 || random.IntN(4) > 0
			role := []cluster.Role{cluster.Voter, cluster.Voter, cluster.NonVoter}[random.IntN(3)]
			id := fmt.Sprint("n", i)
			m := cluster.Member{ID: cluster.NodeID(id), Name: id, Role: role, Joined: int64(i)}
			members[i] = Standing{Member: m, Alive: alive, Ready: alive}
		}
		if !count(members).safe() {
			continue
		}
		for range 50 {
			for i := range members {
				members[i].Leaving, members[i].Last = members[i].Alive, false
			}
			keepLast(members, nil)
			if step, ok := NextStep(members, Policy{}); ok {
				members[slices.IndexFunc(members, func(m Standing) bool { return m.ID == step.ID })].Role = step.Role
			}
			if !count(members).safe() {
				t.Fatalf("seed %d: no quorum in %+v", seed, members)
			}
			i := random.IntN(len(members))
			if waits, stays := DepartureObstacle(members, members[i]); members[i].Alive && waits+stays == "" {
				members = slices.Delete(members, i, i+1)
			}
		}
		if first := members[0]; first.ID != "n0" || first.Role != cluster.Voter || count(members).all != 1 {
			t.Fatalf("seed %d: ends with %+v", seed, members)
		}
	}
}
