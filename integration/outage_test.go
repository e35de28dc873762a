package integration

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// waitForConflicts waits until the node has one conflict for each of some paths, with the given content.
func (n *node) waitForConflicts(want map[string]string) {
	n.t.Helper()
	eventually(n.t, time.Minute, n.name+" has saved the conflicts", func() error {
		got, all := map[string]string{}, n.conflicts()
		for id, path := range all {
			got[path] = n.must("conflicts", "show", id)
		}
		if len(all) != len(want) || !maps.Equal(got, want) {
			return fmt.Errorf("conflicts %q with %q, want %q", all, got, want)
		}
		return nil
	})
}

func TestBackupUndoesNothingOnANodeThatMissedTheOutage(t *testing.T) {
	t.Parallel()
	for name, reported := range map[string]bool{"gw1 reports the failure": true, "gw1 stops before the quorum returns": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := standbyCluster(t, 3)
			first, absent := c.nodes[0], c.nodes[1:]
			write(t, first.tree, "api/retired.xml", "old\n")
			first.waits()
			write(t, first.tree, "api/a.xml", "second\n")
			rename(t, first.tree, "api/retired.xml", "api/new.xml")
			for _, n := range c.nodes {
				n.waits()
			}
			for _, n := range absent {
				n.term()
			}
			rename(t, c.dir, "export", "away")
			first.waitForFile("api/a.xml", "second\n")
			first.kill()

			server := filepath.Join(c.dir, "away", "server")
			write(t, server, "api/a.xml", "first\n")
			rename(t, server, "api/new.xml", "api/retired.xml")
			write(t, server, "api/unseen.xml", "written after the restore\n")
			rename(t, c.dir, "away", "export")
			if reported {
				first.start()
			}
			for _, n := range absent {
				n.start()
			}
			check := func(n *node) {
				n.waitForFile("api/unseen.xml", "written after the restore\n")
				n.waitForFile("api/a.xml", "second\n")
				n.waitForFile("api/new.xml", "old\n")
				eventually(t, time.Minute, n.name+" lacks the retired file", func() error {
					if _, err := os.Stat(filepath.Join(n.tree, "api/retired.xml")); !errors.Is(err, fs.ErrNotExist) {
						return errors.Join(fs.ErrExist, err)
					}
					return nil
				})
			}
			check(absent[0])
			if !reported {
				first.start()
			}
			check(first)
			write(t, absent[0].tree, "api/a.xml", "third\n")
			first.waitForFile("api/a.xml", "third\n")
		})
	}
}

func TestFailoverSavesAnEditThatWaits(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]bool{"while running": false, "after a restart": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := standbyCluster(t, 3)
			n := c.nodes[0]
			for _, other := range c.except(n) {
				other.kill()
			}
			write(t, n.tree, "api/a.xml", "hotfix\n")
			eventually(t, time.Minute, "the edit waits for a quorum", func() error {
				s, err := n.status()
				if err == nil && s.Trees[0].Unsent == 0 {
					err = errors.New("no edit waits")
				}
				return err
			})
			if restart {
				n.term()
			}
			rename(t, c.dir, "export", "away")
			if restart {
				n.start()
			}
			n.waitForFile("api/a.xml", "first\n")
			n.waitForStatus(time.Minute, "gatesync move --back")
			n.waitForConflicts(map[string]string{"api/a.xml": "hotfix\n"})
		})
	}
}

func TestCopyKeepsTheIgnoredFilesThatTheMountHasLost(t *testing.T) {
	t.Parallel()
	n := standbyCluster(t, 1).nodes[0]
	standby := filepath.Join(filepath.Dir(n.data), "local", "copy")
	remove := func(path string) {
		if err := os.Remove(filepath.Join(n.tree, path)); err != nil {
			t.Fatal(err)
		}
	}
	n.term()
	remove(unpackedApp)
	write(t, n.tree, "webapps/app/stays.jsp", "new\n")
	write(t, n.tree, "webapps/app/goes.jsp", "new\n")
	n.start()
	copied := func() error { return checkFile(standby, "webapps/app/goes.jsp", "new\n") }
	eventually(t, time.Minute, "the copy has the new file", copied)
	remove("webapps/app/goes.jsp")
	eventually(t, time.Minute, "the copy drops the deleted file", func() error {
		if copied() == nil {
			return fs.ErrExist
		}
		return nil
	})
	if err := checkFile(standby, unpackedApp, "unpacked\n"); err != nil {
		t.Error(err)
	}
}

func TestFileThatIsNoLongerIgnoredIsNotTakenForABackup(t *testing.T) {
	t.Parallel()
	for name, failover := range map[string]bool{"gw1 is off": false, "gw1 is on its copy": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := standbyCluster(t, 3)
			first, n := c.nodes[0], c.nodes[1]
			n.must("rules", "set", "ignore+=*.dat")
			for _, n := range c.nodes {
				n.waits()
			}
			paths, old := []string{"k.dat", "dir.dat/k.xml"}, time.Now().Add(-time.Hour)
			for _, p := range paths {
				write(t, n.tree, p, "keep\n")
				if err := os.Chtimes(filepath.Join(n.tree, p), old, old); err != nil {
					t.Fatal(err)
				}
			}
			if failover {
				for _, other := range c.nodes[1:] {
					other.term()
				}
				rename(t, c.dir, "export", "away")
				first.waitForFile("api/a.xml", "first\n")
				rename(t, c.dir, "away", "export")
				for _, p := range paths { // or gw1 proposes them from its copy
					if err := os.RemoveAll(filepath.Join(first.tree, p)); err != nil {
						t.Fatal(err)
					}
				}
				for _, other := range c.nodes[1:] {
					other.start()
				}
				n.waitForStatus(time.Minute, "copy is current")
			} else {
				first.term()
			}
			n.must("rules", "set", "ignore-=*.dat")
			n.must("rules", "set", "ignore+=*.other") // the tree opens again before it has read the files
			for _, p := range paths {
				eventually(t, time.Minute, p+" is committed", func() error {
					if !strings.Contains(n.must("log", "--paths"), p) {
						return fs.ErrNotExist
					}
					return checkFile(n.tree, p, "keep\n")
				})
			}
		})
	}
}
