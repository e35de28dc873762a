package nfs

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// Trees on mounts do not accept edits (write: never). Edits by a gateway or on the file server
// itself are undone and kept aside, or they stay and are reported. No other node gets them. If
// several nodes share the directory, this setting cannot work, and the node leaves the tree
// alone.
func TestPromise_NoLoss_EditsOnNFS(t *testing.T) {
	b := newBed(t)
	t.Run("own", func(t *testing.T) { b.in(t); editsOnMounts(b) })
	t.Run("shared", func(t *testing.T) { b.in(t); editsOfAShared(b) })
}

func editsOnMounts(b *bed) {
	t := b.t
	m4, m3 := b.hosts[1].mount(b.server.dir("repaired"), v4hard), b.hosts[2].mount(b.server.dir("reported"), v3hard)
	c := b.cluster([]string{"", m4.path + ",write=never", m3.path + ",write=never,edits=report"})
	manager, repairs, reports := c.nodes[0], c.nodes[1], c.nodes[2]
	for _, p := range []string{"api.xml", "far.xml", "seq.xml"} {
		c.requireReplicates(30*time.Second, manager, p, "the manager's\n", repairs, reports)
	}
	manager.must("wait", "--timeout", "60s")
	revision := manager.revision()

	for _, n := range []*node{repairs, reports} {
		b.check(write(n.tree, "api.xml", "by the gateway\n"))
		// The new directory can be taken away before the file is in it.
		eventually(t, 10*time.Second, "a new file is written", func() error { return write(n.tree, "new/own.xml", "of the gateway\n") })
		b.check(os.Remove(filepath.Join(n.tree, "seq.xml")))
		// No event reports an edit on the server. `wait` finds it, because it causes a scan.
		b.check(write(b.server.path(filepath.Base(n.tree)), "far.xml", "on the server\n"))
		n.must("wait", "--timeout", "60s")
	}
	eventually(t, 90*time.Second, "the edits are undone and kept aside", func() error {
		err := errors.Join(checkFile(repairs.tree, "new/own.xml", ""), repairs.keeps("api.xml", "far.xml", "new/own.xml"))
		for _, p := range []string{"api.xml", "far.xml", "seq.xml"} {
			err = errors.Join(err, checkFile(repairs.tree, p, "the manager's\n"))
		}
		return err
	})
	eventually(t, 90*time.Second, "the edits are shown", func() error { return reports.edited("api.xml", "far.xml", "new", "new/own.xml", "seq.xml") })
	if now := manager.revision(); now != revision {
		t.Errorf("%d revisions were made of edits", now-revision)
	}
	b.check(checkFile(reports.tree, "far.xml", "on the server\n"))

	// A new revision is committed while the server is off. Later it replaces the files on both
	// mounts, and the reported edit is kept aside.
	b.server.stop()
	b.check(write(manager.tree, "api.xml", "the manager's second\n"))
	repairs.waitForStatus(30*time.Second, "does not answer")
	b.server.start()
	eventually(t, 90*time.Second, "the next revision stands", func() error {
		return errors.Join(checkFile(repairs.tree, "api.xml", "the manager's second\n"),
			checkFile(reports.tree, "api.xml", "the manager's second\n"), reports.keeps("api.xml"))
	})
	reports.must("restore")
	c.waitEqual(60 * time.Second)
	b.check(checkFile(reports.tree, "far.xml", "the manager's\n"))
	if now := manager.revision(); now != revision+1 {
		t.Errorf("%d revisions, want the manager's", now-revision)
	}
}

// editsOfAShared tests two nodes that share a directory, one of which must not accept edits.
func editsOfAShared(b *bed) {
	name := b.server.dir("shared")
	m1, m2 := b.hosts[0].mount(name, v4hard), b.hosts[1].mount(name, v4hard)
	c := b.cluster([]string{m1.path, m2.path + ",write=never", ""})
	takes, never, third := c.nodes[0], c.nodes[1], c.nodes[2]
	never.waitForStatus(60*time.Second, "write: never does not work in a directory that other nodes also use")
	c.requireReplicates(60*time.Second, never, "f.xml", "edited beside the node that takes none\n", takes)
	eventually(b.t, 2*time.Minute, "the other node proposes it", func() error {
		return checkFile(third.tree, "f.xml", "edited beside the node that takes none\n")
	})
	c.requireReplicates(60*time.Second, third, "f.xml", "from elsewhere\n", takes, never)
}

// keeps returns an error unless a node has kept aside exactly one content of each of these paths.
func (n *node) keeps(paths ...string) error {
	var rows []struct{ Path string }
	if err := json.Unmarshal([]byte(n.ask("conflicts", "--json").stdout), &rows); err != nil {
		return err
	}
	var have []string
	for _, r := range rows {
		have = append(have, r.Path)
	}
	if slices.Sort(have); !slices.Equal(have, paths) {
		return fmt.Errorf("%s keeps %q aside, want %q", n.name, have, paths)
	}
	return nil
}

// edited returns an error unless status reports exactly these paths as edited.
func (n *node) edited(paths ...string) error {
	s, err := n.status()
	if err != nil {
		return err
	}
	var have []string
	for _, e := range s.Trees[0].Edited {
		have = append(have, e.Path)
	}
	if !slices.Equal(have, paths) {
		return fmt.Errorf("%s shows %q, want %q", n.name, have, paths)
	}
	return nil
}
