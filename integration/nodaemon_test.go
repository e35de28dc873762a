package integration

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/datadir"
)

// follow runs the first command that a message advises and that begins with verb, as it is written.
func (n *node) follow(a answer, verb string) answer {
	n.t.Helper()
	m := regexp.MustCompile("`gatesync (" + verb + "[^`]*)`").FindStringSubmatch(a.stdout + a.stderr)
	if m == nil {
		n.t.Fatalf("no advice to run %s: %+v", verb, a)
	}
	return runCommand(n.command(strings.Fields(strings.ReplaceAll(m[1], "[PATH…]", ""))...))
}

func requireSilent(t *testing.T, a answer) {
	t.Helper()
	if a != (answer{}) {
		t.Fatalf("want exit code 0 and no output: %+v", a)
	}
}

func TestNoDaemon_AdviceOfResyncWorks(t *testing.T) {
	c := newCluster(t, 1)
	a := c.running()[0]
	write(t, a.tree, "a.xml", "0")
	for i := range 60 {
		write(t, a.tree, fmt.Sprintf("apis/%d.xml", i), fmt.Sprint(i))
	}
	a.waits()
	b := c.join()
	c.waitEqual(patience)
	b.must("hold", "server")
	b.term()

	write(t, a.tree, "a.xml", "1")
	a.waits()
	held := b.ask("resync", "-q")
	expectAnswer(t, held, 1, "it is pinned at revision")
	expectAnswer(t, b.follow(held, "hold"), 0, "receives changes again")
	expectFiles(t, map[string]string{"a.xml": "1"}, b)

	write(t, a.tree, "a.xml", "theirs")
	a.waits()
	write(t, b.tree, "a.xml", "mine")
	write(t, b.tree, "new.xml", "new")
	expectAnswer(t, b.ask("cat", "a.xml"), 0, "theirs")
	expectAnswer(t, b.ask("why", "a.xml"), 0, a.name+": matches the cluster", "wait for the next `gatesync resync`")
	expectAnswer(t, b.ask("why", "apis/1.xml"), 0, b.name+": matches the cluster")
	expectAnswer(t, b.ask("rollback", "--dry-run", "1"), 3, "no daemon is running", "this would change")
	expectAnswer(t, b.ask("log", "-p", "a.xml"), 0, "+theirs")
	expectAnswer(t, b.ask("held"), 0, "nothing is held")
	expectFiles(t, map[string]string{"a.xml": "mine"}, b)
	expectAnswer(t, a.ask("cat", "new.xml"), 1, "there was no new.xml")

	expectAnswer(t, b.follow(b.ask("resync", "--quiet"), "conflicts"), 0, "a.xml")
	requireSilent(t, b.ask("resync", "--quiet")) // the conflict is not new
	b.must("conflicts", "restore", "--all")
	expectAnswer(t, a.ask("cat", "a.xml"), 0, "mine")

	remove(t, b.tree, "")
	expectAnswer(t, b.follow(b.ask("resync", "--quiet"), "restore"), 0, "put back")
	expectFiles(t, map[string]string{"a.xml": "mine", "apis/59.xml": "59"}, b)

	first := a.revision() + 1
	for _, verb := range []string{"restore", "approve"} {
		remove(t, b.tree, "apis")
		resync := b.ask("resync", "--quiet")
		expectAnswer(t, resync, 4, "held")
		list := b.follow(resync, "held")
		expectAnswer(t, list, 0, "mass-delete")
		done := map[string]string{"approve": "approved", "restore": "put back"}
		expectAnswer(t, b.follow(list, verb), 0, done[verb])
		if verb == "restore" {
			expectFiles(t, map[string]string{"apis/59.xml": "59"}, b)
		}
	}
	expectAnswer(t, a.ask("cat", "apis/59.xml"), 1, "there was no")
	b.must("revert", fmt.Sprintf("%d..%d", first, a.revision())) // the deletions may take several revisions
	expectFiles(t, map[string]string{"apis/59.xml": "59"}, b)

	write(t, a.tree, "a.xml", "last")
	a.waits()
	write(t, b.tree, "a.xml", "lost")
	b.must("resync")
	a.term()
	expectAnswer(t, b.ask("conflicts"), 0, "a.xml")
	expectAnswer(t, b.ask("conflicts", "drop", "--all"), 0, "dropped")
	expectAnswer(t, b.ask("conflicts"), 0, "no saved copies")
	offline := b.ask("cat", "a.xml")
	if offline.code != 0 || offline.stdout != "last" || !strings.Contains(offline.stderr, "no answer from "+a.name) {
		t.Fatalf("cat without the cluster: %+v", offline)
	}
	expectAnswer(t, b.ask("status"), 1, "is not running")
}

func TestNoDaemon_RunsWaitForEachOther(t *testing.T) {
	c := newCluster(t, 1)
	n := c.running()[0]
	large := strings.Repeat("more than a pipe holds\n", 1<<14)
	write(t, n.tree, "large.txt", large)
	n.waits()
	n.term()

	// The output of this command is not read, as in a pager.
	cat := n.command("cat", "--data-dir", n.data, "large.txt")
	pager, err := cat.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cat.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		rest, err := io.ReadAll(pager)
		if waited := cat.Wait(); err != nil || waited != nil || string(rest) != large[1:] {
			t.Errorf("cat: %d bytes, %v, %v", len(rest), err, waited)
		}
	})
	if _, err := pager.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}

	endTurn, err := datadir.Dir(n.data).AwaitTurn(t.Context(), func() {})
	if err != nil {
		t.Fatal(err)
	}
	defer endTurn()
	expectAnswer(t, n.ask("resync", "--wait=100ms"), 1, "still uses")
	waited := make(chan answer, 1)
	go func() { waited <- n.ask("resync", "--wait", "--quiet") }()
	n.launch()
	eventually(t, patience, "the daemon waits", func() error {
		if log := n.logTail(5); !strings.Contains(log, "waiting for a command") {
			return fmt.Errorf("its log: %s", log)
		}
		return nil
	})
	endTurn()
	requireSilent(t, <-waited)
	n.answers()
}

func TestNoDaemon_HeldFollowsTheDisk(t *testing.T) {
	c := newCluster(t, 1)
	n := c.running()[0]
	write(t, n.tree, "a.xml", "0")
	n.waits()
	n.term()
	if err := os.Rename(n.tree, n.tree+".away"); err != nil {
		t.Fatal(err)
	}
	expectAnswer(t, n.ask("held"), 0, "(the whole tree)")
	if err := os.Rename(n.tree+".away", n.tree); err != nil {
		t.Fatal(err)
	}
	fifo := filepath.Join(n.tree, "pipe")
	if err := unix.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	expectAnswer(t, n.follow(n.ask("resync", "--dry-run"), "held"), 0, "unfit")
	n.ask("resync")
	remove(t, n.tree, "pipe")
	expectAnswer(t, n.ask("held"), 0, "nothing is held")
}

func TestNoDaemon_ConflictsOfAListeningTarget(t *testing.T) {
	b := newPushBed(t)
	b.listen("--tree", "server="+b.dst)
	write(t, b.src, "a.xml", "pushed")
	b.must()
	write(t, b.dst, "a.xml", "edited at the target")
	b.must()
	list := runIn(t, "conflicts", "--data-dir", b.data)
	id := strings.Fields(strings.Split(list, "\n")[1])[0]
	if got := runIn(t, "conflicts", "--data-dir", b.data, "show", id); got != "edited at the target" {
		t.Fatalf("content %q of\n%s", got, list)
	}
	runIn(t, "conflicts", "--data-dir", b.data, "drop", id)
	b.must()
}
