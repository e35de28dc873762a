package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// voterGroup is a cluster in which every member votes between two steps of a test.
type voterGroup struct {
	t       testing.TB
	members []*gateway
	joined  int // how many nodes have ever been members
	writes  int
}

func newVoterGroup(t testing.TB, size int) *voterGroup {
	t.Helper()
	v := &voterGroup{t: t}
	v.fill(size)
	return v
}

// fill adds nodes up to a size, starts those that are stopped, and gives every member a vote.
func (v *voterGroup) fill(size int) {
	v.t.Helper()
	for _, g := range v.members {
		if g.stop == nil {
			g.run()
		}
	}
	for len(v.members) < size {
		v.joined++
		g := newGateway(v.t, fmt.Sprintf("gw%d", v.joined))
		if len(v.members) == 0 {
			if _, err := offline.Init(v.t.Context(), g.cfg); err != nil {
				v.t.Fatal(err)
			}
		} else if err := g.join(v.members[0], v.members[0].token(time.Minute, 1)); err != nil {
			v.t.Fatal(err)
		}
		g.cfg.Listen = g.run().address()
		v.members = append(v.members, g)
	}
	eventually(v.t, func() error {
		for _, g := range v.members {
			if err := v.members[0].role(g.cfg.Name, string(cluster.Voter), false); err != nil {
				return err
			}
		}
		if s, err := v.members[0].status(); err != nil || s.Voters != size {
			return fmt.Errorf("%d voters of %d: %w", s.Voters, size, err)
		}
		return nil
	})
	waitVoters(v.t, v.members, size)
}

// leader returns the node that says that it leads, and its status.
func (v *voterGroup) leader() (leader *gateway, s status.Status) {
	v.t.Helper()
	eventually(v.t, func() error {
		for _, g := range v.running() {
			var err error
			if s, err = g.status(); err == nil && (s.Leader == s.Node.ID || s.Leader == g.cfg.Name) {
				leader = g
				return nil
			}
		}
		return cluster.ErrNoQuorum
	})
	return leader, s
}

// follower returns a member that does not lead. In a cluster of one it returns the leader.
func (v *voterGroup) follower() *gateway {
	v.t.Helper()
	leader, _ := v.leader()
	return v.members[(slices.Index(v.members, leader)+1)%len(v.members)]
}

func (v *voterGroup) running() []*gateway {
	return slices.DeleteFunc(slices.Clone(v.members), func(g *gateway) bool { return g.stop == nil })
}

// forget stops a node that is no member any more.
func (v *voterGroup) forget(g *gateway) {
	if g.stop != nil {
		g.stop()
	}
	v.members = slices.DeleteFunc(v.members, func(m *gateway) bool { return m == g })
}

// commits checks that an edit reaches all running members, and that so many members vote.
func (v *voterGroup) commits(voters int) {
	v.t.Helper()
	v.writes++
	path := fmt.Sprintf("%d.xml", v.writes)
	leader, before := v.leader()
	leader.write(path, path)
	waitForFile(v.t, path, path, v.running()...)
	eventually(v.t, func() error {
		_, s := v.leader()
		if s.Revision <= before.Revision || s.Voters != voters || len(s.Members) != len(v.members) {
			return fmt.Errorf("revision %d after %d, %d voters (want %d) of %+v", s.Revision, before.Revision, s.Voters, voters, s.Members)
		}
		return nil
	})
}

func (g *gateway) remove(node string, force bool) error {
	return g.local(func(ctx context.Context, c pb.LocalClient) error {
		_, err := c.RemoveNode(ctx, &pb.RemoveNodeRequest{Node: node, Force: force})
		return err
	})
}

func (g *gateway) transfer(node string) error {
	return g.local(func(ctx context.Context, c pb.LocalClient) error {
		_, err := c.TransferLeader(ctx, &pb.TransferLeaderRequest{Node: node})
		return err
	})
}

