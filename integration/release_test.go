package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
)

// newestFormat is the newest format of the log that the program under test understands.
const newestFormat = 9

// release is a version that operators have. New versions must open its data and work with its
// members.
type release struct {
	commit string
	format uint32 // the newest format of the log that it understands
}

// releases returns all releases, the oldest first.
func releases() []release {
	return []release{
		{"92bece8b9ab9bc4e0dc139fcd805a7f6a7cac52b", 2},
		{"67e5da0caaa46e1c39a00c064fe0d926fa20147d", 4},
		{"390fb1e5da5abdcb4c981b1c51362b80ced2c296", 6},
		{"5d4a65de4419274e785702ae228c4418a4b74014", 7},
		{"d6a463f43c2c3244ef0a07fc9ba4ee9abbd0afd7", 8},
		{"9695d99d41cb675965d61a26aed984206a85a8a8", 8},
		{"700aa5aea3e716c3a0ba25cadc9489709673b8f3", 8},
		{"c156743f3c3f176e36300e3ca6b2736ca3ad139e", 8},
		{"bd4e6223b677e05b70a97b563c2e9e73e9e40768", 9},
		{"8e728c14f2023595776014118c5302414034283b", 9},
	}
}

// lastPushOnly is the index of the last release in which `gatesync rsync` was a push.
// The later releases have a protocol and records for copies.
const lastPushOnly = 2

// firstWithPairs is the index of the first release in which a pair survives the loss of a disk.
const firstWithPairs = 3

// build returns the program of the release. It is compiled once, and kept in the user's cache directory.
func (r release) build(t *testing.T) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("the program of release %.8s: %v", r.commit, err)
		}
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return r.compile(t)
	}
	dir := filepath.Join(cache, "gatesync-tests", "release-"+r.commit)
	must(os.MkdirAll(dir, 0o755))
	end, err := atomicfile.Lock(t.Context(), dir, func() {})
	defer end()
	must(err)

	kept := filepath.Join(dir, "gatesync")
	if _, err := os.Stat(kept); err != nil {
		program, err := os.ReadFile(r.compile(t))
		must(err)
		must(atomicfile.Replace(kept, program, 0o755, nil))
	}

	// Tests run the program as other users, who cannot enter the cache. Another process writes the copy, because
	// a child of this one could inherit the open file, and then the copy could not be executed.
	bin := filepath.Join(tempDir(t), "gatesync")
	must(exec.Command("cp", kept, bin).Run())
	return bin
}

// compile builds the program of the release from the history.
func (r release) compile(t *testing.T) string {
	t.Helper()
	if err := exec.Command("git", "-C", "..", "cat-file", "-e", r.commit+"^{commit}").Run(); err != nil {
		t.Skipf("needs git and the whole history, with commit %.8s", r.commit)
	}
	dir := tempDir(t)
	archive, bin := filepath.Join(dir, "src.tar"), filepath.Join(dir, "gatesync")
	for _, line := range [][]string{
		{"git", "-C", "..", "archive", "-o", archive, r.commit},
		{"tar", "-xf", archive, "-C", dir},
		{"go", "build", "-C", dir, "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", bin, "./cmd/gatesync"},
	} {
		cmd := exec.Command(line[0], line[1:]...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("building the release: %v: %v\n%s", line, err, out)
		}
	}
	return bin
}

// A cluster, its targets and a backup were made with a release. The cluster is upgraded node by
// node while all gateways write. It keeps its files, its history and its targets, and the backup
// can be restored. Until the format of the log moves, every node can go back to the release.
//
//test:medium
func TestPromise_Available_UpgradeFromTheRelease(t *testing.T) {
	t.Parallel()
	all := releases()
	upgradeFrom(t, all[len(all)-1])
}

// An upgrade may skip releases.
//
//test:large upgrades
func TestPromise_Available_UpgradeFromEarlierReleases(t *testing.T) {
	t.Parallel()
	all := releases()
	for _, r := range all[:len(all)-1] {
		t.Run(r.commit[:8], func(t *testing.T) {
			t.Parallel()
			upgradeFrom(t, r)
		})
	}
}

