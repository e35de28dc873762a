package worktree

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// beforePutHook is a PutContent that does something before it reads.
type beforePutHook func()

func (do beforePutHook) Put(r io.Reader) (manifest.BlobRef, error) {
	do()
	return Digester{}.Put(r)
}

// restedFile opens a tree with the file "f", which says "old" and counts as written a minute ago.
func restedFile(t *testing.T) (*directory, *Tree, vfs.FS) {
	t.Helper()
	b := newDirectory(t, "f", "old")
	tree := b.open()
	t.Cleanup(func() { must(t, tree.Close()) })
	tree.cfg.Now = func() time.Time { return time.Now().Add(time.Minute) }
	root, err := b.openRoot()
	must(t, err)
	t.Cleanup(func() { root.Close() })
	return b, tree, root
}

// A new file that has rested is read without a second look at its path. If another file takes
// its place meanwhile, the look must find out all the same.
func TestALookNoticesThatANewFileWasReplaced(t *testing.T) {
	b, tree, root := restedFile(t)
	at := filepath.Join(b.root, "f")
	for what, change := range map[string]func() error{
		"replaced": func() error { b.write("g", "new"); return os.Rename(filepath.Join(b.root, "g"), at) },
		"moved":    func() error { return os.Rename(at, at+"-moved") },
		"removed":  func() error { return os.Remove(at) },
	} {
		b.write("f", "old")
		obs, _ := tree.Look(t.Context(), root, loop.LookAt{Path: "f"}, false, beforePutHook(func() { b.tick("f"); must(t, change()) }))
		if obs.Result != loop.Busy {
			t.Errorf("%s: the look says %v, %q", what, obs.Result, obs.Why)
		}
		b.write("f", "old")
		obs, _ = tree.Look(t.Context(), root, loop.LookAt{Path: "f"}, false, beforePutHook(func() {}))
		if obs.Result != loop.Seen || obs.Entry.Digest != manifest.DigestOf([]byte("old")) {
			t.Errorf("at rest the look says %v, %q", obs.Result, obs.Why)
		}
	}
}

// tick waits until the clock of the file system shows a later time than the last change of
// a file.
func (d *directory) tick(name string) {
	d.t.Helper()
	root, err := d.openRoot()
	must(d.t, err)
	defer root.Close()
	was, err := root.Lstat(manifest.Path(name))
	must(d.t, err)
	for now := was; now.CTime == was.CTime; {
		d.write("clock", "")
		now, err = root.Lstat("clock")
		must(d.t, err)
	}
}

// A file whose edit could not be proposed is read once, as long as it does not change and the
// store has its content.
func TestAFileThatWaitsIsReadOnce(t *testing.T) {
	b, tree, root := restedFile(t)
	reads := 0
	look := func(read *loop.Observation, want string) *loop.Observation {
		t.Helper()
		obs, _ := tree.Look(t.Context(), root, loop.LookAt{Path: "f", Read: read}, false, beforePutHook(func() { reads++ }))
		if obs.Result != loop.Seen || obs.Entry.Digest != manifest.DigestOf([]byte(want)) {
			t.Fatalf("the look says %v, %q, want %q", obs.Result, obs.Why, want)
		}
		return &obs
	}
	first := look(nil, "old")
	if look(first, "old"); reads != 2 {
		t.Errorf("%d reads: the store does not have the content", reads)
	}
	_, err := tree.cfg.Blobs.Put(strings.NewReader("old"))
	must(t, err)
	if again := look(first, "old"); reads != 2 || *again != *first {
		t.Errorf("%d reads, and %+v became %+v", reads, first, again)
	}
	b.tick("f")
	b.write("f", "new")
	if look(first, "new"); reads != 3 {
		t.Errorf("%d reads of a file that has changed", reads)
	}
}

func TestAFileAboveTheLimitIsNotRead(t *testing.T) {
	b, tree, root := restedFile(t)
	must(t, os.Truncate(filepath.Join(b.root, "f"), manifest.MaxSize+1))
	for _, shared := range []bool{false, true} {
		tree.hooks.Shared = func() bool { return shared }
		obs, later := tree.Look(t.Context(), root, loop.LookAt{Path: "f"}, true, beforePutHook(func() { t.Fatal("it is read") }))
		if later || obs.Result != loop.Unfit || !strings.Contains(obs.Why, "1 TiB") {
			t.Errorf("shared %v: the look says %v, %q", shared, obs.Result, obs.Why)
		}
	}
}
