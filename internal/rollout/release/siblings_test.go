package release

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/testbed/poll"
	"github.com/gatesync/gatesync/manifest"
)

// beginBeside runs a gate with one file beside others, and waits for its hooks.
func beginBeside(t *testing.T, shared *sync.Map, name string, hooks config.Hooks) (*Gate, *fakeLog) {
	t.Helper()
	ignore, err := manifest.NewIgnore("", []string{"local"})
	if err != nil {
		t.Fatal(err)
	}
	log := newLog()
	log.commit("other", "a", "one")
	hooks.Timeout = config.Duration(time.Hour)
	g := New(Config{
		Self: "me", Tree: name, Path: t.TempDir(), Hooks: hooks, Copy: filepath.Join(t.TempDir(), "check", name), Log: log, Shared: shared,
		Content: log.open, Has: log.has, Fetch: log.fetch, Ignore: ignore, Logger: slog.New(slog.DiscardHandler),
	})
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { g.Run(ctx, disk{g, 1}) })
	t.Cleanup(func() { stop(); running.Wait() })
	poll.Until(t, name+" is healthy", func() bool { return g.Status().Healthy == 1 })
	return g, log
}

func TestTreesShareOneCheckAndOneReload(t *testing.T) {
	shared, bad := new(sync.Map), filepath.Join(t.TempDir(), "bad")
	hooks := config.Hooks{Check: "test ! -e " + bad, Apply: "true"}
	site, siteLog := beginBeside(t, shared, "site", hooks)
	certs, log := beginBeside(t, shared, "certs", config.Hooks{SharedWith: "site"})
	if other, _ := beginBeside(t, shared, "other", hooks); other.driver == site.driver {
		t.Error("equal hooks have connected two trees")
	}
	pause := func(paused bool) { site.driver.update(func() { site.facts.Paused = paused }) }
	pause(true)
	log.commit("other", "a", "two")
	siteLog.commit("other", "a", "two")
	func() {
		defer pause(false)
		poll.Until(t, "both are placed", func() bool { return site.Status().Placed == 2 && certs.Status().Placed == 2 })
	}()
	poll.Until(t, "both are healthy", func() bool { return site.Status().Healthy == 2 && certs.Status().Healthy == 2 })
	if !site.Status().Apply.At.Equal(certs.Status().Apply.At) {
		t.Error("each tree has reloaded")
	}
	for _, refuses := range []bool{false, true} {
		if _, why, err := certs.Check(t.Context(), []manifest.Change{log.edit("b", "b")}, nil); err != nil || (why != "") != refuses {
			t.Errorf("refusal %q and error %v; want a refusal: %v", why, err, refuses)
		}
		if err := os.WriteFile(bad, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	log.commit("other", "a", "three") // without a launcher, the check cannot see the copy
	poll.Until(t, "the check stops the reload", func() bool { return strings.Contains(certs.Failed(), "no reload") })
}

func newPEMPair(t *testing.T) (key, cert string) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	k, keyErr := x509.MarshalPKCS8PrivateKey(private)
	c, certErr := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	if err := errors.Join(err, keyErr, certErr); err != nil {
		t.Fatal(err)
	}
	text := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return text("PRIVATE KEY", k), text("CERTIFICATE", c)
}

func TestHalfAPairWaitsOnItsAuthor(t *testing.T) {
	log := newLog()
	oldKey, oldCert := newPEMPair(t)
	key, cert := newPEMPair(t)
	log.commit("me", "a.key", oldKey)
	log.commit("me", "a.crt", oldCert)
	g, half := New(Config{Log: log, Content: log.open}), []manifest.Change{log.edit("a.key", key)}
	if _, why := g.awaitsKeyPair(time.Now(), half, nil); why != "" || g.Examines(half) {
		t.Errorf("a tree without the rule holds half of a pair: %q", why)
	}
	g.cfg.Pairs = func() bool { return true }
	for _, c := range []struct {
		name    string
		after   time.Duration
		edit    manifest.Change
		refused []manifest.Change
		with    int
		waits   bool
	}{
		{"the same key", 0, log.edit("a.crt", oldCert+"\n"), nil, 0, false},
		{"a new key", 0, half[0], nil, 0, true},
		{"another file", 0, log.edit("b", "b"), half, 0, false},
		{"the timeout", planner.PairTimeout, half[0], nil, 0, false},
		{"the next half", planner.PairTimeout, log.edit("a.crt", cert), nil, 0, true},
		{"both", planner.PairTimeout, log.edit("a.crt", cert), half, 1, false},
	} {
		with, why := g.awaitsKeyPair(time.Unix(1, 0).Add(c.after), []manifest.Change{c.edit}, c.refused)
		if len(with) != c.with || strings.Contains(why, "no longer matches") != c.waits {
			t.Errorf("%s: goes with %d edits, waits because %q", c.name, len(with), why)
		}
	}
}

func TestALoneHalfWaitsOnceAcrossRestarts(t *testing.T) {
	log, dir := newLog(), t.TempDir()
	oldKey, oldCert := newPEMPair(t)
	key, _ := newPEMPair(t)
	log.commit("me", "a.key", oldKey)
	log.commit("me", "a.crt", oldCert)
	if err := os.WriteFile(filepath.Join(dir, "a.key"), []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := Config{Log: log, Content: log.open, Path: dir, Hooks: config.Hooks{Apply: "true"}, Pairs: func() bool { return true }}
	author, receiver := New(cfg), New(cfg)
	delayed := func(g *Gate) bool {
		g.ctx, g.disk = t.Context(), disk{gate: g}
		g.noteObservation(g.observe())
		g.driver.planner.Trees = []*planner.Tree{&g.facts}
		g.driver.planner.Decide(time.Now())
		return g.Waits().At(planner.Load).Cause == planner.ByKeyPair
	}
	delayed(author)
	delayed(receiver)
	author.pairs.opened = time.Now().Add(2 * planner.PairTimeout)
	if _, why := author.awaitsKeyPair(author.pairs.opened, []manifest.Change{log.edit("a.key", key)}, nil); why != "" {
		t.Errorf("the key waits again after a restart: %s", why)
	}
	log.commit("me", "a.key", key)
	if delayed(author) {
		t.Error("apply waits again on the author")
	}
	if !delayed(receiver) {
		t.Error("apply does not wait on a receiver")
	}
}
