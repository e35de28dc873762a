package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// Two of three machines are restored and start first. They may hear of the third machine's revisions before their own
// state wins, and must not wait for those.
func TestARestoredMajorityBecomesReady(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	intact, restored := c.nodes[0], c.nodes[1:]
	c.spreads(intact, "monday")

	// After a stop of all, both logs continue with the same term. The longer one then wins the next election.
	for _, n := range c.nodes {
		n.term()
	}
	disks := []diskSnapshot{restored[0].snapshotDisks(), restored[1].snapshotDisks()}
	for _, n := range c.nodes {
		n.start()
	}
	for i := range 5 {
		c.spreads(intact, fmt.Sprint("tuesday ", i))
	}

	for _, n := range c.nodes {
		n.term()
	}
	for _, d := range disks {
		d.restore()
	}
	for _, n := range restored {
		n.start()
	}
	restored[0].waits()

	intact.start()
	c.waitEqual(time.Minute)
	for _, n := range c.nodes {
		if err := n.ready(c.read(intact), c); err != nil {
			t.Errorf("%s: %v", n.name, err)
		}
		n.staysReady(2 * time.Second)
	}
}

// A machine was removed as untrusted after the snapshots, which has also replaced the CA. So the intact member needs a token.
// It brings back the removal, the CA, a target and the files, and sends what was edited there meanwhile.
//
//test:medium
func TestPromise_OwnTree_ARestoreAdmitsNobodyAgain(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.place = func(n *node) { n.vars = []string{"GATESYNC_SSH=false"} } // only the list of targets matters here
	c.boot(3)
	intact, restored := c.nodes[0], c.nodes[1:3]
	untrusted := c.join()
	c.spreads(intact, "monday")
	oldToken := intact.token("--ttl", "24h")
	c.spreads(intact, "monday evening")
	disks := []diskSnapshot{restored[0].snapshotDisks(), restored[1].snapshotDisks()}

	untrusted.term()
	intact.must("remove", untrusted.name, "--untrusted")
	intact.must("targets", "add", "--tree", "server", "dmz", "ssh://dmz.invalid/conf")
	c.spreads(intact, "tuesday")
	newCA := intact.certs().CA.Fingerprint

	for _, n := range c.running() {
		n.term()
	}
	write(t, intact.tree, "spread/tuesday.xml", "corrected\n")
	for i, n := range restored {
		disks[i].restore()
		n.start()
	}
	restored[0].mustWithLeader("wait")
	intact.must("join", restored[0].addr, "--token", restored[0].token(), "--again")
	intact.start()

	c.allHave("spread/tuesday.xml", "corrected\n")
	eventually(t, patience, "the old CA is gone", func() error {
		if ca := restored[0].certs().CA; ca.Fingerprint != newCA || ca.Replacing != nil {
			return errors.New("the CA is " + ca.Fingerprint)
		}
		return nil
	})
	if members := restored[0].must("members"); strings.Contains(members, untrusted.name) {
		t.Errorf("the removed machine is a member:\n%s", members)
	}
	if targets := restored[0].must("targets", "list"); !strings.Contains(targets, "dmz") {
		t.Errorf("the target is missing:\n%s", targets)
	}
	stranger := c.add()
	if a := stranger.ask("join", append([]string{restored[0].addr, "--token", oldToken}, c.joinFlags(stranger)...)...); a.code != 1 {
		t.Errorf("the revoked token: %+v, want exit code 1", a)
	}
	if copies := intact.conflicts(); len(copies) > 0 {
		t.Errorf("the intact member has the saved copies %v, want none", copies)
	}
}

// Later work has replaced one file of a lost revision. So none of that returns, and status names the saved copies.
//
//test:medium
func TestALostRevisionThatLaterWorkReplacesIsSavedWhole(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	intact, restored := c.nodes[0], c.nodes[1:]
	release := func(n *node, text string, names ...string) {
		from := tempDir(t)
		for _, name := range names {
			write(t, from, name, text)
		}
		n.mustWithLeader("publish", "--from", from, ".")
	}
	release(intact, "old", "api.xml", "endpoint.xml")
	disks := []diskSnapshot{restored[0].snapshotDisks(), restored[1].snapshotDisks()}
	release(intact, "today", "api.xml", "endpoint.xml")
	release(intact, "today", "other.xml")

	for _, n := range c.nodes {
		n.term()
	}
	for i, n := range restored {
		disks[i].restore()
		n.start()
	}
	release(restored[0], "later", "endpoint.xml")
	intact.start()

	c.allHave("other.xml", "today")
	c.allHave("api.xml", "old")
	c.allHave("endpoint.xml", "later")
	intact.waitForConflicts(map[string]string{"api.xml": "today", "endpoint.xml": "today"})
	if list := intact.must("conflicts"); !strings.Contains(list, "lost in a restore") {
		t.Errorf("the list does not name the cause:\n%s", list)
	}
	restored[0].waitForStatus(patience, "2 edits that lost a conflict")
}