func upgradeFrom(t *testing.T, r release) {
	const (
		overSSH = "ssh://gw8.invalid/conf"
		noSSH   = "GATESYNC_SSH=false" // only the lists of ssh targets matter here
	)
	released := r.build(t)
	c := emptyCluster(t)
	c.place = func(n *node) { n.bin, n.vars = released, []string{noSSH} }
	c.boot(3)
	c.place = func(n *node) { n.vars = []string{noSSH} }
	first := c.nodes[0]
	for path, text := range some(60) {
		write(t, first.tree, path, text)
	}
	saved := c.waitEqual(time.Minute)
	at, err := first.status()
	if err != nil {
		t.Fatal(err)
	}
	backup := filepath.Join(c.dir, "backup")
	first.must("backup", backup)
	target := &kept{pushBed: newPushBed(t), c: c, name: "gw9"}
	target.tls = target.listenAs(released, "--tree", "server="+target.dst)
	target.add()
	target.equal(first)
	addOverSSH := func(nodes ...*node) {
		t.Helper()
		for _, n := range nodes {
			eventually(t, 20*time.Second, n.name+" adds a target over ssh", func() error {
				if a := n.ask("targets", "add", "gw8", overSSH, "--tree", "server"); a.code != 0 {
					return fmt.Errorf("exit code %d: %s", a.code, a.stderr)
				}
				return nil
			})
		}
	}
	addOverSSH(c.nodes...)

	l := newLoad(t, c.nodes...)
	upgraded := func(n *node) {
		t.Helper()
		n.term()
		n.bin = ""
		n.start()
		c.waitVoters(3)
		c.spreads(n, "upgraded-"+n.name)
		target.arrives("spread/upgraded-"+n.name+".xml", "written by "+n.name+" at upgraded-"+n.name+"\n")
	}
	leader := c.leader(20 * time.Second)
	upgraded(leader)
	old := c.except(leader)
	joiner := c.add() // a new member among old ones
	joiner.must("join", append([]string{old[0].addr, "--token", old[1].token()}, c.joinFlags(joiner)...)...)
	joiner.start()
	joiner.waits() // an edit before its first scan would be held
	c.spreads(joiner, "from-a-new-member")
	c.spreads(old[0], "from-an-old-member")
	publishBesideOldMembers(t, c, leader)
	if r.format < newestFormat {
		leader.waitFormat(r.format, newestFormat, old[0].name, old[1].name)
	} else {
		leader.waitFormat(newestFormat, newestFormat)
	}
	if r.format < 4 {
		newCommandsBesideOldMembers(t, c, leader, old)
		noRolloutsBesideOldMembers(t, c, leader, old)
	}
	addOverSSH(joiner)
	l.settle(c)
	restoresWithTheRelease(t, leader, released)
	for _, n := range []*node{leader, joiner} {
		if r.format >= 5 {
			waitUnmarked(t, n.tree)
		} else if !hasMarkerDir(n.tree) {
			t.Errorf("%s has no marker, which the release needs", n.name)
		}
		goesBack(t, c, n, released)
		upgraded(n)
	}
	target.tls.stop()
	target.tls = target.listenOn(target.tls.addr, "--tree", "server="+target.dst)
	c.spreads(first, "to-a-new-target")
	target.equal(first)
	target.tls.stop() // the target goes back
	target.tls = target.receive([]string{released}, target.tls.addr, "--tree", "server="+target.dst)
	c.spreads(first, "to-an-old-target")
	target.equal(first)
	l = newLoad(t, c.nodes...)
	for _, n := range old {
		upgraded(n)
	}
	for _, n := range c.nodes {
		n.waitFormat(newestFormat, newestFormat)
		waitUnmarked(t, n.tree)
	}
	target.tls.stop()
	target.tls = target.listenOn(target.tls.addr, "--tree", "server="+target.dst)
	for _, n := range c.nodes {
		eventually(t, 20*time.Second, n.name+" lists the ssh target in its settings", func() error {
			text, err := os.ReadFile(filepath.Join(n.data, "gatesync.yaml"))
			if err == nil && !strings.Contains(string(text), "\nssh_targets:\n  - "+overSSH) {
				err = fmt.Errorf("they are\n%s", text)
			}
			return err
		})
	}
	l.settle(c)
	c.spreads(first, "to-an-unmarked-target")
	target.equal(first)
	waitUnmarked(t, target.dst)
	if r.format == newestFormat { // the way back stays open after the last node is upgraded
		goesBack(t, c, first, released)
	}

	t.Run("an old revision", func(t *testing.T) {
		to := filepath.Join(tempDir(t), "before")
		joiner.must("materialize", "--tree", "server", "--revision", fmt.Sprint(at.Revision), "--to", to)
		if got, err := c.reader.read(to); err != nil || saved.Differs(got) != nil {
			t.Errorf("revision %d: %v, %v", at.Revision, err, saved.Differs(got))
		}
	})
	t.Run("the backup", func(t *testing.T) {
		again := emptyCluster(t)
		n := again.add()
		n.must("restore-cluster", append([]string{backup}, again.joinFlags(n)...)...)
		n.start()
		again.waitTree(time.Minute, saved)
		again.spreads(n, "after-the-restore")
	})
}

