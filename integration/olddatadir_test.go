package integration

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A node starts on an old copy of its data directory. The copy's log has a change that had not reached
// the tree then, and the tree has a later one by now.
func TestPromise_NoLoss_OldDataDirectoryWithANewerTree(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ refused, check bool }{
		"it catches up":                          {},
		"with a check":                           {check: true},
		"it is refused and the original returns": {refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3)
			author, n := c.nodes[0], c.nodes[2]
			if tc.check {
				n.must("config", "set", "trees.server.hooks.check", "test -d {dir}")
			}
			write(t, author.tree, "orders.xml", "monday")
			c.waitEqual(time.Minute)
			n.waits()
			busy, err := os.OpenFile(filepath.Join(n.tree, "orders.xml"), os.O_WRONLY, 0)
			if err != nil {
				t.Fatal(err)
			}
			write(t, author.tree, "orders.xml", "tuesday")
			eventually(t, time.Minute, "the edit is committed", func() error { return checkFile(c.nodes[1].tree, "orders.xml", "tuesday") })
			c.spreads(author, "behind-the-edit")
			n.term()
			intact, old := n.data, filepath.Join(filepath.Dir(n.data), "old")
			if err := errors.Join(checkFile(n.tree, "orders.xml", "monday"), busy.Close(), replaceContents(old, intact)); err != nil {
				t.Fatal(err)
			}
			n.start()
			write(t, author.tree, "orders.xml", "wednesday")
			want := c.waitEqual(time.Minute)
			n.waits()
			n.term()

			n.data = old
			if tc.refused {
				n.wantRefused("data directory", "--listen", freeAddr(t))
				n.data = intact
			}
			n.launch()
			eventually(t, time.Minute, "the node has caught up", func() error {
				if a := n.ask("wait"); a.code != 0 {
					return errors.New(strings.TrimSpace(a.stdout + a.stderr))
				}
				return nil
			})
			if err := want.Differs(c.waitEqual(time.Minute)); err != nil {
				t.Error(err)
			}
			if copies := n.conflicts(); len(copies) > 0 {
				t.Errorf("current files were replaced and saved: %v", copies)
			}
		})
	}
}
