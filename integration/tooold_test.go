package integration

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// The newest release that is refused.
const (
	tooOldRelease = "1.5.0"
	tooOldCommit  = "8e728c14f2023595776014118c5302414034283b"

	// The next release is the oldest that works with this program.
	oldestRelease = "1.6.0"
	oldestCommit  = "629600a3ba680a646ff0b591cf214c98711ba6f8"
)

const (
	tooOldMessage = "runs gatesync " + tooOldRelease + ", which is older than 1.6.0"
	// tooOldUnnamed is said of a program that is refused before it has named its version.
	tooOldUnnamed = "runs a gatesync older than 1.6.0"
)

// olderCluster returns three nodes that are too old, with some files.
func olderCluster(t *testing.T) *cluster {
	t.Helper()
	older := programOf(t, tooOldRelease, tooOldCommit)
	c := emptyCluster(t)
	c.place = func(n *node) { n.bin = older }
	c.boot(3)
	c.place = nil
	c.spreads(c.nodes[0], "before-the-upgrade")
	return c
}

func (n *node) restartWith(program string) {
	n.t.Helper()
	n.term()
	n.bin = program
	n.start()
}

// A node that is upgraded too early refuses the others, and says why. The upgrade then succeeds through the oldest release that works.
//
//test:large upgrades
func TestOlderClusterUpgradesThroughTheLastRelease(t *testing.T) {
	t.Parallel()
	released := programOf(t, oldestRelease, oldestCommit)
	c := olderCluster(t)
	early, old := c.nodes[2], c.nodes[0]

	older := early.bin
	early.bin = ""
	if a := early.ask("status"); a.code != 1 || !strings.Contains(a.stderr, tooOldUnnamed+": restart it") {
		t.Errorf("a command with an older daemon: %+v", a)
	}
	early.bin = older

	early.restartWith("")
	eventually(t, patience, "the upgraded node says what to do, and has no quorum", func() error {
		a := early.ask("status")
		s, err := early.status()
		if err == nil && (s.Quorum || !strings.Contains(a.stdout, "older than 1.6.0: upgrade all nodes to 1.6.0 first")) {
			err = fmt.Errorf("its status is %+v", a)
		}
		return err
	})
	write(t, old.tree, "meanwhile.xml", "goes on\n")
	eventually(t, patience, "the older nodes go on", func() error { return checkFile(c.nodes[1].tree, "meanwhile.xml", "goes on\n") })
	if content(early.tree, "meanwhile.xml") != "" {
		t.Error("the upgraded node takes changes from older members")
	}

	for _, program := range []string{released, ""} {
		for _, n := range []*node{early, c.nodes[1], old} {
			n.restartWith(program)
			c.waitVoters(3)
			c.spreads(n, "after-"+n.name+"-"+fmt.Sprint(len(program)))
		}
	}
	early.waitFormat(newestFormat, newestFormat)
	c.waitEqual(time.Minute)
}

//test:large upgrades
func TestOlderClusterUpgradesAllAtOnce(t *testing.T) {
	t.Parallel()
	c := olderCluster(t)
	older := c.nodes[0].bin
	for _, n := range c.nodes {
		n.term()
		n.bin = ""
	}
	write(t, c.nodes[1].tree, "while-stopped.xml", "an edit\n")

	for _, n := range c.nodes {
		n.start()
	}
	c.waitVoters(3)
	for _, n := range c.nodes {
		n.waitFormat(newestFormat, newestFormat)
		eventually(t, patience, "the edit arrives", func() error { return checkFile(n.tree, "while-stopped.xml", "an edit\n") })
	}

	via, joiner := c.nodes[0], c.add()
	joiner.bin = older
	a := joiner.ask("join", append([]string{via.addr, "--token", via.token()}, c.joinFlags(joiner)...)...)
	if a.code != 1 || !strings.Contains(a.stderr, tooOldMessage) {
		t.Errorf("an older joiner: %+v", a)
	}
}

//test:large upgrades
func TestPushRefusesAnOlderEnd(t *testing.T) {
	t.Parallel()
	older := programOf(t, tooOldRelease, tooOldCommit)
	b := newPushBed(t)
	write(t, b.src, "a.xml", "new\n")

	for who, programs := range map[string][2]string{"the target ": {gatesync, older}, "the pusher ": {older, gatesync}} {
		b.binary = programs[1]
		push := b.command()
		push.Path = programs[0]
		if a := runCommand(push); a.code != 1 || !strings.Contains(a.stderr, who+tooOldMessage+": upgrade it") {
			t.Errorf("%s is older: %+v", who, a)
		}
		if _, err := os.Stat(b.dst); err == nil {
			t.Errorf("%s is older, and the directory was made", who)
		}
	}
}
