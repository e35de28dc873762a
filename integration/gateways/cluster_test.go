package gateways

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

// node is one gatesync daemon with its tree.
type node struct {
	t                testing.TB
	name, data, tree string
	addr, http       string
	daemon           *daemontest.Process // nil while no daemon runs
}

// startCluster starts three nodes that keep one tree with the given preset. home is a directory
// with a short path, because the path of a Unix socket is limited.
func startCluster(t testing.TB, home, preset string) []*node {
	t.Helper()
	var nodes []*node
	for i := range 3 {
		name := fmt.Sprintf("gw%d", i+1)
		n := &node{
			t: t, name: name, data: filepath.Join(home, name, "data"), tree: filepath.Join(home, name, "tree"),
			addr: daemontest.FreeAddr(t), http: daemontest.FreeAddr(t),
		}
		if err := os.MkdirAll(n.tree, 0o755); err != nil {
			t.Fatal(err)
		}
		flags := []string{"--name", n.name, "--listen", n.addr, "--http", n.http, "--tree", "server=" + n.tree + ",preset=" + preset}
		if i == 0 {
			n.must("init", flags...)
		} else {
			token := strings.TrimSpace(nodes[0].must("token"))
			n.must("join", append([]string{nodes[0].addr, "--token", token}, flags...)...)
		}
		t.Cleanup(func() {
			n.stop()
			if t.Failed() {
				t.Logf("---- the end of %s's log\n%s", name, daemontest.Tail(n.logFile(), 15))
			}
		})
		n.start()
		nodes = append(nodes, n)
	}
	// The tests withdraw half of a small tree at once, which the limit of a new nginx or haproxy tree would hold.
	nodes[0].must("rules", "set", "guard.max_delete.count=20")
	return nodes
}

// start starts the daemon and waits until it is ready.
func (n *node) start() {
	n.t.Helper()
	n.daemon = n.driver().Launch(n.daemon)
	n.driver().Await(n.daemon, poller(), patience, func() error {
		status, body, err := get("http://" + n.http + "/readyz")
		if err == nil && status != 200 {
			err = errors.New(body)
		}
		return err
	})
}

// stop ends the daemon if it runs.
func (n *node) stop() {
	n.t.Helper()
	if n.daemon != nil {
		n.driver().Term(n.daemon, 20*time.Second)
		n.daemon = nil
	}
}

func (n *node) command(args ...string) *exec.Cmd { return exec.Command(gatesync, args...) }

func (n *node) logFile() string { return filepath.Join(filepath.Dir(n.data), "log") }

// driver returns the shared driver for the node as it is now.
func (n *node) driver() daemontest.Node {
	return daemontest.Node{T: n.t, Name: n.name, DataDir: n.data, LogFile: n.logFile(), Command: n.command}
}

// ask runs a command on the node.
func (n *node) ask(verb string, args ...string) (stdout, stderr string, code int) {
	return n.driver().Ask(verb, args...)
}

// must runs a command on the node and returns its standard output.
func (n *node) must(verb string, args ...string) string {
	n.t.Helper()
	return n.driver().Must(verb, args...)
}
