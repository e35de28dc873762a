package syncer

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// TreeHolds lets a tree receive some files, and reports whether its guard holds an edit of its directory.
// The syncer is stopped during the edit, so that it sees one change. It also returns the tree before the edit.
func TreeHolds(t *testing.T, limit manifest.DeleteLimit, files map[string]string, edit func(root string)) (bool, *manifest.Manifest) {
	h := newHub()
	b := newBox(t, h, "b")
	b.change = func(c *Config) {
		c.Loop = loop.DefaultConfig("", "")
		c.Loop.MaxDelete, c.Loop.Settle = limit, 100*time.Millisecond
	}
	for p, content := range files {
		if dir := manifest.Path(p).Dir(); dir != "" && h.tree.Entry(dir).Absent() {
			h.change(t, manifest.Change{Path: dir, New: manifest.Entry{Kind: manifest.Dir, Mode: 0o755}})
		}
		h.put(t, p, content)
	}
	before := h.tree.Clone()
	b.start()
	for p, content := range files {
		b.has(p, content)
	}
	b.settle()
	b.halt()
	edit(b.root)
	b.start().settle()
	st, err := b.s.Status(ctxOf(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, note := range st.Loop.Notes {
		if note.Guard == loop.GuardMassDelete {
			return true, before
		}
	}
	return false, before
}
