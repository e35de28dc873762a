package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// hasMarkerDir reports whether a directory has a .gatesync directory.
func hasMarkerDir(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, ".gatesync"))
	return err == nil
}

// waitUnmarked waits until none of the directories has a .gatesync directory.
func waitUnmarked(t testing.TB, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		eventually(t, time.Minute, "nothing of gatesync lies in the tree", func() error {
			if hasMarkerDir(dir) {
				return fmt.Errorf("%s has .gatesync", dir)
			}
			return nil
		})
	}
}

// A tree has nothing of gatesync, also if it is a mount point or if two nodes use it. An unmount is
// no deployment, although the directory below a bind mount is on the same file system.
func TestPromise_NoSurpriseDelete_UnmarkedMountPoint(t *testing.T) {
	t.Parallel()
	needRoot(t)
	c := newCluster(t, 1)
	first := c.nodes[0]
	first.waits()
	if hasMarkerDir(first.tree) {
		t.Error("the first tree of a new cluster has .gatesync")
	}
	n, volume := c.add(), filepath.Join(c.dir, "volume")
	write(t, n.tree, "below.xml", "hidden by the mount")
	mount := func() {
		if err := unix.Mount(volume, n.tree, "", unix.MS_BIND, ""); err != nil {
			t.Skipf("needs a bind mount (a container has to be privileged): %v", err)
		}
	}
	if err := os.Mkdir(volume, 0o755); err != nil {
		t.Fatal(err)
	}
	mount()
	c.undo = append(c.undo, func() { unmount(t, n.tree) })
	c.admit(n)
	twin := c.add()
	twin.tree = first.tree
	c.admit(twin)
	twin.waitForStatus(time.Minute, "steward")
	c.spreads(first, "one")
	want := c.waitEqual(time.Minute)
	waitUnmarked(t, first.tree, n.tree)

	if err := unix.Unmount(n.tree, unix.MNT_DETACH); err != nil {
		t.Fatal(err)
	}
	n.must("held")
	n.waitHeld(30 * time.Second)
	c.waitTree(time.Second, want, first)
	mount()
	n.holdsNothing("after the mount")
	c.spreads(n, "two")
}
