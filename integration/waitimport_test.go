package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

//test:medium
func TestWaitOnAJoinerAwaitsTheFirstImport(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	first, gate := c.add(), filepath.Join(c.dir, "go-on")
	write(t, first.tree, "api.xml", "<api/>")
	first.must("init", c.joinFlags(first)...)
	check := fmt.Sprintf(`{check: "sh -c 'until test -e %s; do sleep 0.1; done'", timeout: 10m}`, gate)
	first.settings("    preset:", "    hooks: "+check+"\n    preset:")
	first.start()

	joiner := c.join()
	joiner.waitForStatus(patience, "first import")
	eventually(t, patience, "wait names the import", func() error {
		a := joiner.ask("wait", "--timeout", "2s")
		if a.code == 0 {
			t.Fatalf("wait succeeds before the import: %s", a.stdout)
		}
		if !strings.Contains(a.stderr, "first import") {
			return fmt.Errorf("it says: %s", a.stderr)
		}
		return nil
	})

	write(t, c.dir, filepath.Base(gate), "")
	joiner.waits()
	if _, err := os.Stat(filepath.Join(joiner.tree, "api.xml")); err != nil {
		t.Errorf("wait has ended without the imported file: %v", err)
	}
}

//test:medium
func TestWaitFailsForAnEditThatTheDataDiskCannotTake(t *testing.T) {
	t.Parallel()
	const reserve = "free_reserve: 900000GB\n"
	n := newCluster(t, 1).nodes[0]
	n.waits() // without room, the log could not get its tree
	n.settings("trees:", reserve+"trees:")
	n.term()
	n.start()

	write(t, n.tree, "api.xml", "<api/>")
	if a := n.ask("wait", "--timeout", "2m"); a.code != 1 || !strings.Contains(a.stderr, "api.xml") {
		t.Errorf("wait exits with %d: %s%s", a.code, a.stdout, a.stderr)
	}

	n.settings(reserve, "")
	n.term()
	n.start()
	n.waits()
}

//test:medium
func TestAFullDataDiskKeepsAnImportWhole(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	first := c.add()
	c.mountTmpfs(first.data, 64)
	first.vars = append(first.vars, "GATESYNC_FREE_RESERVE=40MB")
	write(t, first.tree, "api.xml", "<api/>")
	write(t, first.tree, "large.car", noise(32<<20))
	first.must("init", c.joinFlags(first)...)
	first.start()

	first.waitForStatus(patience, "Free some space")
	joiner := c.join()
	if a := first.ask("wait", "--timeout", "2m"); a.code != 1 || !strings.Contains(a.stderr, "large.car") {
		t.Errorf("wait exits with %d: %s%s", a.code, a.stdout, a.stderr)
	}
	joiner.waitForStatus(patience, "first import")
	if _, err := os.Stat(filepath.Join(joiner.tree, "api.xml")); err == nil {
		t.Error("a part of the import is committed")
	}

	write(t, first.tree, "large.car", "small")
	joiner.waits()
	for _, name := range []string{"api.xml", "large.car"} {
		if _, err := os.Stat(filepath.Join(joiner.tree, name)); err != nil {
			t.Errorf("wait has ended without an imported file: %v", err)
		}
	}
}
