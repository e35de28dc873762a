package integration

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// cluster is a set of nodes on this machine. Each has its own directory.
type cluster struct {
	t      testing.TB
	dir    string
	nodes  []*node
	reader *reader
	extra  []string    // flags of init and join
	place  func(*node) // prepares a new node, as by choosing its host; may be nil
	undo   []func()    // called in reverse order when no daemon runs any more
	keep   bool        // keep the directories if the test fails
}

// newCluster boots a cluster of count nodes with empty trees and waits until
// all of them vote. The nodes are stopped and removed at the end of the test. The
// flags are added to `init` and to `join`.
func newCluster(t testing.TB, count int, flags ...string) *cluster {
	t.Helper()
	c := emptyCluster(t, flags...)
	c.boot(count)
	return c
}

// boot creates the cluster on the first node and lets the others join.
func (c *cluster) boot(count int) {
	c.t.Helper()
	first := c.add()
	first.must("init", c.joinFlags(first)...)
	first.start()
	for range count - 1 {
		c.join()
	}
	c.waitVoters(count)
}

// emptyCluster returns a cluster without nodes. The path of its directory is short,
// because the path of a Unix socket is limited and the names of tests are long.
func emptyCluster(t testing.TB, flags ...string) *cluster {
	t.Helper()
	dir, err := os.MkdirTemp("", "gs-")
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, dir: dir, reader: newReader(), extra: flags}
	t.Cleanup(c.close)
	return c
}

// in makes t the test that fails if an operation on the cluster fails.
func (c *cluster) in(t *testing.T) {
	outer := c.t
	set := func(t testing.TB) {
		c.t = t
		for _, n := range c.nodes {
			n.t = t
		}
	}
	set(t)
	t.Cleanup(func() { set(outer) })
}

func (c *cluster) close() {
	for _, n := range c.nodes {
		n.stop()
	}
	kept := c.t.Failed() && (c.keep || os.Getenv("GATESYNC_KEEP") != "")
	if !kept {
		for _, undo := range slices.Backward(c.undo) {
			undo()
		}
	}
	if c.t.Failed() {
		for _, n := range c.nodes {
			s := n.logTail(40)
			c.t.Logf("---- the end of %s's log\n%s", n.name, s)
		}
	}
	if kept {
		c.t.Logf("left behind: %s", c.dir)
		return
	}
	removeDir(c.t, c.dir)
}

// tempDir is t.TempDir for directories into which other processes write. They may
// end a little later than the test.
func tempDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "gs-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { removeDir(t, dir) })
	return dir
}

// removeDir removes a directory. It tries again while a process that is ending still
// writes there.
func removeDir(t testing.TB, dir string) {
	t.Helper()
	if err := poll(context.Background(), patience, func() error { return os.RemoveAll(dir) }); err != nil {
		t.Error(err)
	}
}

// add creates the directories of a new node. The node is in no cluster yet.
func (c *cluster) add() *node {
	c.t.Helper()
	name := fmt.Sprintf("gw%d", len(c.nodes)+1)
	home := filepath.Join(c.dir, name)
	n := &node{t: c.t, name: name, data: filepath.Join(home, "data"), tree: filepath.Join(home, "tree"), addr: freeAddr(c.t), http: freeAddr(c.t)}
	if c.place != nil {
		c.place(n)
	}
	if err := os.MkdirAll(n.tree, 0o755); err != nil {
		c.t.Fatal(err)
	}
	c.nodes = append(c.nodes, n)
	return n
}

func (c *cluster) joinFlags(n *node) []string {
	flags := []string{"--name", n.name, "--listen", n.addr}
	if n.tree == "" {
		return append(flags, "--witness")
	}
	return append(append(flags, "--tree", "server="+n.tree+n.opts), c.extra...)
}

// join adds a node, lets it join through the first running node, and starts it.
func (c *cluster) join(flags ...string) *node {
	c.t.Helper()
	n := c.add()
	c.admit(n, flags...)
	return n
}

// admit is join for a node that add has created. Its tree may contain files.
func (c *cluster) admit(n *node, flags ...string) {
	c.t.Helper()
	via := c.running()[0]
	args := append([]string{via.addr, "--token", via.token()}, c.joinFlags(n)...)
	n.must("join", append(args, flags...)...)
	n.start()
}

var tokenForm = regexp.MustCompile(`\bgs1-\S+`)

// token returns a new join token.
func (n *node) token(flags ...string) string {
	n.t.Helper()
	out := n.must("token", flags...)
	tok := tokenForm.FindString(out)
	if tok == "" {
		n.t.Fatalf("no token in %q", out)
	}
	return tok
}

// running returns the nodes whose daemon runs.
func (c *cluster) running() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.daemon == nil })
}

