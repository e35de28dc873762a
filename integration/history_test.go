package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/gen"
)

// revised writes a file on a node and returns the revision with which all nodes have it.
func (c *cluster) revised(n *node, path, content string) uint64 {
	c.t.Helper()
	write(c.t, n.tree, path, content)
	eventually(c.t, 30*time.Second, path+" is everywhere", func() error {
		for _, m := range c.nodes {
			if err := checkFile(m.tree, path, content); err != nil {
				return err
			}
		}
		return nil
	})
	if len(c.nodes) == 1 { // no other node shows that the edit is committed
		n.waits()
	}
	return n.revision()
}

// revision returns the newest revision that the node knows.
func (n *node) revision() uint64 {
	n.t.Helper()
	s, err := n.status()
	if err != nil {
		n.t.Fatal(err)
	}
	return uint64(s.Revision)
}

// Each node answers questions about the history of a file, also with content that only
// other nodes keep.
func TestHistoryAnswersQuestions(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	first := c.revised(c.nodes[0], "conf/routes.xml", "a\nb\nc\n")
	second := c.revised(c.nodes[1], "conf/routes.xml", "a\nB\nc\n")
	c.revised(c.nodes[0], "lib/other.xml", "other\n")

	late := c.join()
	eventually(t, 30*time.Second, "the new node has the tree", func() error {
		return checkFile(late.tree, "conf/routes.xml", "a\nB\nc\n")
	})
	const hunk = "--- a/conf/routes.xml\n+++ b/conf/routes.xml\n@@ -1,3 +1,3 @@\n a\n-b\n+B\n c\n"
	for _, n := range []*node{c.nodes[0], late} {
		if got := n.must("cat", fmt.Sprintf("%d:conf/routes.xml", first)); got != "a\nb\nc\n" {
			t.Errorf("%s: cat prints %q", n.name, got)
		}
		if got := n.must("cat", filepath.Join(n.tree, "conf/routes.xml")); got != "a\nB\nc\n" {
			t.Errorf("%s: cat of the newest prints %q", n.name, got)
		}
		if a := n.ask("diff", fmt.Sprint(first), "conf"); a.code != 3 || a.stdout != hunk {
			t.Errorf("%s: diff: %+v", n.name, a)
		}
		if a := n.ask("diff", fmt.Sprint(second), "conf"); a.code != 0 || a.stdout != "" {
			t.Errorf("%s: diff without a difference: %+v", n.name, a)
		}
		if got := n.must("show", fmt.Sprint(second)); !strings.HasSuffix(got, hunk) || !strings.Contains(got, "node:    "+c.nodes[1].name+"\n") {
			t.Errorf("%s: show prints %q", n.name, got)
		}
		lines := strings.Split(strings.TrimSpace(n.must("log", "conf/routes.xml")), "\n")
		if len(lines) != 2 || !strings.HasPrefix(lines[0], fmt.Sprint(second, " ")) || !strings.Contains(lines[0], c.nodes[1].name) {
			t.Errorf("%s: log of a file prints %q", n.name, lines)
		}
	}
	var rows []struct {
		Revision uint64 `json:"revision"`
		Changes  []struct{ Path, Diff string }
	}
	out := late.must("log", "-p", "--json", "--since", "1h", "conf/routes.xml")
	if err := json.Unmarshal([]byte(out), &rows); err != nil || len(rows) != 2 || rows[0].Changes[0].Diff != hunk {
		t.Errorf("log -p --json: %v, %+v", err, rows)
	}
	for _, q := range []struct{ asked, want string }{
		{"999999:conf/routes.xml", "does not know revision 999999"},
		{fmt.Sprintf("%d:lib/other.xml", first), "there was no lib/other.xml"},
		{"2001-01-01:conf/routes.xml", "the history does not reach back to 2001-01-01"},
		{"conf", "conf is a directory"},
	} {
		if a := late.ask("cat", q.asked); a.code != 1 || !strings.Contains(a.stderr, q.want) {
			t.Errorf("cat %s: %+v, want %q", q.asked, a, q.want)
		}
	}
}

