package syncer

import (
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
)

// A file server comes back with a backup in the same directory, so the marker is still valid.
func TestFileServerRestoredInPlaceUndoesNothing(t *testing.T) {
	t.Parallel()
	backup := time.Now().Add(-time.Hour)
	for name, c := range map[string]struct {
		meanwhile func(t *testing.T, b *box)
		want      string
	}{
		"older content": {func(t *testing.T, b *box) {
			b.write("dir/api", "old")
			must(t, os.Chtimes(b.path("dir/api"), backup, backup))
		}, "new"},
		"file missing": {func(t *testing.T, b *box) {
			must(t, os.Remove(b.path("dir/api")))
			must(t, os.Chtimes(b.path("dir"), backup, backup))
		}, "new"},
		"an edit is no restore": {func(_ *testing.T, b *box) { b.write("dir/api", "edited") }, "edited"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHub()
			b := newBox(t, h, "b")
			_, faults := b.onMount()
			b.start()
			must(t, os.Mkdir(b.path("dir"), 0o755))
			for _, content := range []string{"old", "new"} {
				b.write("dir/api", content)
				h.committed(t, "dir/api", content)
			}
			b.settle()
			b.halt() // the records are on the disk afterwards
			b.start()
			b.settle()
			marker := b.s.tree.Root().Name()

			faults.Set(errorfs.Func(func(string, string) error { return unix.EIO }))
			b.until("the root is lost", func() bool { b.s.tree.Root().Beat(); return b.lost() })
			c.meanwhile(t, b)
			faults.Set(nil)
			b.until("the root is back", func() bool { return !b.lost() })
			must(t, b.s.Rescan(ctxOf(t)))
			b.settle()
			h.committed(t, "dir/api", c.want)
			if restored := b.s.tree.Root().Name() != marker; restored != (c.want == "new") {
				t.Errorf("taken for a restore: %v", restored)
			}
		})
	}
}