// gateways returns the running nodes that have a tree.
func (c *cluster) gateways() []*node {
	return slices.DeleteFunc(c.running(), func(n *node) bool { return n.tree == "" })
}

// except returns the running nodes other than n.
func (c *cluster) except(n *node) []*node {
	return slices.DeleteFunc(c.running(), func(m *node) bool { return m == n })
}

// waitVoters waits until every running node sees count living voters.
func (c *cluster) waitVoters(count int) {
	c.t.Helper()
	eventually(c.t, 60*time.Second, fmt.Sprintf("%d voters", count), func() error {
		for _, n := range c.running() {
			s, err := n.status()
			if err != nil {
				return err
			}
			voters := 0
			for _, m := range s.Members {
				if m.Alive && m.Votes {
					voters++
				}
			}
			if voters != count || s.Leader == "" {
				return fmt.Errorf("%s sees %+v, leader %q", n.name, s.Members, s.Leader)
			}
		}
		return nil
	})
}

// leader waits until all running nodes name the same running node as the leader.
func (c *cluster) leader(limit time.Duration) *node {
	c.t.Helper()
	var found *node
	eventually(c.t, limit, "one leader", func() error {
		found = nil
		for _, n := range c.running() {
			s, err := n.status()
			if err != nil {
				return err
			}
			if s.Leader == "" {
				return fmt.Errorf("%s knows no leader", n.name)
			}
			// Status names the leader by its id or by its name.
			for _, m := range s.Members {
				if m.ID == s.Leader || m.Name == s.Leader {
					i := slices.IndexFunc(c.running(), func(r *node) bool { return r.name == m.Name })
					if i < 0 {
						return fmt.Errorf("%s takes %s for the leader, which does not run", n.name, m.Name)
					}
					if found != nil && found != c.running()[i] {
						return fmt.Errorf("two leaders: %s and %s", found.name, m.Name)
					}
					found = c.running()[i]
				}
			}
		}
		if found == nil {
			return errors.New("no member is the leader")
		}
		return nil
	})
	return found
}

// read returns the snapshot of a node's tree. It repeats the read while the tree changes.
func (c *cluster) read(n *node) snapshot {
	c.t.Helper()
	var s snapshot
	eventually(c.t, 30*time.Second, n.name+"'s tree holds still", func() (err error) {
		s, err = c.reader.read(n.tree)
		return err
	})
	return s
}

// waitTree waits until the trees of the given nodes equal want, and returns how long
// it took. Without nodes it waits for all running ones.
func (c *cluster) waitTree(limit time.Duration, want snapshot, nodes ...*node) time.Duration {
	c.t.Helper()
	if len(nodes) == 0 {
		nodes = c.gateways()
	}
	return eventually(c.t, limit, "equal trees", func() error {
		for _, n := range nodes {
			got, err := c.reader.read(n.tree)
			if err == nil {
				err = want.Differs(got)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", n.name, err)
			}
		}
		return nil
	})
}

// waitEqual waits until all running nodes have the same tree and report that no work
// is pending. It returns that tree.
func (c *cluster) waitEqual(limit time.Duration) snapshot {
	c.t.Helper()
	tree, err := c.equal(limit)
	if err != nil {
		c.t.Fatal(err)
	}
	return tree
}

// equal is waitEqual for other goroutines than the one of the test.
func (c *cluster) equal(limit time.Duration) (first snapshot, err error) {
	err = poll(c.t.Context(), limit, func() error {
		for _, n := range c.running() {
			if a := n.ask("wait", "--timeout", "10s"); a.code != 0 {
				return fmt.Errorf("wait on %s: exit code %d: %s", n.name, a.code, a.stderr)
			}
		}
		for i, n := range c.gateways() {
			got, err := c.reader.read(n.tree)
			if err == nil && i == 0 {
				first = got
				continue
			}
			if err == nil {
				err = first.Differs(got)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", n.name, err)
			}
		}
		return nil
	})
	if err != nil {
		err = fmt.Errorf("equal trees: not within %v: %w", patient(limit), err)
	}
	return first, err
}

// nextPort is the next port that freeAddr tries. All of them are below the range for
// outgoing connections. Otherwise a node that dials a dead node could occupy the port
// of that node.
var nextPort atomic.Int64

// freeAddr returns a loopback address on which no process listens.
func freeAddr(t testing.TB) string {
	t.Helper()
	const low, high = 15000, 32000
	nextPort.CompareAndSwap(0, int64(os.Getpid()*37%(high-low)))
	for range high - low {
		addr := fmt.Sprintf("127.0.0.1:%d", low+nextPort.Add(1)%(high-low))
		l, err := net.Listen("tcp", addr)
		if err == nil {
			_ = l.Close()
			return addr
		}
	}
	t.Fatal("no free port on the loopback")
	return ""
}
