package gateways

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/daemontest"
)

// node is one gatesync daemon with its tree.
type node struct {
	t                testing.TB
	name, data, tree string
	addr, http       string
	daemon           *process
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
		n.start()
		nodes = append(nodes, n)
	}
	return nodes
}

// start starts the daemon and waits until it is ready.
func (n *node) start() {
	n.t.Helper()
	if n.daemon == nil {
		n.daemon = launch(n.t, n.name, filepath.Join(filepath.Dir(n.data), "log"), "", gatesync, "run", "--data-dir", n.data)
	} else {
		n.daemon.start()
	}
	eventually(n.t, patience, n.name+" is ready", func() error {
		status, body, err := get("http://" + n.http + "/readyz")
		if err == nil && status != 200 {
			err = errors.New(body)
		}
		return err
	})
}

// ask runs a command on the node.
func (n *node) ask(verb string, args ...string) (stdout, stderr string, code int) {
	return daemontest.Run(exec.Command(gatesync, append([]string{verb, "--data-dir", n.data}, args...)...))
}

// must runs a command on the node and returns its standard output.
func (n *node) must(verb string, args ...string) string {
	n.t.Helper()
	stdout, stderr, code := n.ask(verb, args...)
	if code != 0 {
		n.t.Fatalf("%s: gatesync %s: exit code %d\n%s%s", n.name, verb, code, stdout, stderr)
	}
	return stdout
}