// A rollback gives all nodes the files of an earlier revision, in one revision, however
// many it deletes. Another rollback undoes it.
func TestRollback(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	n := c.nodes[1]
	c.revised(n, "conf/routes.xml", "first\n")
	write(t, n.tree, "good.xml", "good\n")
	if _, _, err := gen.WriteTo(filepath.Join(n.tree, "apis"), gen.Tree(gen.Params{Seed: 3, Configs: size(300, 10000)})); err != nil {
		t.Fatal(err)
	}
	before := c.waitEqual(60 * time.Second)
	good := n.revision()

	write(t, c.nodes[0].tree, "conf/routes.xml", "second\n")
	remove(t, c.nodes[2].tree, "good.xml")
	c.revised(c.nodes[0], "new/bad.xml", "bad\n")
	after := c.waitEqual(60 * time.Second)

	rollback := func(n *node, args ...string) (revision uint64) {
		t.Helper()
		var did changesetOut
		if err := json.Unmarshal([]byte(n.must("rollback", append(args, "--json", "--timeout", "2m")...)), &did); err != nil {
			t.Fatal(err)
		}
		return did.Revision
	}
	if a := n.ask("rollback", "--dry-run", fmt.Sprint(good)); a.code != 3 || a.stdout != "~ conf/routes.xml\n+ good.xml\n- new\n- new/bad.xml\n" {
		t.Errorf("a preview: %+v", a)
	}
	c.waitTree(time.Minute, after, c.nodes...)
	back := rollback(n, fmt.Sprint(good), "--message", "orders failed", "--author", "maria")
	c.waitTree(time.Minute, before, c.nodes...)
	if got := n.must("show", fmt.Sprint(back)); !strings.Contains(got,
		"by:      maria\nmessage: orders failed\nchanges: 4 paths (1 added, 1 changed, 2 deleted)\n") {
		t.Errorf("the history says %q", got)
	}
	rollback(c.nodes[2], fmt.Sprint(back-1))
	c.waitTree(time.Minute, after, c.nodes...)
	rollback(c.nodes[2], fmt.Sprint(good), filepath.Join(c.nodes[2].tree, "good.xml"))
	want := maps.Clone(after)
	want["good.xml"] = before["good.xml"]
	c.waitTree(time.Minute, want, c.nodes...)

	// The guard would hold so many deletions if a gateway made them.
	rollback(c.nodes[0], "1", "apis")
	eventually(t, time.Minute, "the folder is gone everywhere", func() error {
		for _, m := range c.nodes {
			if _, err := os.Lstat(filepath.Join(m.tree, "apis")); !errors.Is(err, fs.ErrNotExist) || m.held() > 0 {
				return fmt.Errorf("%s: %v, held: %d", m.name, err, m.held())
			}
		}
		return nil
	})
}