// goesBack changes settings with the new version and then starts the release on the same data
// directory. The release must read everything, so that it holds no file back and loses none.
func goesBack(t *testing.T, c *cluster, n *node, released string) {
	t.Helper()
	for key, value := range map[string]string{"history.keep": "60 days", "limit": "1.5 GB/s", "guard.max_delete.count": "25"} {
		n.must("config", "set", key, value)
	}
	n.term()
	logged, err := os.ReadFile(n.logFile())
	if err != nil {
		t.Fatal(err)
	}
	n.bin = released
	n.start()
	c.waitVoters(3)
	c.spreads(n, "back-"+n.name)
	c.spreads(c.except(n)[0], "back-to-"+n.name)
	if held := n.held(); held != 0 {
		t.Errorf("the release holds %d changes on %s", held, n.name)
	}
	log, err := os.ReadFile(n.logFile())
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(log[len(logged):])) {
		if strings.Contains(line, "level=ERROR") || strings.Contains(line, "damaged") {
			t.Errorf("the release on %s: %s", n.name, line)
		}
	}
}

// restoresWithTheRelease checks that the release makes a cluster of a backup that the new version
// has written.
func restoresWithTheRelease(t *testing.T, upgraded *node, released string) {
	t.Helper()
	again := emptyCluster(t)
	backup := filepath.Join(again.dir, "backup")
	upgraded.must("backup", backup)
	n := again.add()
	n.bin = released
	n.must("restore-cluster", append([]string{backup}, again.joinFlags(n)...)...)
	n.start()
	n.waits()
	for path, text := range some(60) {
		if err := checkFile(n.tree, path, text); err != nil {
			t.Errorf("restored by the release: %v", err)
		}
	}
	n.term()
}

// noRolloutsBesideOldMembers: with the setting, all nodes take a change at once. The commands name
// the members that have to be upgraded.
func noRolloutsBesideOldMembers(t *testing.T, c *cluster, upgraded *node, old []*node) {
	t.Helper()
	from := filepath.Join(c.dir, "published")
	write(t, from, "rolled.xml", "new\n")
	a := upgraded.ask("publish", "--from", from, "--rollout", "canary=1", ".")
	if a.code != 1 || !strings.Contains(a.stderr, "no rollouts until these members are upgraded: ") ||
		!strings.Contains(a.stderr, old[0].name) {
		t.Errorf("publish --rollout: %+v", a)
	}
	upgraded.settings("    preset:", "    rollout: {health_for: 1h}\n    preset:")
	upgraded.term()
	upgraded.start()
	c.spreads(upgraded, "not-step-by-step")
	if s := upgraded.mustWithLeader("status"); !strings.Contains(s, "its rollout has no effect") {
		t.Errorf("the status does not say that the setting has no effect:\n%s", s)
	}
	upgraded.settings("    rollout: {health_for: 1h}\n", "")
	upgraded.term()
	upgraded.start()
	c.waitVoters(3)
}

// publishBesideOldMembers checks that `publish` and `rollback` also wait for members of the release.
func publishBesideOldMembers(t *testing.T, c *cluster, upgraded *node) {
	t.Helper()
	from := filepath.Join(c.dir, "new-commands")
	write(t, from, "published/a.xml", "new\n")
	before := upgraded.revision()
	upgraded.must("publish", "--from", from, "--timeout", patience.String(), ".")
	for _, n := range c.nodes {
		if err := checkFile(n.tree, "published/a.xml", "new\n"); err != nil {
			t.Errorf("after publish: %v", err)
		}
	}
	upgraded.must("rollback", "--timeout", patience.String(), fmt.Sprint(before), "published")
	for _, n := range c.nodes {
		if content(n.tree, "published/a.xml") != "" {
			t.Errorf("after rollback: %s still has the file", n.name)
		}
	}
}

// newCommandsBesideOldMembers runs commands that the first release does not have. They say what has
// to be upgraded or restarted.
func newCommandsBesideOldMembers(t *testing.T, c *cluster, upgraded *node, old []*node) {
	t.Helper()
	from := filepath.Join(c.dir, "new-commands")
	if a := upgraded.ask("why", "published/a.xml"); !strings.Contains(a.stdout,
		old[0].name+": the node cannot answer, because its version") {
		t.Errorf("why: %+v", a)
	}
	was := old[0].bin
	old[0].bin = "" // the package is new, and the daemon was not restarted
	a := old[0].ask("publish", "--from", from, ".")
	if a.code != 1 || !strings.Contains(a.stderr, "runs an older version, which cannot do this: restart it") {
		t.Errorf("publish through an old daemon: %+v", a)
	}
	old[0].bin = was
}
