package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func (n *node) certDir() string { return n.tree + "-certs" }

// withCertificates starts two nodes whose file site names a file of the tree certs. The check refuses BROKEN there, and the
// word in the gateway's file refuses. Health fails with BAD, and blocks while the gateway has a file slow.
func withCertificates(t *testing.T) (c *cluster, a, b *node) {
	c = newCluster(t, 1)
	a, b = c.nodes[0], c.join()
	write(t, a.tree, "site", "one")
	c.waitEqual(time.Minute)
	for _, n := range c.nodes {
		write(t, n.certDir(), "one", "good")
		write(t, n.gatewayDir(), "refuses", "BROKEN\n")
		n.settings("    preset:", strings.NewReplacer("DIR", n.gatewayDir(), "CERTS", n.certDir()).Replace(`    hooks:
      check: sh -c 'grep -qvf DIR/refuses CERTS/$(cat {dir}/site)'
      apply: sh -c 'cp CERTS/$(cat site) DIR/new && mv DIR/new DIR/loaded'
      health: sh -c 'while test -e DIR/slow; do sleep 0.1; done; ! grep -q BAD DIR/loaded'
      health_within: 2s
      health_after: 10ms
      timeout: 10m
    rollout: {author_first: true}
    preset:`))
		n.settings("  - name:", fmt.Sprintf("  - {name: certs, path: %s, hooks: {shared_with: server}}\n  - name:", n.certDir()))
		n.must("config", "reload")
		n.loads("good")
	}
	a.waits()
	b.waits()
	return c, a, b
}

func (n *node) loads(text string) {
	n.t.Helper()
	eventually(n.t, time.Minute, n.name+" loads "+text, func() error { return checkFile(n.gatewayDir(), "loaded", text) })
}

func TestSharedHooksCheckPublishAndReceivers(t *testing.T) {
	t.Parallel()
	_, a, b := withCertificates(t)
	for _, text := range []string{"BROKEN", "renewed"} {
		from := tempDir(t)
		write(t, from, "one", text)
		got := a.ask("publish", "--timeout", "2m", "--tree", "certs", "--from", from, "one")
		if refused := got.code != 0; refused != (text == "BROKEN") || refused && !strings.Contains(got.stderr, "check") {
			t.Fatalf("publish of %s: %+v", text, got)
		}
	}
	b.loads("renewed")
	write(t, b.gatewayDir(), "refuses", "weak\n")
	write(t, a.certDir(), "one", "weak")
	b.waitForStatus(time.Minute, "exit status 1")
	b.loads("renewed")
	write(t, a.certDir(), "one", "strong")
	b.loads("strong")

	// Neither change passes without the other.
	if err := os.Rename(filepath.Join(a.certDir(), "one"), filepath.Join(a.certDir(), "two")); err != nil {
		t.Fatal(err)
	}
	write(t, a.certDir(), "two", "renamed")
	write(t, a.tree, "site", "two")
	b.loads("renamed")
}

func TestSharedHooksKeepTheOrderBehindTheAuthor(t *testing.T) {
	t.Parallel()
	_, a, b := withCertificates(t)
	write(t, a.certDir(), "one", "BAD")
	b.finds("change-taken-back", "")
	a.loads("good")
	expectAnswer(t, a.ask("wait"), 1, "was taken back")
	a.waits()

	write(t, a.gatewayDir(), "slow", "")
	from := tempDir(t)
	write(t, from, "two", "second")
	a.must("publish", "--wait=none", "--tree", "certs", "--from", from, "two")
	write(t, from, "site", "one\n")
	b.must("publish", "--wait=none", "--tree", "server", "--from", from, "site")
	eventually(t, time.Minute, "the site waits", func() error {
		if out := a.ask("status", "--json").stdout; !strings.Contains(out, "an earlier change of tree certs") {
			return errors.New(out)
		}
		return checkFile(b.tree, "site", "one")
	})
	removeDir(t, filepath.Join(a.gatewayDir(), "slow"))
	b.waits()
	if err := errors.Join(checkFile(b.tree, "site", "one\n"), checkFile(b.certDir(), "two", "second")); err != nil {
		t.Error(err)
	}
}

func TestSharedHooksKeepARenewalBesideABadSite(t *testing.T) {
	t.Parallel()
	_, a, b := withCertificates(t)
	write(t, a.certDir(), "unused", "BAD")
	a.waits()
	// No reload happens during a deployment, so the gateway loads both changes at once.
	script := fmt.Sprintf("printf renewed >%s/one; printf unused >%s/site", a.certDir(), a.tree)
	if got := a.ask("deploy", "--tree", "server", "--", "sh", "-c", script); got.code == 0 {
		t.Fatalf("the bad site is deployed: %+v", got)
	}
	b.finds("change-taken-back", "")
	a.loads("renewed")
	b.loads("renewed")
}

func TestSharedHooksNameHalfAPair(t *testing.T) {
	t.Parallel()
	_, a, _ := withCertificates(t)
	ca := newPKI(t, tempDir(t), "shop")
	install := func(name string) {
		if err := os.Rename(ca.file(name), filepath.Join(a.certDir(), name)); err != nil {
			t.Fatal(err)
		}
	}
	ca.issue("shop")
	install("shop.key")
	install("shop.pem")
	a.waits()
	ca.issue("shop")
	install("shop.key")
	a.waitForStatus(time.Minute, "a key or a certificate waits for the other file")
	if out := a.ask("status").stdout; strings.Contains(out, "check refuses") {
		t.Error(out)
	}
	install("shop.pem")
	a.waits()
}

func TestSharedHooksDoNotLoadHeldEdits(t *testing.T) {
	t.Parallel()
	_, a, b := withCertificates(t)
	a.must("hold", "server")
	write(t, b.certDir(), "one", "no edit is held")
	a.loads("no edit is held")
	write(t, a.tree, "experiment", "x")
	a.waitForStatus(time.Minute, "the tree is pinned, so its edits wait")
	write(t, a.certDir(), "one", "renewed")
	a.finds("edits-untried", "")
	a.loads("no edit is held")
	a.must("hold", "server", "--end")
	b.loads("renewed")
}
