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
	"github.com/gatesync/gatesync/raftstore/machine"
)

// newestFormat is the newest format of the log that the program under test understands.
const newestFormat = machine.MaxFormat

// The tests run the last release beside this program. testdata/releases has what the others stored.
const (
	lastRelease       = "1.7.0"
	lastReleaseCommit = "b88d105ab4701a16ada5e52b562a4dfa1d84b3c4"
	lastReleaseFormat = 11
)

// releasedProgram returns the program of the last release.
func releasedProgram(t *testing.T) string { return programOf(t, lastRelease, lastReleaseCommit) }

// programOf returns the program of a release. It is compiled once, and kept in the user's cache directory.
func programOf(t *testing.T, version, commit string) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("the program of release %s: %v", version, err)
		}
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return compileRelease(t, version, commit)
	}
	dir := filepath.Join(cache, "gatesync-tests", "release-"+commit+"-"+version)
	must(os.MkdirAll(dir, 0o755))
	end, err := atomicfile.Lock(t.Context(), dir, func() {})
	defer end()
	must(err)

	kept := filepath.Join(dir, "gatesync")
	if _, err := os.Stat(kept); err != nil {
		program, err := os.ReadFile(compileRelease(t, version, commit))
		must(err)
		must(atomicfile.Replace(kept, program, 0o755, nil))
	}

	// Tests run the program as other users, who cannot enter the cache. Another process writes the copy, because
	// a child of this one could inherit the open file, and then the copy could not be executed.
	bin := filepath.Join(tempDir(t), "gatesync")
	must(exec.Command("cp", kept, bin).Run())
	return bin
}

// releaseSource unpacks the source of a release from the history.
func releaseSource(t *testing.T, commit string) string {
	t.Helper()
	if err := exec.Command("git", "-C", "..", "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		t.Skipf("needs git and the whole history, with commit %.8s", commit)
	}
	dir := tempDir(t)
	archive := filepath.Join(dir, "src.tar")
	mustBuild(t, "git", "-C", "..", "archive", "-o", archive, commit)
	mustBuild(t, "tar", "-xf", archive, "-C", dir)
	mustBuild(t, "../tools/pins", "set", dir)
	return dir
}

func compileRelease(t *testing.T, version, commit string) string {
	t.Helper()
	dir := releaseSource(t, commit)
	bin := filepath.Join(dir, "gatesync")
	linker := "-ldflags=-s -w -X main.version=" + version
	mustBuild(t, "go", "build", "-C", dir, "-trimpath", "-buildvcs=false", linker, "-o", bin, "./cmd/gatesync")
	return bin
}

func mustBuild(t *testing.T, line ...string) {
	t.Helper()
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%q: %v\n%s", line, err, out)
	}
}

// A cluster, its targets and a backup were made with the last release. The cluster is upgraded node by
// node while all gateways write. It keeps its files, its history and its targets, and the backup
// can be restored. Until the format of the log moves, every node can go back to the release.
//
//test:medium
func TestPromise_Available_UpgradeFromTheRelease(t *testing.T) {
	t.Parallel()
	const (
		overSSH = "ssh://gw8.invalid/conf"
		noSSH   = "GATESYNC_SSH=false" // only the lists of ssh targets matter here
	)
	released := releasedProgram(t)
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
	commandsAcrossVersions(t, leader, old[0], released)
	leader.waitFormat(lastReleaseFormat, newestFormat, old[0].name, old[1].name)
	addOverSSH(joiner)
	restoresWithTheRelease(t, leader, released)
	for _, n := range []*node{leader, joiner} {
		waitUnmarked(t, n.tree)
		goesBack(t, c, n, released)
		upgraded(n)
	}
	l.settle(c)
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

// commandsAcrossVersions checks that the commands of each version work with the daemon of the other, as between the
// installation of a package and the restart.
func commandsAcrossVersions(t *testing.T, upgraded, old *node, released string) {
	t.Helper()
	upgraded.bin, old.bin = released, ""
	defer func() { upgraded.bin, old.bin = "", released }()

	for _, n := range []*node{upgraded, old} {
		n.waits()
		n.must("rules")
		n.must("config")
		n.must("log")
	}
}
