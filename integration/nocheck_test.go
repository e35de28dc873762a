package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A check that refuses everything does not block the way back, and a link out of the tree needs no operator.
func TestNoCheckIsTheWayOut(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	n := c.nodes[0]
	if err := os.Symlink("/usr/share/module.conf", filepath.Join(n.tree, "module.conf")); err != nil {
		t.Fatal(err)
	}
	good := fmt.Sprint(c.revised(n, "a", "good\n"))
	c.revised(n, "a", "bad\n")
	n.term()
	n.settings("    preset:", "    hooks: {check: \"false\"}\n    preset:")
	n.start()
	n.waits()
	expectAnswer(t, n.ask("rollback", good), 1, "--no-check")
	for _, changes := range []string{"1 path", "0 paths"} {
		n.must("rollback", "--no-check", good)
		if log := n.must("log", "--limit", "1", "--paths"); !strings.Contains(log, "with --no-check") || !strings.Contains(log, changes) {
			t.Errorf("the log lacks the flag or %q:\n%s", changes, log)
		}
	}
	if out := n.must("show", fmt.Sprint(n.revision()), "--json"); !strings.Contains(out, `"no_check": true`) {
		t.Errorf("show lacks the flag:\n%s", out)
	}
	if err := checkFile(n.tree, "a", "good\n"); err != nil {
		t.Error(err)
	}
	n.must("verify")
}
