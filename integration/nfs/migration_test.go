package nfs

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// gateway simulates a gateway during the migrations of docs/migration.md. It keeps reading and writing
// through its link while the tree moves.
type gateway struct {
	name    string
	root    string
	written int
	stop    chan struct{}
	ended   chan error
}

// serve begins to work in root. The gateway regularly writes a new file and reads one that
// must always exist.
func (g *gateway) serve(root string) {
	g.root, g.stop, g.ended = root, make(chan struct{}), make(chan error, 1)
	go func() { g.ended <- g.run() }()
}

func (g *gateway) run() error {
	for {
		select {
		case <-g.stop:
			return nil
		case <-time.After(200 * time.Millisecond):
		}
		if err := write(g.root, fmt.Sprintf("by-%s/%04d.xml", g.name, g.written), fmt.Sprintf("%s wrote %d\n", g.name, g.written)); err != nil {
			return err
		}
		g.written++
		if err := checkFile(g.root, "always.xml", "always\n"); err != nil {
			return err
		}
	}
}

// drain stops the gateway, as if it were taken out of the load balancer.
func (g *gateway) drain(b *bed) {
	b.t.Helper()
	close(g.stop)
	if err := <-g.ended; err != nil {
		b.t.Errorf("%s in %s: %v", g.name, g.root, err)
	}
}

// The tree's path is the link through which the gateway reads, as in docs/migration.md.
func TestPromise_NoLoss_MigrationFromNFSAndBack(t *testing.T) { migrateOnEachMount(t, true, v4hard) }

// The tree's path is the directory on the mount, and the command names the gateway's link.
func TestPromise_NoLoss_MigrationFromDirectAndBack(t *testing.T) {
	migrateOnEachMount(t, false, v3hard)
}

// migrateOnEachMount uses only the mount short unless the tests have their full lengths.
func migrateOnEachMount(t *testing.T, pathIsLink bool, short flavour) {
	b := newBed(t)
	for _, f := range size([]flavour{short}, []flavour{v4hard, v3hard}) {
		t.Run(f.name, func(t *testing.T) { b.in(t); migrate(b, f, pathIsLink) })
	}
}

// migrate moves the gateways from a shared mount to local trees and then to another directory of the
// mount, one after another, while they write.
func migrate(b *bed, f flavour, pathIsLink bool) {
	t, d := b.t, &direct{name: b.server.dir(f.name)}
	b.check(write(b.server.path(d.name, "server"), "always.xml", "always\n"))
	b.check(write(b.server.path(d.name, "server"), "webapps/oauth2.war", "ignored\n"))
	var links, trees []string
	for _, h := range b.hosts {
		m, link := h.mount(d.name, f), filepath.Join(t.TempDir(), "server")
		b.check(os.Symlink(m.path+"/server", link))
		path := m.path + "/server"
		if pathIsLink {
			path = link
		}
		d.mounts, links, trees = append(d.mounts, m), append(links, link), append(trees, path+",preset=wso2")
	}
	d.cluster = b.cluster(trees)
	d.steward()
	var gateways []*gateway
	for i, n := range d.nodes {
		n.tree = links[i]
		gateways = append(gateways, &gateway{name: n.name})
		gateways[i].serve(n.tree)
	}
	move := func(n *node, dir string) {
		args := []string{"--timeout", "3m", dir}
		if !pathIsLink {
			args = append(args, "--link", n.tree)
		}
		begun := time.Now()
		output := n.must("move", args...)
		t.Logf("%s, after %v: %s", n.name, time.Since(begun).Round(time.Millisecond), output)
		if target, err := os.Readlink(n.tree); err != nil || target != dir {
			t.Fatalf("%s leads to %q, want %s: %v", n.tree, target, dir, err)
		}
		b.check(checkFile(n.tree, "webapps/oauth2.war", "ignored\n"))
	}

	for _, n := range d.nodes {
		move(n, filepath.Join(filepath.Dir(n.data), "server"))
	}
	d.localAll()
	for _, m := range d.mounts {
		b.check(m.detach())
	}
	b.server.stop()
	for i, n := range d.nodes {
		d.requireReplicates(60*time.Second, n, fmt.Sprintf("local-%d.xml", i), "without a file server\n", d.nodes...)
	}
	b.server.start()

	// The first node fills a new directory, and the others use the files that are there then.
	for i, m := range d.mounts {
		m.again()
		move(d.nodes[i], filepath.Join(m.path, "server-new"))
	}
	d.steward()
	d.migrated(f.name, d.nodes[1], gateways)
}

// migrated stops the gateways. It checks that all trees have everything that they wrote, and
// that nothing was kept aside.
func (c *cluster) migrated(way string, last *node, gateways []*gateway) {
	b, t := c.b, c.b.t
	t.Helper()
	for _, g := range gateways {
		g.drain(b)
	}
	last.must("wait", "--timeout", "3m")
	c.waitEqual(60 * time.Second)
	for _, n := range c.nodes {
		for _, g := range gateways {
			for i := range g.written {
				if err := checkFile(n.tree, fmt.Sprintf("by-%s/%04d.xml", g.name, i), fmt.Sprintf("%s wrote %d\n", g.name, i)); err != nil {
					t.Errorf("%s: %v", n.name, err)
				}
			}
		}
		if a := n.ask("conflicts", "--json"); a.stdout != "[]\n" {
			t.Errorf("%s: conflicts: %s", n.name, a.stdout)
		}
	}
	for _, g := range gateways {
		t.Logf("%s: %s wrote %d files", way, g.name, g.written)
	}
}

// localAll waits until all nodes report local trees.
func (d *direct) localAll() {
	d.b.t.Helper()
	eventually(d.b.t, 30*time.Second, "all trees are local", func() error {
		for _, n := range d.nodes {
			if at, err := n.place(); err != nil || at.Storage != "local" {
				return fmt.Errorf("%s: %+v %w", n.name, at, err)
			}
		}
		return nil
	})
}
