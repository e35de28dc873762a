package nfs

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// A client that lists a directory between two changes of one clock tick keeps that list until the next change.
// Each look at a committed path refreshes its directory, so that the gateway of the same machine finds the path.
func TestRefreshEndsAListThatNFSKeeps(t *testing.T) {
	b := newBed(t)
	name := b.server.dir("listing")
	m := b.hosts[0].mount(name, v3soft)
	root, err := vfs.OpenRoot(m.path, vfs.Options{})
	b.check(err)
	defer root.Close()

	count := func(dir string) int {
		entries, err := os.ReadDir(filepath.Join(m.path, dir))
		b.check(err)
		return len(entries)
	}

	for attempt := range 10 {
		dir := fmt.Sprint("d", attempt)
		b.check(os.Mkdir(filepath.Join(m.path, dir), 0o755))
		time.Sleep(50 * time.Millisecond)

		b.check(os.Mkdir(b.server.path(name, dir, "first"), 0o755))
		count(dir)
		b.check(os.Mkdir(b.server.path(name, dir, "second"), 0o755))
		time.Sleep(2 * time.Minute) // longer than any attribute is cached
		if count(dir) == 2 {
			continue
		}

		t.Logf("attempt %d has left an old list", attempt+1)
		b.check(root.Refresh(manifest.Path(dir)))
		if got := count(dir); got != 2 {
			t.Errorf("after Refresh, the directory has %d of 2 entries", got)
		}
		return
	}
	t.Log("this kernel gives each change of a directory another time")
}
