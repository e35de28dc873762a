package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/config"
)

// Where files can share blocks, a large file takes its space once: the tree and the store of a
// node have the same blocks. What a gateway writes into its file does not reach the store.
func TestLargeFilesShareBlocks(t *testing.T) {
	known, err := os.ReadFile("/proc/filesystems")
	if err != nil {
		t.Fatal(err)
	}
	shares := strings.Contains(string(known), "\txfs\n")
	c := emptyCluster(t)
	c.place = func(n *node) {
		disk := filepath.Join(filepath.Dir(n.data), "xfs")
		if shares {
			c.mountXFS(disk, 512)
		}
		n.data, n.tree = filepath.Join(disk, "data"), filepath.Join(disk, "tree")
		n.vars = []string{"GATESYNC_FREE_RESERVE=16MB"}
	}
	c.boot(3)
	used := func(n *node) int64 {
		var st unix.Statfs_t
		unix.Sync()
		if err := unix.Statfs(n.tree, &st); err != nil {
			t.Fatal(err)
		}
		return int64(st.Blocks-st.Bfree) * st.Bsize
	}
	const size = 64 << 20
	a, b := c.nodes[0], c.nodes[1]
	before := []int64{used(a), used(b), used(c.nodes[2])}
	write(t, a.tree, "portal.war", noise(size))
	c.waitEqual(time.Minute)
	if !shares {
		t.Log("THIS KERNEL HAS NO XFS: how much space the files take was not checked")
	}
	for i, n := range c.nodes {
		if !shares {
			break
		}
		if more := used(n) - before[i]; more < size || more > size+size/4 {
			t.Errorf("%s needs %s for a file of %s", n.name, config.Size(more).Rounded(), config.Size(size).Rounded())
		}
	}
	f, err := os.OpenFile(filepath.Join(b.tree, "portal.war"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte("written in place"), size/2); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	c.waitEqual(time.Minute)
	for _, n := range c.nodes {
		n.mustWithLeader("verify")
	}
}
