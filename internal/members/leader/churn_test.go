package leader

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

// churn is a cluster whose machines are replaced, and whose leader follows NextStep and NextReseating.
type churn struct {
	t       *testing.T
	seed    uint64
	rng     *rand.Rand
	policy  Policy
	zones   []string
	members []Standing
	joined  int64
}

func (c *churn) fail(format string, args ...any) {
	c.t.Helper()
	for _, m := range c.members {
		c.t.Logf("%s@%s %s alive=%v ready=%v stopping=%v dead=%s standby=%v",
			m.ID, m.Zone, m.Role, m.Alive, m.Ready, m.Stopping, m.Dead, m.Standby)
	}
	c.t.Fatalf("seed %d, %+v: %s", c.seed, c.policy, fmt.Sprintf(format, args...))
}

func (c *churn) member(id cluster.NodeID) *Standing {
	return &c.members[slices.IndexFunc(c.members, func(m Standing) bool { return m.ID == id })]
}

func (c *churn) countIf(is func(*Standing) bool) (n int) {
	for i := range c.members {
		if is(&c.members[i]) {
			n++
		}
	}
	return n
}

// survives returns how many more voters may fail after all that are lost have failed.
func (c *churn) survives(lost func(*Standing) bool) int {
	voters := c.countIf(func(m *Standing) bool { return m.Role == cluster.Voter })
	return c.countIf(func(m *Standing) bool { return m.Role == cluster.Voter && m.Alive && !lost(m) }) - voters/2 - 1
}

func (c *churn) margins() (now, afterStops int) {
	return c.survives(func(*Standing) bool { return false }), c.survives(func(m *Standing) bool { return m.Stopping })
}

func (c *churn) survivesEachZone() bool {
	return !slices.ContainsFunc(c.zones, func(z string) bool { return c.survives(func(m *Standing) bool { return m.Zone == z }) < 0 })
}

// elect makes a random living voter the leader, which counts all silence from now on.
func (c *churn) elect() {
	if now, _ := c.margins(); now < 0 {
		c.fail("the quorum is lost")
	}
	for i := range c.members {
		c.members[i].Leads, c.members[i].Dead = false, 0
	}
	for {
		if m := &c.members[c.rng.IntN(len(c.members))]; m.Role == cluster.Voter && m.Alive {
			m.Leads = true
			return
		}
	}
}

// step makes the leader's next change, and reports whether there was one.
func (c *churn) step() bool {
	if s, ok := NextStep(c.members, c.policy); ok {
		m := c.member(s.ID)
		if m.Role == cluster.Follower || s.Role == cluster.Voter && (!m.Ready || m.Stopping) {
			c.fail("%+v for a member that cannot vote", s)
		}
		now, later := c.margins()
		m.Role = s.Role
		if now2, later2 := c.margins(); now2 < now || later2 < later {
			c.fail("%+v lowers the failures survived from %d (%d after the stops) to %d (%d)", s, now, later, now2, later2)
		}
		if m.Leads {
			c.elect()
		}
		return true
	}
	r, ok := NextReseating(c.members, c.policy)
	if r.Out != "" {
		m := c.member(r.Out)
		if m.Role != cluster.NonVoter {
			c.fail("%+v for a %s", r, m.Role)
		}
		m.Role, m.Standby, m.Ready = cluster.Follower, true, false
	}
	if r.In != "" {
		m := c.member(r.In)
		if !m.Standby || m.Unreachable || !m.Alive {
			c.fail("%+v for a member that has to stay an observer", r)
		}
		m.Role, m.Standby, m.Ready = cluster.NonVoter, false, true
	}
	return ok
}

// settle makes all changes that are due. With elections, the leader sometimes changes in between.
func (c *churn) settle(elections bool) {
	for steps := 0; c.step(); steps++ {
		if steps > 40 {
			c.fail("the steps do not end")
		}
		if elections && c.rng.IntN(8) == 0 {
			c.elect()
		}
	}
}

// pass lets enough time pass for every silent member to count as dead. Dead members without a vote may
// be forgotten.
func (c *churn) pass() {
	for i := range c.members {
		if m := &c.members[i]; !m.Alive {
			m.Dead += c.policy.Reap
		}
	}
	c.settle(false)
	c.members = slices.DeleteFunc(c.members, func(m Standing) bool { return !m.Alive && m.Role != cluster.Voter && c.rng.IntN(2) == 0 })
}

