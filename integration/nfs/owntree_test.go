package nfs

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// fault is a fault of mounts with its repair.
type fault struct {
	name       string
	start, end func()
	gone       bool // the gateway cannot reach the tree, or finds it empty
	copied     bool // afterwards the directory is a copy, and recent writes in it would be held
}

// faults returns the possible faults of the mounts of one directory. They end by themselves,
// or an operator repairs them by mounting again. Faults of a single host affect the first one.
func (b *bed) faults(mounts ...*mount) []fault {
	m := mounts[0]
	remount := func(mounts ...*mount) {
		for _, m := range mounts {
			b.check(m.detach())
			m.again()
		}
	}
	empty := func() {}
	return []fault{
		{name: "ServerStopped", start: b.server.stop, end: b.server.start},
		{name: "CablePulled", start: m.host.pull, end: m.host.plug},
		{name: "UnmountedLazily", gone: true, start: func() { b.check(m.detach()) }, end: m.again},
		{name: "AnotherMountedThere", gone: true,
			start: func() {
				b.check(m.detach())
				other := &mount{host: m.host, path: m.path, name: b.server.dir(m.name + "-other"), flavour: m.flavour}
				other.again()
			},
			end: func() { remount(m) }},
		{name: "ReadOnly", start: func() { b.server.export(readOnly) }, end: func() { b.server.export(writable) }},
		{name: "Full", start: func() { empty = b.server.fill() }, end: func() { empty() }},
		{name: "NotExported", gone: true, start: b.server.unexport, end: func() { b.server.export(writable) }},
		{name: "Stale", gone: true, copied: true, start: func() { b.server.replace(m.name) }, end: func() { remount(mounts...) }},
		{name: "PowerCut", start: b.server.powerOff, end: b.server.powerOn},
	}
}

// The tree of one node is on a mount that only this node uses. Faults of the mount do not
// affect the other nodes and cause no deletions. The daemon still answers and can be stopped,
// and all trees are equal when the mount works again.
func TestPromise_NoSurpriseDelete_OwnMountGoesV4(t *testing.T) {
	ownMountGoes(t, v4hard, "")
}
func TestPromise_NoSurpriseDelete_OwnMountGoesV3(t *testing.T) {
	ownMountGoes(t, v3soft, size("ServerStopped NotExported PowerCut", ""))
}

func ownMountGoes(t *testing.T, f flavour, faults string) {
	b := newBed(t)
	m := b.hosts[0].mount(b.server.dir("own"), f)
	c := b.cluster([]string{m.path, "", ""})
	c.mountsGo(t, faults, c.nodes[1], c.nodes[2], m)
	if t.Failed() {
		return // the daemons must still run when the bed prints their status
	}
	for _, n := range c.nodes {
		t.Logf("%s ended %v after SIGTERM", n.name, n.term(5*time.Second))
	}
}

// mountsGo causes all faults of the mounts of one directory while the gateways of all nodes
// read and write. The first nodes have their trees on these mounts. Two other nodes have local
// trees, and must not be affected. only selects a fault by its name, and "" selects all.
func (c *cluster) mountsGo(outer *testing.T, only string, two, three *node, mounts ...*mount) {
	b, n, on := c.b, c.nodes[0], c.nodes[:len(mounts)]
	for i := range 60 {
		b.check(write(two.tree, fmt.Sprintf("kept/d%d/%d.xml", i%5, i), sealed("kept")))
	}
	c.waitEqual(60 * time.Second)
	// Connections and their streams are opened when they are first needed.
	before := n.goroutines()
	most := before + 40
	load := c.startLoad()
	defer load.end()
	for _, fault := range b.faults(mounts...) {
		if only != "" && !slices.Contains(strings.Fields(only), fault.name) {
			continue
		}
		outer.Run(fault.name, func(t *testing.T) {
			b.in(t)
			since := two.revision()
			var watching []*watch
			for _, n := range on {
				load.mayMiss(n, fault.gone)
				watching = append(watching, n.watch())
			}
			if fault.copied {
				// The node does not know writes in the copy that it has not captured before. They
				// would be kept aside. Names that another node has just moved away would be held.
				// So the gateways pause until everything is captured.
				load.rest(true, c.nodes...)
				for _, n := range on {
					n.must("wait", "--timeout", "60s")
				}
				c.waitEqual(60 * time.Second)
				c.content(60 * time.Second)
			}
			fault.start()
			if fault.copied {
				load.rest(false, two, three)
			}
			begun, slowest := time.Now(), time.Duration(0)
			for i := range 6 {
				from, to := two, three
				if i%2 == 1 {
					from, to = three, two
				}
				slowest = max(slowest, c.requireReplicates(10*time.Second, from, fmt.Sprintf("pass/%s-%d", fault.name, i), sealed("pass"), to))
				time.Sleep(500 * time.Millisecond) // so that the fault lasts for some seconds
			}
			lasted, during := time.Since(begun), n.goroutines()
			fault.end()
			ended := time.Now()
			if fault.copied {
				c.oneDirectory(20*time.Second, on...)
				t.Logf("the nodes agree on where it lies %v after it was mounted", time.Since(ended).Round(time.Millisecond))
				// Writes before the node has scanned the copy would be kept aside, too.
				for _, n := range on {
					n.must("resync")
				}
				t.Logf("they know what stands there %v after it was mounted", time.Since(ended).Round(time.Millisecond))
				load.rest(false, on...)
			}
			after := 0
			// No event reports what a gateway does while its node is finding its root again. The
			// next scan of the steward finds it, which may take minutes on a slow guest.
			load.check(3*time.Minute, func() {
				c.allSeen(60 * time.Second) // later connections would add goroutines
				after = eventuallyFew(n, most)
			})
			most = min(most, after+20) // later faults must not add goroutines
			t.Logf("for %v; beside it writes passed within %v; equal and content %v after its end", lasted.Round(time.Millisecond), slowest.Round(time.Millisecond), time.Since(ended).Round(time.Millisecond))
			for i, n := range on {
				load.mayMiss(n, false)
				watching[i].end()
			}
			c.noDeletions(since)
			t.Logf("goroutines: %d before all, %d at the end of the fault, %d after", before, during, after)
		})
		if outer.Failed() {
			return // the rest of this fault could make the next one fail
		}
	}
}