// expectRefusal checks that a command was refused with these words, or succeeded if there are none.
func expectRefusal(t testing.TB, command string, err error, words string) {
	t.Helper()
	if words == "" && err != nil || words != "" && (err == nil || !strings.Contains(err.Error(), words)) {
		t.Fatalf("%s: %v, want %q", command, err, words)
	}
}

// Every membership command is run at every size, for a node that is alive and for one that is
// dead. A command either is refused or leaves a cluster that commits.
func TestPromise_Available_MembershipAtEverySize(t *testing.T) {
	t.Parallel()
	t.Run("1 alive", func(t *testing.T) { vhost.Parallel(t, commandsForTheOnlyVoter) })
	t.Run("2 dead", func(t *testing.T) { vhost.Parallel(t, commandsWithoutAQuorum) })
	for size := 2; size <= 5; size++ {
		t.Run(fmt.Sprint(size, " alive"), func(t *testing.T) { vhost.Parallel(t, func(t testing.TB) { commandsForALivingVoter(t, size) }) })
		if size > 2 {
			t.Run(fmt.Sprint(size, " dead"), func(t *testing.T) { vhost.Parallel(t, func(t testing.TB) { commandsForADeadVoter(t, size) }) })
		}
	}
}

func commandsForTheOnlyVoter(t testing.TB) {
	v := newVoterGroup(t, 1)
	g := v.members[0]
	for _, force := range []bool{false, true} {
		expectRefusal(t, "remove", g.remove("gw1", force), "the only member")
		expectRefusal(t, "demote", g.role("gw1", string(cluster.NonVoter), force), "the only voter")
	}
	expectRefusal(t, "demote --observer", g.role("gw1", string(cluster.Follower), false), "the only voter")
	expectRefusal(t, "promote", g.role("gw1", string(cluster.Voter), false), "")
	expectRefusal(t, "transfer", g.transfer(""), "no other voter")
	v.commits(1)
	g.stop()
	expectRefusal(t, "recover", g.recoveryFacts().Needless(), "already the only voter")
}

func commandsForALivingVoter(t testing.TB, size int) {
	v := newVoterGroup(t, size)
	g := v.follower()
	expectRefusal(t, "transfer", g.transfer(g.cfg.Name), "")
	for _, role := range []cluster.Role{cluster.NonVoter, cluster.Follower} {
		leader, _ := v.leader()
		expectRefusal(t, "demote the leader to "+string(role), v.follower().role(leader.cfg.Name, string(role), false), "")
		v.commits(size - 1)
		v.fill(size) // promotes it
	}
	for _, c := range []struct{ leaderAsks, leaderLeaves bool }{{true, false}, {false, true}, {true, true}, {false, false}} {
		v.fill(size)
		leader, _ := v.leader()
		pick := map[bool]*gateway{true: leader, false: v.follower()}
		leaver := pick[c.leaderLeaves]
		expectRefusal(t, fmt.Sprintf("remove %+v", c), pick[c.leaderAsks].remove(leaver.cfg.Name, false), "")
		v.forget(leaver)
		v.commits(size - 1)
	}
}

func commandsForADeadVoter(t testing.TB, size int) {
	v := newVoterGroup(t, size)
	dead := v.follower()
	dead.stop()
	asked := v.running()[0]
	expectRefusal(t, "transfer", asked.transfer(dead.cfg.Name), "does not answer")
	if size == 3 { // the one that would stay is no majority of two
		living := v.running()[1].cfg.Name
		expectRefusal(t, "remove a living voter", asked.remove(living, false), "only 1 of 2 voters are alive")
		expectRefusal(t, "demote a living voter", asked.role(living, string(cluster.NonVoter), false), "only 1 of 2 voters are alive")
	}
	for _, role := range []cluster.Role{cluster.NonVoter, cluster.Follower} {
		expectRefusal(t, "demote to "+string(role), asked.role(dead.cfg.Name, string(role), false), "")
		v.commits(size - 1)
		if role == cluster.NonVoter {
			expectRefusal(t, "promote", asked.role(dead.cfg.Name, string(cluster.Voter), false), "does not answer")
		}
		v.fill(size)
		dead.stop()
	}
	expectRefusal(t, "remove", asked.remove(dead.cfg.Name, false), "")
	v.forget(dead)
	v.commits(size - 1)
}

