package syncer

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/powercut"
	"github.com/gatesync/gatesync/manifest"
)

// A file that must not spread is removed, and nobody flushes that. The records lie on another
// disk, so that saving them does not flush the tree.
func TestPromise_NoLoss_PowerCutBringsBackNothingThatWasHeld(t *testing.T) {
	t.Parallel()
	powercut.Need(t)
	const stray = "d/e/stray"
	joins := func(c *Config) { c.Joiner = true }
	for name, act := range map[string]func(b *box, leave func()){
		"removed while it is held": func(b *box, leave func()) {
			leave()
			b.change = joins
			b.start().settle()
			must(b.t, os.RemoveAll(b.path("d")))
		},
		"removed before the node joins": func(b *box, leave func()) {
			b.change = joins
			must(b.t, b.open().Close()) // makes the marker, which flushes the tree
			leave()
			must(b.t, os.RemoveAll(b.path("d")))
			b.start()
		},
		"removed before the tree takes edits": func(b *box, leave func()) {
			b.change = func(c *Config) { c.Edits = manifest.EditsReported }
			b.start().settle()
			b.halt()
			leave()
			must(b.t, os.RemoveAll(b.path("d")))
			b.change = func(*Config) {}
			b.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk, h := powercut.New(t), newHub()
			b := newBox(t, h, "b")
			defer b.halt() // before its disk goes
			b.root = filepath.Join(disk.Path, "root")
			must(t, os.Mkdir(b.root, 0o755))
			act(b, func() {
				b.write(stray, "for this node alone")
				must(t, syncPath(b.path(stray)))
			})
			b.settle()
			b.until("the tree takes edits", func() bool {
				st, err := b.s.Status(ctxOf(t))
				return err == nil && !st.Loop.Opening
			})
			b.halt()
			must(t, disk.Snapshot())
			disk.Cut()

			b.change = func(c *Config) { c.BootID = "boot-2" }
			b.start().settle()
			if n := h.wrote(); n != 0 {
				t.Errorf("%d revisions were proposed, and the tree has %q", n, b.tree())
			}
		})
	}
}
