package syncer

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// unmarkedTree starts a node whose root needs no marker file, with these many committed files.
func unmarkedTree(t *testing.T, files int) (*hub, *box) {
	t.Helper()
	h := newHub()
	b := newBox(t, h, "b")
	b.change = func(c *Config) { c.Unmarked = func() bool { return true } }
	b.start()
	for i := range files {
		b.write(fmt.Sprint("f", i), "v")
	}
	for i := range files {
		h.committed(t, fmt.Sprint("f", i), "v")
	}
	b.settle()
	return h, b
}

func (b *box) marked() bool {
	_, err := os.Lstat(b.path(manifest.MarkerDir))
	return err == nil
}

// beat does what the daemon does every few seconds.
func (b *box) beat() {
	b.s.tree.Root().Beat()
	if g := b.s.tree.Root().Tend(b.s.mounts.alone); g != nil {
		b.s.mounts.restoreNonce(g)
	}
}

func TestMarkerFileGoesOnceThatIsAllowed(t *testing.T) {
	t.Parallel()
	var allowed atomic.Bool
	h := newHub()
	b := newBox(t, h, "b")
	b.change = func(c *Config) { c.Unmarked = allowed.Load }
	b.start()
	b.write("f", "v1")
	h.committed(t, "f", "v1")
	for range 5 {
		b.beat()
	}
	if !b.marked() {
		t.Fatal("the marker is gone while an older version may still need it")
	}
	allowed.Store(true)
	b.beat()
	if b.marked() {
		t.Fatal("the marker is still there")
	}
	b.settle()
	b.halt()
	allowed.Store(false) // the log is not read yet at a start
	must(t, unix.Removexattr(b.root, vfs.LabelAttribute))
	b.write("f", "v2")
	b.start()
	h.committed(t, "f", "v2")
	if b.marked() {
		t.Error("the marker is back")
	}
}

func TestRemovedMarkerIsWrittenAgain(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "f", "v1")
	finding := b.s.tree.Root().Finding()
	b.remove(manifest.MarkerDir)
	b.write("f", "v2")
	h.committed(t, "f", "v2")
	b.beat()
	if !b.marked() || b.s.tree.Root().Finding() != finding {
		t.Errorf("marked: %v; the root was lost %d times", b.marked(), b.s.tree.Root().Finding()-finding)
	}
	b.settle()
	b.halt()
	must(t, os.RemoveAll(b.path(manifest.MarkerDir)))
	b.write("f", "v3")
	b.start()
	h.committed(t, "f", "v3")
}

func TestCopiedMarkerFileIsRemoved(t *testing.T) {
	t.Parallel()
	h, b := unmarkedTree(t, 1)
	b.write(manifest.MarkerDir+"/marker.json", `{"format":1,"cluster":"c-other","ino":1,"born":1}`)
	b.write("g", "v")
	h.committed(t, "g", "v")
	b.beat()
	if b.marked() || b.lost() {
		t.Errorf("marked: %v, lost: %v", b.marked(), b.lost())
	}
}

func TestSwappedRootIsADeployment(t *testing.T) {
	t.Parallel()
	h, b := unmarkedTree(t, 30)
	b.copyRoot(func(root string) {
		must(t, os.WriteFile(filepath.Join(root, "f0"), []byte("new"), 0o644))
		must(t, os.Remove(filepath.Join(root, "f1")))
	})
	h.committed(t, "f0", "new")
	h.await(t, "f1 is deleted", func(m *manifest.Manifest) bool { return m.Entry("f1").Absent() })
	b.settle()

	t.Log("the earlier release is swapped in again")
	must(t, unix.Renameat2(unix.AT_FDCWD, b.root, unix.AT_FDCWD, b.root+".real", unix.RENAME_EXCHANGE))
	h.committed(t, "f0", "v")
	h.committed(t, "f1", "v")
	b.settle()

	t.Log("a release that lacks most files is held")
	must(t, os.Mkdir(b.root+".small", 0o755))
	must(t, os.WriteFile(b.root+".small/f0", []byte("v"), 0o644))
	must(t, unix.Renameat2(unix.AT_FDCWD, b.root, unix.AT_FDCWD, b.root+".small", unix.RENAME_EXCHANGE))
	b.until("the deletions are held", func() bool { return noted(t, b)["f29"].Guard == loop.GuardMassDelete })
	if b.marked() || len(conflictsOf(t, b)) > 0 {
		t.Errorf("marked: %v, conflicts: %v", b.marked(), conflictsOf(t, b))
	}
}

// An earlier release still has its label, but only the records say which directory is the root.
func TestEarlierRootAtTheStartIsHeld(t *testing.T) {
	t.Parallel()
	h, b := unmarkedTree(t, 2)
	b.copyRoot(func(root string) { must(t, os.WriteFile(filepath.Join(root, "added"), []byte("v"), 0o644)) })
	h.committed(t, "added", "v")
	b.settle()
	b.halt()
	must(t, unix.Renameat2(unix.AT_FDCWD, b.root, unix.AT_FDCWD, b.root+".real", unix.RENAME_EXCHANGE))
	b.start()
	b.until("the root is held", b.lost)
	_, err := b.s.Rule(ctxOf(t), loop.Restore)
	must(t, err)
	b.has("added", "v")
	b.settle()
	noDeletions(t, h)
}

func TestLabelOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	_, first := unmarkedTree(t, 1)
	h := newHub()
	b := newBox(t, h, "other")
	b.root = first.root
	b.change = func(c *Config) { c.ClusterID, c.Unmarked = "c-other", func() bool { return true } }
	b.start()
	b.until("the root is refused", b.lost)
	first.halt()
	must(t, os.Remove(first.cfg.Records))
	h.committed(t, "f0", "v")
}
