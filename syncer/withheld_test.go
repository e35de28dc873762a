package syncer

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func (b *box) isCommitted(p manifest.Path) bool {
	v, _ := b.node.View("t")
	return !v.Manifest.Entry(p).Absent()
}

// awaitHeldRemoval fails if the removal of p is committed.
func (b *box) awaitHeldRemoval(p manifest.Path) {
	b.t.Helper()
	b.until("the removal is decided", func() bool {
		st, err := b.s.LoopStatus(context.Background())
		return err == nil && st.Notes[p].Guard != "" || !b.isCommitted(p)
	})
	if !b.isCommitted(p) {
		b.t.Fatalf("the removal of %s is committed", p)
	}
}

func TestRemovalWaitsForItsRefusedReplacement(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"corrected", "approved"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			b := newBox(t, newHub(), "a")
			b.change = func(c *Config) {
				c.Check = func(_ context.Context, changes, _ []manifest.Change) ([]manifest.Change, string, error) {
					if b.read("mended") != "yes" && slices.ContainsFunc(changes, func(c manifest.Change) bool { return c.Path == "new.xml" }) {
						return nil, "broken", nil
					}
					return changes, "", nil
				}
			}
			for _, p := range []string{"d/old.xml", "unrelated", "k1", "k2", "k3", "k4"} {
				b.write(p, p)
			}
			b.start().settle()
			b.write("new.xml", "d/old.xml")
			b.settle()
			b.remove("d")
			b.remove("unrelated")
			b.until("the unrelated removal is committed", func() bool { return !b.isCommitted("unrelated") })
			b.awaitHeldRemoval("d/old.xml")
			b.awaitHeldRemoval("d")
			if end == "corrected" {
				b.write("mended", "yes")
			}
			b.until("the old name is removed", func() bool {
				if end == "approved" {
					_, err := b.s.Rule(ctxOf(t), loop.Approve, "d")
					must(t, err)
				}
				return !b.isCommitted("d/old.xml")
			})
			if got := b.isCommitted("new.xml"); got != (end == "corrected") {
				t.Errorf("the new name is committed: %v", got)
			}
		})
	}
}

func TestSharerThatWasOffHoldsWhatARestoreLeft(t *testing.T) {
	t.Parallel()
	m := newSharedTree(t)
	files := []string{"all/rest/x", "unrelated", "keep"}
	for i := range 40 {
		files = append(files, fmt.Sprint("all/api/", i))
	}
	for _, p := range files {
		m.c.write(p, p)
	}
	m.c.settle()
	m.follow(m.commits())
	m.b.settle()
	m.b.halt()
	must(t, os.Rename(filepath.Join(m.a.root, "all"), filepath.Join(t.TempDir(), "all")))
	for _, p := range append([]string{"all/rest/x", "all/rest", "all/api", "all"}, files[3:]...) {
		m.a.awaitHeldRemoval(manifest.Path(p))
	}
	_, err := m.a.s.Rule(ctxOf(t), loop.Restore, "all/api")
	must(t, err)
	m.a.until("the files are back", func() bool { return !slices.ContainsFunc(files[3:], func(p string) bool { return m.a.read(p) != p }) })

	m.b.start()
	m.b.until("it knows its mount", m.b.s.onMount)
	m.steward(m.b)
	m.a.halt()
	m.b.remove("unrelated")
	m.b.until("the unrelated removal is committed", func() bool { return !m.b.isCommitted("unrelated") })
	m.b.awaitHeldRemoval("all/rest/x")
	m.b.awaitHeldRemoval("all/rest")
	_, err = m.b.s.Rule(ctxOf(t), loop.Approve)
	must(t, err)
	m.b.until("the approved rest is committed", func() bool { return !m.b.isCommitted("all/rest") })
}
