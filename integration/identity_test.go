package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// runToEnd runs a daemon that must end by itself.
func (n *node) runToEnd(limit time.Duration, args ...string) (answer, error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), patient(limit))
	defer cancel()
	cmd := exec.CommandContext(ctx, gatesync, append([]string{"run", "--data-dir", n.data}, args...)...)
	cmd.Env = n.env()
	out, err := cmd.CombinedOutput()
	a := answer{stderr: string(out)}
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		a.code = exit.ExitCode()
	}
	if ctx.Err() != nil {
		return a, fmt.Errorf("the daemon did not end: %s", out)
	}
	return a, nil
}

// wantRefused runs a daemon that must end with exit code 1 and print these words.
func (n *node) wantRefused(words string, args ...string) {
	n.t.Helper()
	a, err := n.runToEnd(30*time.Second, args...)
	if err != nil || a.code != 1 || !strings.Contains(a.stderr, words) {
		n.t.Errorf("%s: exit code %d, %v; want 1 and %q in\n%s", n.name, a.code, err, words, a.stderr)
	}
}

// A copy of a data directory is started while the original runs, and after it has ended. An
// old copy is refused at any other address than the original's.
func TestPromise_Order_CopiedDataDirectory(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	a, b := c.nodes[0], c.nodes[1]
	write(t, a.tree, "a.xml", "one\n")
	c.waitEqual(30 * time.Second)
	b.term()
	aside := filepath.Join(c.dir, "copy")
	if err := os.CopyFS(aside, os.DirFS(b.data)); err != nil {
		t.Fatal(err)
	}
	b.start()
	c.waitVoters(3)
	copied := &node{t: t, name: "copy", data: aside, tree: b.tree, addr: freeAddr(t), http: freeAddr(t)}
	flags := []string{"--listen", copied.addr}
	copied.wantRefused("another daemon with this node's identity", flags...)

	// The copy may have been started more often than the original. It is still refused, because the
	// original is alive.
	for range 2 {
		copied.wantRefused("another daemon with this node's identity", flags...)
	}
	write(t, b.tree, "b.xml", "of the original\n")
	c.waitEqual(30 * time.Second)
	for _, n := range c.nodes {
		s, err := n.status()
		if err != nil || len(s.Members) != 3 {
			t.Errorf("%s: %+v, %v", n.name, s, err)
		}
		for _, m := range s.Members {
			if m.Name == b.name && m.Address != b.addr {
				t.Errorf("%s takes the copy's address for %s's", n.name, b.name)
			}
		}
	}

	// The original ends, and the old copy takes its place. Since the copy was made, the original
	// has voted and acknowledged writes.
	b.term()
	if err := errors.Join(os.RemoveAll(b.data), os.Rename(aside, b.data)); err != nil {
		t.Fatal(err)
	}
	write(t, a.tree, "c.xml", "meanwhile\n")
	eventually(t, 30*time.Second, "the others go on", func() error { return checkFile(c.nodes[2].tree, "c.xml", "meanwhile\n") })
	b.wantRefused("older state", flags...)

	// The remedy in the error works.
	a.must("remove", b.name)
	if err := os.RemoveAll(b.data); err != nil {
		t.Fatal(err)
	}
	c.admit(b)
	c.waitVoters(3)
	c.waitEqual(30 * time.Second)
}

// Parts of a data directory are missing. The node either repairs that or refuses to start and
// names the remedy.
func TestPromise_NoLoss_WipedParts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	a, b := c.nodes[0], c.nodes[1]
	write(t, a.tree, "a.xml", "one\n")
	write(t, a.tree, "old.xml", "first\n")
	c.waitEqual(30 * time.Second)
	write(t, a.tree, "old.xml", "second\n")
	c.waitEqual(30 * time.Second)
	b.term()
	wipe := func(part string) (putBack func()) {
		t.Helper()
		from, to := filepath.Join(b.data, part), filepath.Join(c.dir, "wiped")
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
		return func() {
			t.Helper()
			if err := errors.Join(os.RemoveAll(from), os.Rename(to, from)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for part, words := range map[string]string{
		"raft":      "this node's log is gone",
		"node.json": "with this node's identity is gone",
		"tls":       "key or certificate is gone",
	} {
		back := wipe(part)
		b.wantRefused(words)
		if part == "node.json" { // init does not take the directory for a new one
			if got := b.ask("init", c.joinFlags(b)...); got.code != 1 || !strings.Contains(got.stderr, "lacks node.json") {
				t.Errorf("init over what is left of a node: %+v", got)
			}
		}
		back()
	}

	// Only the blobs are missing. The node announces a new blob store and fills it again.
	if err := os.RemoveAll(filepath.Join(b.data, "blobs")); err != nil {
		t.Fatal(err)
	}
	b.start()
	c.waitVoters(3)
	write(t, b.tree, "b.xml", "with the new store\n")
	c.waitEqual(30 * time.Second)
	eventually(t, 30*time.Second, "the store is filled again", func() error {
		if got := b.ask("backup", "--force", filepath.Join(c.dir, "backup")); got.code != 0 {
			return fmt.Errorf("%s", got.stderr)
		}
		return nil
	})

	// Only the records are missing. The node treats its tree as a joiner's, so that nothing is
	// lost.
	b.term()
	if err := os.RemoveAll(filepath.Join(b.data, "trees")); err != nil {
		t.Fatal(err)
	}
	remove(t, b.tree, "a.xml")
	write(t, b.tree, "unknown.xml", "who knows\n")
	b.start()
	b.waitHeld(30 * time.Second)
	eventually(t, 30*time.Second, "what was missing is there again", func() error { return checkFile(b.tree, "a.xml", "one\n") })
	if err := checkFile(a.tree, "unknown.xml", ""); err != nil {
		t.Errorf("a file whose history is unknown was spread: %v", err)
	}
	b.must("approve")
	c.waitEqual(30 * time.Second)

	// Everything is missing, so there is no node any more. A join under its name takes its place.
	b.term()
	if err := os.RemoveAll(b.data); err != nil {
		t.Fatal(err)
	}
	b.wantRefused("gatesync up")
	c.admit(b)
	c.waitVoters(3)
	if s, err := a.status(); err != nil || len(s.Members) != 3 {
		t.Errorf("the members after the replacement: %+v, %v", s.Members, err)
	}
	c.waitEqual(30 * time.Second)
}
