package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/offline"
)

// seesRole waits until the node sees a living member with this role and zone.
func (g *gateway) seesRole(name, role, zone string) {
	g.t.Helper()
	eventually(g.t, func() error {
		m, err := g.member(name)
		if err == nil && (m.Role != role || m.Zone != zone || !m.Alive) {
			err = fmt.Errorf("%s is %q in zone %q, alive %v; want %q in %q", name, m.Role, m.Zone, m.Alive, role, zone)
		}
		return err
	})
}

// The only voter stops. Without a handover nothing could be committed afterwards. The new voter is an
// observer until then, and the observer that was chosen by hand is older.
func TestPromise_Available_AStoppingVoterHandsItsVoteOver(t *testing.T) {
	vhost.Parallel(t, testAStoppingVoterHandsItsVoteOver)
}

func testAStoppingVoterHandsItsVoteOver(t testing.TB) {
	first := newGateway(t, "gw1")
	first.cfg.Voters, first.cfg.MembersMax = 1, 1
	if _, err := offline.Init(t.Context(), first.cfg); err != nil {
		t.Fatal(err)
	}
	first.run()
	waitFormat(t, first)
	chosen, next := newGateway(t, "chosen").follow(first), newGateway(t, "gw2")
	next.cfg.Voters, next.cfg.MembersMax, next.cfg.Zone = 1, 2, "west"
	if err := next.join(first, first.token(time.Minute, 1)); err != nil {
		t.Fatal(err)
	}
	next.run()
	first.write("a.xml", "before\n")
	waitForFile(t, "a.xml", "before\n", chosen, next)
	first.seesRole("gw2", "follower", "west")

	first.stop()
	next.seesRole("gw2", "voter", "west")
	next.write("a.xml", "after\n")
	waitForFile(t, "a.xml", "after\n", chosen)
	next.seesRole("chosen", "follower", "")
}