// With one of two voters dead, no command can be committed, and `recover` is the way out.
func commandsWithoutAQuorum(t testing.TB) {
	v := newVoterGroup(t, 2)
	survivor, dead := v.members[0], v.members[1]
	v.forget(dead)
	commands := []func() error{
		func() error { return survivor.remove("gw2", true) },
		func() error { return survivor.role("gw2", string(cluster.NonVoter), true) },
		func() error { return survivor.role("gw2", string(cluster.Follower), true) },
		func() error { return survivor.role("gw2", string(cluster.Voter), true) },
		func() error { return survivor.transfer("gw2") },
	}
	eventually(t, func() error {
		if s, err := survivor.status(); err != nil || s.Leader != "" {
			return fmt.Errorf("the leader is still %q: %w", s.Leader, err)
		}
		return nil
	})
	ended := make(chan error, len(commands))
	for _, command := range commands { // at once, because each waits for an election
		go func() { ended <- command() }()
	}
	for range commands {
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "quorum") {
			t.Errorf("a command without a quorum: %v", err)
		}
	}
	survivor.stop()
	survivor.recover()
	survivor.run()
	expectRefusal(t, "remove after recover", survivor.remove("gw2", false), "")
	v.commits(1)
}

// A forced removal takes effect although it leaves no quorum. The cluster continues when the dead
// voter returns.
//
//test:medium
func TestForcedRemovalThatLeavesNoQuorum(t *testing.T) {
	vhost.Parallel(t, testForcedRemovalThatLeavesNoQuorum)
}

func testForcedRemovalThatLeavesNoQuorum(t testing.TB) {
	v := newVoterGroup(t, 3)
	leader, _ := v.leader()
	v.follower().stop()
	leaver := v.running()[1-slices.Index(v.running(), leader)]
	expectRefusal(t, "remove --force", leader.remove(leaver.cfg.Name, true), "")
	v.forget(leaver)
	v.fill(2)
	v.commits(2)
}

// The vote goes before the membership does. So the log of a removal never has a moment at which
// Raft needs a node whose connections are refused.
//
//test:medium
func TestRemovalTakesTheVoteFirst(t *testing.T) { vhost.Parallel(t, testRemovalTakesTheVoteFirst) }

func testRemovalTakesTheVoteFirst(t testing.TB) {
	v := newVoterGroup(t, 2)
	leader, _ := v.leader()
	leaver := v.follower()
	expectRefusal(t, "remove", leader.remove(leaver.cfg.Name, false), "")
	leader.stop()
	dir := datadir.Dir(leader.cfg.DataDir).Raft()
	var removal uint64
	_, err := raftstore.Replay(dir, 0, 0, func(e raftstore.Tailing) {
		if e.Command.GetRemoveMember() != nil {
			removal = e.Index
		}
	})
	if err != nil || removal == 0 {
		t.Fatalf("the removal is entry %d, %v", removal, err)
	}
	log, err := raftstore.Replay(dir, removal, 0, nil)
	voters := slices.DeleteFunc(log.Servers, func(s cluster.Member) bool { return s.Role != cluster.Voter })
	if err != nil || len(voters) != 1 {
		t.Errorf("the voters at the removal are %+v, %v", voters, err)
	}
}

func (g *gateway) recoveryFacts() *offline.RecoveryFacts {
	g.t.Helper()
	r, err := offline.OpenRecovery(g.t.Context(), g.cfg)
	if err == nil {
		err = r.Close()
	}
	if err != nil {
		g.t.Fatal(err)
	}
	return &r.Facts
}