// allSeen waits until each node is connected to all others.
func (c *cluster) allSeen(limit time.Duration) {
	c.b.t.Helper()
	c.allSay(limit, "all hear from each other", func(s status) error {
		for _, m := range s.Members {
			if !m.Alive {
				return fmt.Errorf("does not hear from %s", m.Name)
			}
		}
		return nil
	})
}

// content waits until all nodes have their trees and hold nothing. There must be no conflicts,
// because each path has only one writer.
func (c *cluster) content(limit time.Duration) {
	c.b.t.Helper()
	c.allSay(limit, "all nodes are content", func(s status) error {
		for _, tree := range s.Trees {
			if tree.Held+tree.Conflicts+tree.Failing+tree.Busy+tree.Unsent > 0 || tree.Root != "" {
				return fmt.Errorf("%+v", tree)
			}
		}
		return nil
	})
}

// oneDirectory waits until the nodes have their trees. Several nodes must also agree that they
// share one directory.
func (c *cluster) oneDirectory(limit time.Duration, nodes ...*node) {
	c.b.t.Helper()
	storage := "local"
	if len(nodes) > 1 {
		storage = "direct"
	}
	eventually(c.b.t, limit, "the trees are back, storage: "+storage, func() error {
		mount := ""
		for i, n := range nodes {
			s, err := n.status()
			if err == nil && i == 0 {
				mount = s.Trees[0].Mount
			}
			if err == nil && (s.Trees[0].Mount != mount || (mount != "") != (s.Trees[0].Steward != "") || s.Trees[0].Storage != storage || s.Trees[0].Root != "" || s.Trees[0].Held+s.Trees[0].Conflicts > 0) {
				err = fmt.Errorf("%s: %+v", n.name, s.Trees[0])
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// eventuallyFew waits until a daemon has no more goroutines than most.
func eventuallyFew(n *node, most int) (count int) {
	n.host.b.t.Helper()
	eventually(n.host.b.t, 30*time.Second, fmt.Sprintf("%s has at most %d goroutines", n.name, most), func() error {
		if count = n.goroutines(); count > most {
			return fmt.Errorf("%d", count)
		}
		return nil
	})
	return count
}

// noDeletions checks that the log has no deletions after a revision. Temporary files are an
// exception, because a gateway may have been writing one when its mount failed.
func (c *cluster) noDeletions(since uint64) {
	t := c.b.t
	t.Helper()
	var commits []struct {
		Revision uint64
		Name     string
		Changes  []struct{ Path, What string }
	}
	out := c.nodes[1].must("log", "--json", "--paths", "--limit", "5000")
	c.b.check(json.Unmarshal([]byte(out), &commits))
	for _, r := range commits {
		for _, ch := range r.Changes {
			if r.Revision > since && ch.What == "delete" && !strings.HasSuffix(ch.Path, ".tmp") {
				t.Errorf("revision %d of %s deletes %s", r.Revision, r.Name, ch.Path)
			}
		}
	}
}
