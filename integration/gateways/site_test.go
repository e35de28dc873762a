package gateways

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

// site is a configuration that the hooks of the settings check, and the gateway that reads it. One
// of its files is the page /shop.
type site struct {
	name string
	tree string // its preset and options; what differs between the nodes is ignored
	// common has the files that all nodes share, without the page.
	common map[string]string
	page   string                   // the file
	good   func(version int) string // a page that answers with that version
	// broken is a page that the check refuses, with this complaint. failing is one that passes
	// the check, and answers each request with an error.
	broken, complaint, failing string
	reads                      bool // the gateway reads changed files by itself, also broken ones
	// start starts the gateway of a node. It returns the hooks check and apply for it.
	start func(n *node) (g *gateway, hooks string)
	ready func(*gateway) // waits for it
}

// checked is a node with a gateway that the hooks of the settings check and reload.
type checked struct {
	*node
	site    site
	gateway *gateway
}

// startChecked starts three of them, with version 1 of the page. rest ends the settings of the hooks.
func startChecked(t *testing.T, s site, rest string) (nodes []checked) {
	t.Helper()
	home, err := os.MkdirTemp("", "gs-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(home) })
	cluster := startCluster(t, home, s.tree)
	first := cluster[0]
	for name, text := range s.common {
		first.write(name, text)
	}
	first.write(s.page, s.good(1))
	first.must("wait")
	var settings []string
	for _, n := range cluster {
		g, hooks := s.start(n)
		settings = append(settings, fmt.Sprintf(`{%s, health: "%s/shop"%s`, hooks, g.base, rest))
		nodes = append(nodes, checked{n, s, g})
	}
	for i, n := range nodes {
		// A daemon runs a new apply hook at once, and its signal would end a gateway that is still starting.
		s.ready(n.gateway)
		n.hooks(settings[i])
	}
	return nodes
}

// write writes a file as an editor does.
func (n *node) write(name, text string) {
	n.t.Helper()
	path := filepath.Join(n.tree, name)
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err == nil {
		err = os.WriteFile(path, []byte(text), 0o644)
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

// hooks changes the settings of the tree, and starts the daemon with them.
func (n *node) hooks(text string) {
	n.t.Helper()
	path := filepath.Join(n.data, "gatesync.yaml")
	settings, err := os.ReadFile(path)
	if err != nil {
		n.t.Fatal(err)
	}
	lines := strings.Split(string(settings), "\n")
	for i, line := range lines {
		if strings.HasPrefix(strings.TrimLeft(line, " #"), "hooks:") {
			lines[i] = "    hooks: " + text
		}
	}
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		n.t.Fatal(err)
	}
	n.stop()
	n.start()
}

// serves waits until the gateway answers with a version.
func (c checked) serves(version int) {
	c.t.Helper()
	eventually(c.t, patience, fmt.Sprintf("%s serves version %d", c.name, version), func() error {
		_, body, err := get(c.gateway.base + "/shop")
		if err == nil && !strings.Contains(body, fmt.Sprintf("version %d.", version)) {
			err = errors.New(body)
		}
		return err
	})
}

// waitForStatus waits until the status of the node contains a text.
func (c checked) waitForStatus(text string) {
	c.t.Helper()
	eventually(c.t, patience, c.name+" says: "+text, func() error {
		// The exit code is not 0 during an election, which a busy machine can cause at any time.
		if status, stderr, code := c.ask("status"); code != 0 || !strings.Contains(status, text) {
			return fmt.Errorf("exit code %d:\n%s%s", code, status, stderr)
		}
		return nil
	})
}

// has fails the test if the page is not as expected.
func (c checked) has(text string) {
	c.t.Helper()
	if is, err := os.ReadFile(filepath.Join(c.tree, c.site.page)); err != nil || string(is) != text {
		c.t.Errorf("%s has %q, want %q: %v", c.name, is, text, err)
	}
}

// publish runs the command on the node with a page, and returns what it says.
func (c checked) publish(text string, flags ...string) (string, error) {
	c.t.Helper()
	from := c.t.TempDir()
	file := filepath.Join(from, c.site.page)
	err := os.MkdirAll(filepath.Dir(file), 0o755)
	if err == nil {
		err = os.WriteFile(file, []byte(text), 0o644)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	out, err := exec.Command(gatesync, append([]string{"publish", "--data-dir", c.data, "--from", from, "."}, flags...)...).CombinedOutput()
	return string(out), err
}

// sameAs watches the page of a node until the function that it returns is called. That fails the
// test if the page had another content meanwhile.
func (c checked) sameAs(text string) (end func()) {
	ctx, stop := context.WithCancel(c.t.Context())
	other := make(chan string, 1)
	go func() {
		defer close(other)
		for await.For(ctx, 2*time.Millisecond) == nil {
			if is, err := os.ReadFile(filepath.Join(c.tree, c.site.page)); err != nil || string(is) != text {
				other <- fmt.Sprintf("%q %v", is, err)
				return
			}
		}
	}()
	return func() {
		c.t.Helper()
		stop()
		if had, found := <-other; found {
			c.t.Errorf("%s has had the page %s", c.name, had)
		}
	}
}

// underLoad does work while clients ask all gateways for the page. Requests may only fail at the
// gateways that are named.
func underLoad(t *testing.T, nodes []checked, what string, work func(), mayFail ...checked) {
	t.Helper()
	var clients []*load
	for _, n := range nodes {
		clients = append(clients, startLoad(t.Context(), n.gateway.base+"/shop"))
	}
	work()
	for i, c := range clients {
		c.end()
		n := nodes[i]
		t.Logf("%s, %s: %d of %d requests failed", what, n.name, c.failed, c.asked)
		may := slices.ContainsFunc(mayFail, func(o checked) bool { return o.name == n.name })
		if c.asked == 0 || c.failed > 0 && !may {
			t.Errorf("%s, %s: %d of %d requests failed, the last one with %s", what, n.name, c.failed, c.asked, c.last)
		}
	}
	results.add(nodes[0].site.name, what, nil, clients)
}