// join adds a member that is not ready yet.
func (c *churn) join(zone string) *Standing {
	c.joined++
	m := Standing{Member: cluster.Member{ID: cluster.NodeID(strconv.FormatInt(c.joined, 10)), Role: cluster.NonVoter, Joined: c.joined}}
	m.Alive, m.Zone = true, zone
	if c.countIf(func(m *Standing) bool { return m.Role != cluster.Follower && m.Dead < c.policy.Reap }) >= c.policy.Seats {
		m.Role, m.Standby = cluster.Follower, true
	}
	c.members = append(c.members, m)
	return &c.members[len(c.members)-1]
}

func (c *churn) start(m *Standing) {
	m.Alive, m.Ready, m.Stopping, m.Dead = true, m.Role != cluster.Follower, false, 0
	c.settle(true)
}

func (c *churn) stop(m *Standing, clean bool) {
	if m.Stopping = clean; clean && c.rng.IntN(4) > 0 {
		c.settle(true)
	} else if clean && c.countIf(func(m *Standing) bool { return m.Role == cluster.Voter }) > 1 {
		c.step() // the node exits in the middle of the handover
	}
	m.Alive, m.Ready = false, false
	if now, _ := c.margins(); m.Leads || now < 0 {
		c.elect()
	}
	c.settle(true)
}

// replace replaces or restarts one machine. Only after a kill does the fleet wait for the vote to move.
func (c *churn) replace(machines []cluster.NodeID) {
	i, clean := c.rng.IntN(len(machines)), c.rng.IntN(2) == 0
	old := machines[i]
	zone := c.member(old).Zone
	switch c.rng.IntN(4) {
	case 0:
		c.stop(c.member(old), clean)
		c.start(c.member(old))
		return
	case 1:
		c.stop(c.member(old), clean)
		if c.rng.IntN(2) == 0 {
			c.pass()
		}
		m := c.join(zone)
		machines[i] = m.ID
		c.settle(true)
		c.start(m)
	default:
		m := c.join(zone)
		machines[i] = m.ID
		c.start(m)
		c.stop(c.member(old), clean)
	}
	if !clean {
		c.pass()
	}
}

func (c *churn) run() {
	c.policy = Policy{Wanted: 3 + 2*c.rng.IntN(2), Reap: 30 * time.Second}
	c.policy.Seats = c.policy.Wanted + c.rng.IntN(3)
	c.zones = [][]string{{""}, {"a", "b"}, {"a", "b", "c"}, {"a", "b", "c"}}[c.rng.IntN(4)]
	machines := make([]cluster.NodeID, 3+c.rng.IntN(7))
	for i := range machines {
		m := c.join(c.zones[i%len(c.zones)])
		if machines[i] = m.ID; i == 0 {
			m.Role, m.Leads = cluster.Voter, true
		}
		m.Ready = m.Role != cluster.Follower
	}
	c.rng.Shuffle(len(machines), func(i, j int) { c.members[i].Zone, c.members[j].Zone = c.members[j].Zone, c.members[i].Zone })
	fixed := c.join(c.zones[0]) // an observer that was chosen by hand, or that the leader cannot reach
	fixed.Role, fixed.Standby = cluster.Follower, c.rng.IntN(2) == 0
	fixed.Unreachable = fixed.Standby
	c.settle(true)
	for range 3 {
		c.replace(machines)
	}
	c.pass()
	want := (min(len(machines), c.policy.Wanted) - 1) / 2
	if now, _ := c.margins(); now < want {
		c.fail("in the end %d voters may fail, want %d", now, want)
	}
	if len(c.zones) == 3 && c.policy.Seats > c.policy.Wanted && !c.survivesEachZone() {
		c.fail("in the end one zone has the quorum")
	}
	if n := c.countIf(func(m *Standing) bool { return m.Role != cluster.Follower }); n > c.policy.Seats+1 {
		c.fail("in the end Raft has %d members", n)
	}
}

// Machines are replaced and restarted one at a time, cleanly and by a kill, while leaders change.
func TestPromise_Unattended_VotesFollowTheLiving(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10_000) {
		(&churn{t: t, seed: seed, rng: rand.New(rand.NewPCG(seed, 0))}).run()
	}
}
