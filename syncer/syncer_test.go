package syncer

import (
	"context"
	"maps"
	"os"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestTwoNodesConverge(t *testing.T) {
	t.Parallel()
	h := newHub()
	a, b := newBox(t, h, "a").start(), newBox(t, h, "b").start()
	a.write("x.xml", "one")
	a.write("api/deep/er/y.xml", "two")
	if err := os.Symlink("../x.xml", a.path("api/link")); err != nil {
		t.Fatal(err)
	}
	b.has("x.xml", "one")
	b.has("api/deep/er/y.xml", "two")
	b.write("x.xml", "from b")
	a.has("x.xml", "from b")
	if err := os.Chmod(a.path("x.xml"), 0o600); err != nil {
		t.Fatal(err)
	}
	b.until("the mode is there", func() bool { st, err := os.Stat(b.path("x.xml")); return err == nil && st.Mode().Perm() == 0o600 })
	a.remove("api/deep/er/y.xml")
	b.gone("api/deep/er/y.xml")
	if err := os.Rename(a.path("api"), a.path("moved")); err != nil {
		t.Fatal(err)
	}
	b.gone("api")
	b.until("the symlink is there", func() bool { l, _ := os.Readlink(b.path("moved/link")); return l == "../x.xml" })
	a.settle()
	b.settle()
	if ta, tb := a.tree(), b.tree(); !maps.Equal(ta, tb) {
		t.Errorf("a has %v\nb has %v", ta, tb)
	}
	if c := conflictsOf(t, b); len(c) != 0 {
		t.Errorf("conflicts: %+v", c)
	}
}

// A program of another module cannot open a root itself.
func TestADirectoryNeedsOnlyItsPath(t *testing.T) {
	t.Parallel()
	h := newHub()
	a := newBox(t, h, "a")
	a.change = func(c *Config) { c.OpenRoot, c.Dir = nil, a.root }
	a.start().write("x.xml", "one")
	h.committed(t, "x.xml", "one")
}

func TestRestartFindsEditsMadeMeanwhile(t *testing.T) {
	t.Parallel()
	h := newHub()
	a := newBox(t, h, "a").start()
	a.write("d/kept", "kept")
	a.write("d/edited", "old")
	a.write("d/removed", "old")
	h.committed(t, "d/removed", "old")
	h.committed(t, "d/edited", "old")
	h.committed(t, "d/kept", "kept")
	a.settle()
	a.halt()

	a.write("d/edited", "new")
	a.remove("d/removed")
	h.put(t, "d/other", "from elsewhere")
	before := h.revision()
	a.start()
	a.has("d/other", "from elsewhere")
	h.committed(t, "d/edited", "new")
	h.await(t, "the removal is committed", func(m *manifest.Manifest) bool { return m.Entry("d/removed").Absent() })
	a.settle()
	for _, c := range h.commits[before:] {
		for _, ch := range c.Changes {
			if ch.Path == "d/kept" || ch.Path == "d/other" {
				t.Errorf("%s was proposed again", ch.Path)
			}
		}
	}
}

func TestWatcherSeesNestedDirectories(t *testing.T) {
	t.Parallel()
	h := newHub()
	a := newBox(t, h, "a")
	a.change = func(c *Config) { c.ScanInterval = 24 * time.Hour }
	a.start()
	a.settle() // from now on only events help, because the next scan is a day away
	a.write("p/q/r/s/deep.xml", "deep")
	h.committed(t, "p/q/r/s/deep.xml", "deep")
	a.write("p/q/r/s/again.xml", "again")
	h.committed(t, "p/q/r/s/again.xml", "again")
	if err := os.Rename(a.path("p/q"), a.path("moved")); err != nil {
		t.Fatal(err)
	}
	h.committed(t, "moved/r/s/deep.xml", "deep")
	a.write("moved/r/s/after.xml", "after the move")
	h.committed(t, "moved/r/s/after.xml", "after the move")
}

func TestLoneChangeIsFast(t *testing.T) {
	t.Parallel()
	h := newHub()
	a, b := newBox(t, h, "a").start(), newBox(t, h, "b").start()
	a.write("f", "0")
	b.has("f", "0")
	a.settle()
	b.settle()
	best, tries := time.Hour, 0
	for ; tries < 20 || tries < 200 && best > 500*time.Millisecond; tries++ { // once is enough on a busy machine
		text := time.Now().String()
		start := time.Now()
		a.write("f", text)
		b.has("f", text)
		best = min(best, time.Since(start))
		b.settle()
		a.settle()
	}
	t.Logf("best of %d: %s", tries, best)
	if best > 500*time.Millisecond {
		t.Errorf("the fastest change took %s", best)
	}
}

// A proposal is committed, the node crashes before it hears so, and its gateway
// goes on writing. Meanwhile the disk has followed a later revision of another
// path. The node then reads the log piece by piece. Its own commit must not
// become a conflict, however much of the log it sees first.
func TestRestartReadsTheLogInPieces(t *testing.T) {
	t.Parallel()
	h := newHub()
	a := newBox(t, h, "a").start()
	a.write("f", "v1")
	h.committed(t, "f", "v1")
	a.settle()
	h.mu.Lock()
	h.mute = true
	h.mu.Unlock()
	a.write("f", "v2")
	h.committed(t, "f", "v2")
	h.put(t, "g", "from elsewhere")
	a.has("g", "from elsewhere")
	a.until("what was materialized is agreed on", func() bool {
		anc, err := a.s.Ancestor(t.Context())
		g, _ := anc.Get("g")
		return err == nil && g.Revision == 3
	})
	a.halt()

	a.write("f", "v3")
	h.mu.Lock()
	h.mute = false
	h.mu.Unlock()
	h.replayed(2) // more than the disk has followed, and less than it has agreed on
	a.start()
	a.until("the log was read so far", h.wasRead)
	h.replayed(0)
	h.committed(t, "f", "v3")
	a.settle()
	a.has("f", "v3")
	if c := conflictsOf(t, a); len(c) != 0 {
		t.Errorf("conflicts with the node's own commit: %+v", c)
	}
}

// A caller that stopped waiting for the loop's answer must not get it later.
// Under the race detector this fails if the answer is written into the caller's
// frame.
func TestAnAbandonedQuestionIsAnsweredToNobody(t *testing.T) {
	t.Parallel()
	a := newBox(t, newHub(), "a").start()
	a.write("x.xml", "one")
	for range 300 {
		ctx, cancel := context.WithCancel(t.Context())
		go cancel()
		_, _ = a.s.Applied(ctx)
		_, _ = a.s.Status(ctx)
		cancel()
	}
	a.settle()
}