// A rollback needs content that no node has any more. It changes nothing, and the error names
// the oldest revision that is still complete.
func TestRollbackWithoutTheContent(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	// This is too large for a pack of the blob store.
	big := func(s string) string { return strings.Repeat(s, 3<<20) }
	first := c.revised(c.nodes[0], "big", big("1"))
	lost, err := filepath.Glob(filepath.Join(c.nodes[0].data, "blobs", "loose", "*"))
	if err != nil || len(lost) != 1 {
		t.Fatal(lost, err)
	}
	second := c.revised(c.nodes[0], "big", big("2"))
	c.revised(c.nodes[0], "big", big("3"))
	for _, n := range c.nodes {
		n.stop()
		if err := os.Remove(filepath.Join(n.data, "blobs", "loose", filepath.Base(lost[0]))); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range c.nodes {
		n.start()
	}
	c.leader(30 * time.Second)
	want := fmt.Sprintf("the oldest available revision is %d", second)
	for _, ask := range [][]string{{"cat", fmt.Sprintf("%d:big", first)}, {"rollback", fmt.Sprint(first)}, {"rollback", "--dry-run", fmt.Sprint(first)}} {
		if a := c.nodes[1].ask(ask[0], ask[1:]...); a.code != 1 || !strings.Contains(a.stderr, want) {
			t.Errorf("%v: %+v, want %q", ask, a, want)
		}
	}
	if err := checkFile(c.nodes[1].tree, "big", big("3")); err != nil {
		t.Error(err)
	}
}

// changesetOut is what `publish --json` and `rollback --json` print.
type changesetOut struct {
	Revision uint64
	Changes  []struct{ Path, What string }
	Nodes    []struct{ Name, State string }
}

// Files that are published are one revision on all nodes, whatever their number.
func TestPublish(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	n := c.nodes[1]
	first := c.revised(n, "conf/old.xml", "old\n")
	from := filepath.Join(c.dir, "release")
	if _, _, err := gen.WriteTo(filepath.Join(from, "apis"), gen.Tree(gen.Params{Seed: 5, Configs: size(300, 10000), Archives: 1, Archive: 3 << 20})); err != nil {
		t.Fatal(err)
	}
	write(t, from, "conf/routes.xml", "routes\n")
	write(t, from, "conf/routes.xml~", "what an editor leaves\n")
	publish := func(args ...string) (e changesetOut) {
		t.Helper()
		out := n.must("publish", append(args, "--from", from, "--json", "--timeout", "2m")...)
		if err := json.Unmarshal([]byte(out), &e); err != nil {
			t.Fatal(err)
		}
		return e
	}
	did := publish(".", "--remove", "conf/old.xml")
	want, err := c.reader.read(from)
	if err != nil {
		t.Fatal(err)
	}
	delete(want, "conf/routes.xml~")
	c.waitTree(time.Minute, want, c.nodes...)
	if did.Revision != first+1 || len(did.Changes) != len(want) || len(did.Nodes) != 3 || did.Nodes[0].State != "applied" {
		t.Errorf("published as revision %d after %d: %d changes, %v", did.Revision, first, len(did.Changes), did.Nodes)
	}
	if again := publish("."); again.Revision != 0 || len(again.Changes) > 0 {
		t.Errorf("the same files once more: %+v", again)
	}

	for removed, want := range map[string]struct{ warns, advises bool }{
		"routes.xml":      {warns: true, advises: true},
		"old.xml":         {warns: true},
		"conf/routes.xml": {},
	} {
		preview := n.ask("publish", "--to", "conf", "--remove", removed, "--dry-run")
		warns := strings.Contains(preview.stderr, "the tree has no "+removed)
		advises := strings.Contains(preview.stderr, "you may mean --remove conf/routes.xml")
		if warns != want.warns || advises != want.advises {
			t.Errorf("--remove %s: %+v", removed, preview)
		}
	}

	// An edit that the author of the release has not seen is not overwritten.
	edit := c.revised(c.nodes[0], "conf/routes.xml", "edited\n")
	stale := n.ask("publish", "--from", from, "conf", "--expect", fmt.Sprint(did.Revision))
	if stale.code != 1 || !strings.Contains(stale.stderr, "conf/routes.xml has changed after revision") {
		t.Errorf("over a newer edit: %+v", stale)
	}
	if err := checkFile(n.tree, "conf/routes.xml", "edited\n"); err != nil {
		t.Error(err)
	}
	if did := publish("conf", "--expect", fmt.Sprint(edit)); did.Revision <= edit || len(did.Changes) != 1 {
		t.Errorf("over an edit that is known: %+v", did)
	}
	for _, q := range []struct {
		args []string
		want string
	}{
		{[]string{"--from", from, "--to", "conf/routes.xml", "apis"}, "conf/routes.xml is a file in the tree"},
		{[]string{"--from", from, "conf/routes.xml~"}, "it is ignored here"},
		{[]string{"--from", from, "/etc/hostname"}, "is not below " + from},
	} {
		if a := n.ask("publish", q.args...); a.code != 1 || !strings.Contains(a.stderr, q.want) {
			t.Errorf("publish %v: %+v, want %q", q.args, a, q.want)
		}
	}
	c.waitTree(time.Minute, want, c.nodes...)

	// Nodes that are away are only waited for if the caller asks for it.
	away := c.nodes[2]
	away.stop()
	write(t, from, "conf/routes.xml", "more routes\n")
	if did := publish("conf"); len(did.Nodes) != 3 || did.Nodes[2].State != "away" {
		t.Errorf("with a node that is away: %+v", did)
	}
	if a := n.ask("publish", "--from", from, "conf", "--wait", "all", "--timeout", "3s"); a.code != 1 || !strings.Contains(a.stderr, away.name+" did not have it within 3s") {
		t.Errorf("--wait all with a node that is away: %+v", a)
	}
	away.start()
	n.must("publish", "--from", from, "conf", "--wait", "all", "--timeout", "1m")
	if err := checkFile(away.tree, "conf/routes.xml", "more routes\n"); err != nil {
		t.Error(err)
	}
}

// A release that the check refuses exists on no node. One that only the check of another
// node refuses is named with the reason, and can be taken back.
func TestPublishWhatACheckRefuses(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	good := c.revised(c.nodes[0], "conf/routes.xml", "good\n")
	checked := c.nodes[1]
	checked.settings("    preset:", `    hooks: {check: "sh -c '! grep -rh bad {dir}'"}`+"\n    preset:")
	checked.term()
	checked.start()
	checked.waits()
	from := filepath.Join(c.dir, "release")
	write(t, from, "conf/routes.xml", "bad\n")
	write(t, from, "conf/new.xml", "new\n")

	a := checked.ask("publish", "--from", from, ".")
	if a.code != 1 || !strings.Contains(a.stderr, "the check refuses it") || !strings.Contains(a.stderr, "nothing was committed") {
		t.Errorf("where the check is: %+v", a)
	}
	if now := checked.revision(); now != good {
		t.Errorf("revision %d was committed after %d", now, good)
	}
	a = c.nodes[0].ask("publish", "--from", from, "--timeout", "3s", ".")
	late := fmt.Sprintf("%s  does not have the revision yet: its check refuses revision %d", checked.name, good+1)
	if a.code != 1 || !strings.Contains(a.stdout, late) || !strings.Contains(a.stderr, "is committed, but "+checked.name) {
		t.Errorf("elsewhere: %+v, want %q", a, late)
	}
	if err := checkFile(checked.tree, "conf/routes.xml", "good\n"); err != nil {
		t.Error(err)
	}
	c.nodes[2].must("rollback", fmt.Sprint(good))
	for _, n := range c.nodes {
		if err := checkFile(n.tree, "conf/routes.xml", "good\n"); err != nil {
			t.Errorf("after the rollback: %s: %v", n.name, err)
		}
	}
}
