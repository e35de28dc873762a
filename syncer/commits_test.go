package syncer

import (
	"sync/atomic"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestOutdatedRevisionWaitsAndNeedsNoFurtherCommit(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "f", "monday")
	b.settle()
	b.halt()
	h.put(t, "f", "tuesday")
	var current atomic.Bool
	var asked atomic.Int32
	b.change = func(c *Config) {
		c.Outdated = func(manifest.Revision) bool { asked.Add(1); return !current.Load() }
	}
	b.start().scanned()
	b.until("the syncer has asked again", func() bool { return asked.Load() > 2 })
	if got := b.read("f"); got != "monday" {
		t.Fatalf("the tree has taken an outdated revision: %q", got)
	}
	current.Store(true)
	b.has("f", "tuesday")
}

func TestRevisionThatTheDiskHasDoesNotWait(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "f", "monday")
	b.settle()
	b.halt()
	b.change = func(c *Config) { c.Outdated = func(manifest.Revision) bool { return true } }
	b.start()
	b.until("the tree has the revision", func() bool {
		st, err := b.s.Status(ctxOf(t))
		return err == nil && st.Loop.Applied == h.revision()
	})
}
