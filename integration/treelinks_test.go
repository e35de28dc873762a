package integration

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// waitLink waits until a link of the tree has a target. "" stands for no link.
func (n *node) waitLink(name, want string) {
	n.t.Helper()
	eventually(n.t, time.Minute, n.name+" has "+name+" -> "+want, func() error {
		if got, err := os.Readlink(filepath.Join(n.tree, name)); got != want {
			return errors.Join(errors.New(got), err)
		}
		return nil
	})
}

// waitAnswer repeats a command until it prints a text.
func (n *node) waitAnswer(want, verb string, args ...string) {
	n.t.Helper()
	eventually(n.t, time.Minute, verb+" says "+want, func() error {
		if a := n.ask(verb, args...); !strings.Contains(a.stdout+a.stderr, want) {
			return errors.New(a.stdout + a.stderr)
		}
		return nil
	})
}

func TestLinksBetweenConnectedTreesTravel(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	certs := func(n *node) string { return filepath.Join(filepath.Dir(n.tree), "certs") }
	c.place = func(n *node) {
		allSucceed(t, os.MkdirAll(certs(n), 0o755))
		c.extra = []string{"--tree", "certs=" + certs(n)}
	}
	c.boot(3)
	a, b, late := c.nodes[0], c.nodes[1], c.nodes[2]
	check := filepath.Join(c.dir, "check")
	allSucceed(t, os.WriteFile(check, []byte("test ! -e site || test -e tls/one\n"), 0o644), os.WriteFile(certs(a)+"/one", nil, 0o644))
	connect := func(n *node) {
		n.must("config", "set", "trees.server.hooks.apply", "true")
		n.must("config", "set", "trees.server.hooks.check", "sh "+check)
		n.must("config", "set", "trees.certs.hooks.shared_with", "server")
	}
	connect(a)
	connect(b)
	a.waits()
	allSucceed(t, os.Symlink("../certs", a.tree+"/tls"), os.Symlink(certs(a)+"/one", a.tree+"/cert"))
	b.waitLink("tls", certs(b))
	b.waitLink("cert", certs(b)+"/one")
	late.waitAnswer("hooks.shared_with", "held")
	late.waitLink("tls", "")
	connect(late)
	late.waitLink("tls", certs(late))
	late.waitLink("cert", certs(late)+"/one")
	a.putAs(t, "site", -1, -1) // each node's check needs the link
	a.waits()
	a.waitAnswer("link into another tree", "wait", "--tree", "server", "tls/one")

	pushed := filepath.Join(c.dir, "pushed")
	if got := a.ask("push", "--tree", "server", pushed); got.code == 0 || !strings.Contains(got.stdout+got.stderr, "link into another tree") {
		t.Errorf("push: %+v", got)
	}
	allSucceed(t, checkFile(pushed, "site", "site"))

	out := filepath.Join(c.dir, "out")
	b.must("materialize", "--tree", "server", "--to", out)
	allSucceed(t, checkFile(out, "tls/one", ""), os.Remove(out+"/cert"), os.Symlink(certs(b)+"/two", out+"/cert"))
	b.must("publish", "--tree", "server", "--delete", "--from", out, ".")
	a.waitLink("cert", certs(a)+"/two")
	a.waits()
	allSucceed(t, os.Remove(b.tree+"/cert"))
	a.waitLink("cert", "")
	a.waits()

	moved := certs(late) + "2"
	allSucceed(t, os.Mkdir(moved, 0o755))
	late.must("config", "set", "trees.certs.path", moved)
	late.waitAnswer("tls", "held")
	late.must("restore", "--tree", "server", "tls")
	late.waitLink("tls", moved)
	a.must("move", "--tree", "server", filepath.Join(c.dir, "elsewhere"))
	a.waitLink("tls", certs(a))
	a.waits()

	allSucceed(t, os.Remove(a.tree+"/tls"))
	a.waitAnswer("tls", "held") // by the check
	b.waitLink("tls", certs(b))
}

func TestWaitFailsForPathsThatStayLocal(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.place = func(n *node) { n.opts = ",ignore=cache*/" }
	c.boot(1)
	n := c.nodes[0]
	n.putAs(t, "cached", -1, -1)
	allSucceed(t, os.Symlink(c.dir, n.tree+"/out"), os.Symlink("cached", n.tree+"/in"), os.Mkdir(n.tree+"/cache", 0o755))
	n.waits()
	for _, p := range []string{"out", "out/gw1", "cache"} {
		if a := n.ask("wait", p); a.code == 0 || !strings.Contains(a.stderr, "stays on this node") {
			t.Errorf("wait %s: %+v", p, a)
		}
	}
	n.must("wait", "in", "cached")
}
