package syncer

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/worktree"
)

func TestOnlyNewFilesThatNothingHoldsAreSentEarly(t *testing.T) {
	t.Parallel()
	pass := func(_ context.Context, changes, _ []manifest.Change) ([]manifest.Change, string, error) {
		return changes, "", nil
	}
	for name, c := range map[string]struct {
		path       string
		edits      manifest.Edits
		check      Check
		beforeJoin bool
		sent       int64
	}{
		"a new file":             {path: "apps/new.war", sent: worktree.BigFile},
		"a new version":          {path: "old.war"},
		"a temporary name":       {path: "new.war.tmp"},
		"a tree with a check":    {path: "new.war", check: pass},
		"a tree without edits":   {path: "new.war", edits: manifest.EditsReported},
		"a tree that is mended":  {path: "new.war", edits: manifest.EditsRepaired},
		"a file before the join": {path: "new.war", beforeJoin: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, large := newHub(), strings.Repeat("x", worktree.BigFile)
			b := newBox(t, h, "b")
			h.put(t, "old.war", "old")
			var sent atomic.Int64
			b.change = func(cfg *Config) {
				cfg.Edits, cfg.Check, cfg.Joiner = c.edits, c.check, c.beforeJoin
				cfg.PutAndSend = func(r io.Reader, size int64) (manifest.BlobRef, error) {
					sent.Store(size)
					return cfg.Blobs.Put(r)
				}
			}
			if !c.beforeJoin {
				b.start().settle()
			}
			outside := filepath.Join(t.TempDir(), "large")
			must(t, os.WriteFile(outside, []byte(large), 0o644))
			must(t, os.MkdirAll(filepath.Dir(b.path(c.path)), 0o755))
			must(t, os.Rename(outside, b.path(c.path)))
			if c.beforeJoin {
				b.start()
			}
			b.settle()
			if got := sent.Load(); got != c.sent {
				t.Errorf("%d bytes were sent early, want %d", got, c.sent)
			}
		})
	}
}
