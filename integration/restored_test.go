package integration

import (
	"errors"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// One machine is restored from a disk snapshot and gets an edit. No person acts.
func TestPromise_NoLoss_RestoredMachine(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		nodes    int
		witness  bool
		early    bool                        // the snapshot is older than the other member
		follower bool                        // the restored node did not lead
		stop     func(restored, other *node) // nil: the others keep running
	}{
		"voter of two":       {nodes: 2},
		"non-voter of two":   {nodes: 2, follower: true},
		"both crashed":       {nodes: 2, stop: func(restored, other *node) { other.kill(); restored.kill() }},
		"voter stops first":  {nodes: 2, stop: func(restored, other *node) { restored.term(); other.term() }},
		"two with a witness": {nodes: 2, witness: true},
		"before the join":    {nodes: 2, early: true},
		"three":              {nodes: 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1)
			var disks diskSnapshot
			if tc.early {
				c.nodes[0].waitNewestFormat()
				c.nodes[0].waits()
				disks = c.nodes[0].snapshotDisks()
			}
			for range tc.nodes - 1 {
				c.join()
			}
			restored, other := c.nodes[0], c.nodes[1]
			if tc.follower {
				restored, other = other, restored
			}
			if tc.witness {
				witness := c.add()
				witness.tree = ""
				c.admit(witness)
			}
			if len(c.nodes) == 3 {
				c.waitVoters(3)
			}
			write(t, restored.tree, "orders.xml", "monday")
			c.waitEqual(time.Minute)
			if !tc.early {
				disks = restored.snapshotDisks()
			}
			if tc.nodes == 3 || tc.follower { // the snapshot also lacks a start, with its proposal numbers
				restored.kill()
				restored.start()
			}
			write(t, restored.tree, "orders.xml", "tuesday")
			c.waitEqual(time.Minute)
			restored.waits()
			if tc.stop != nil {
				tc.stop(restored, other)
			}
			disks.restore()
			write(t, restored.tree, "own.xml", "own")
			restored.launch()
			if tc.stop != nil { // its counters pass those of the intact log
				restored.answers()
				for range 8 {
					restored.mustWithLeader("token")
				}
				restored.kill()
				restored.start()
				other.launch()
			}
			eventually(t, time.Minute, "the intact history wins", func() error { return checkFile(restored.tree, "orders.xml", "tuesday") })
			c.waitEqual(time.Minute)
			if checkFile(other.tree, "own.xml", "own") != nil {
				eventually(t, time.Minute, "the edit is a conflict", func() error { return restored.keeps("own.xml", "own") })
			}
			write(t, restored.tree, "orders.xml", "wednesday")
			eventually(t, time.Minute, "commits continue", func() error { return checkFile(other.tree, "orders.xml", "wednesday") })
		})
	}
}

// An old copy of a pair's voter starts beside its original. The other member must not take it for a restored voter.
func TestPromise_Order_OldCopyOfTheOnlyVoter(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.join()
	voter, other := voterOfPair(c)
	c.spreads(voter, "monday")
	voter.kill()
	copyAs := func(name string) *node {
		n := &node{t: t, name: name, data: filepath.Join(c.dir, name), tree: voter.tree, addr: freeAddr(t), http: freeAddr(t)}
		if out, err := exec.CommandContext(t.Context(), "cp", "-a", voter.data, n.data).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return n
	}
	copied, second := copyAs("copy"), copyAs("second")
	voter.start()
	c.spreads(voter, "tuesday")
	copied.wantRefused("another daemon with this node's identity", "--listen", copied.addr)
	voter.kill() // to the other member, a cut link looks the same
	eventually(t, time.Minute, "the other member hears no leader", func() error {
		s, err := other.status()
		if err == nil && s.Leader != "" {
			return errors.New("it has one")
		}
		return err
	})
	second.wantRefused("another daemon with this node's identity", "--listen", second.addr)
	voter.start()
	c.spreads(other, "wednesday")
	if leader := c.leader(30 * time.Second); leader != voter {
		t.Errorf("%s has taken the vote", leader.name)
	}
}

// `run` refuses a machine with a new address whose new seeds lead to another cluster. Either change alone passes.
func TestRunRefusesAClone(t *testing.T) {
	t.Parallel()
	n, staging := newCluster(t, 1).nodes[0], newCluster(t, 1).nodes[0]
	n.term()
	n.must("config", "set", "seeds", staging.addr)
	n.addr = freeAddr(t)
	n.vars = append(n.vars, "GATESYNC_LISTEN="+n.addr, "GATESYNC_ADVERTISE="+n.addr)
	for range 2 {
		n.wantRefused("seems to be a clone")
	}
	for _, seed := range []string{n.addr, staging.addr} {
		n.must("config", "set", "seeds", seed)
		n.start()
		n.term()
	}
}
