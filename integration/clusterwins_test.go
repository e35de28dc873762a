package integration

import (
	"maps"
	"os"
	"slices"
	"testing"
	"time"
)

// A node with cluster_wins starts beside the files of an old image, or beside none. At the moment at
// which it is ready it has the cluster's tree, and the cluster has got nothing from it.
func TestClusterWinsAtEveryStart(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	founder, pod := c.add(), c.add()
	founder.vars = []string{"GATESYNC_CLUSTER_WINS=true"}
	image := func(t *testing.T, root string) {
		t.Helper()
		for _, p := range []string{"same.conf", "changed.conf", "old/deleted.conf"} {
			write(t, root, p, p+" of the image")
		}
	}
	image(t, founder.tree)
	founder.must("init", c.joinFlags(founder)...)
	founder.start()
	founder.waits()
	if got := founder.must("cat", "changed.conf"); got != "changed.conf of the image" {
		t.Fatalf("the founder has imported %q", got)
	}
	write(t, founder.tree, "changed.conf", "newer")
	write(t, founder.tree, "new/added.conf", "newer")
	remove(t, founder.tree, "old")
	founder.waits()

	moveAway := func(t *testing.T) {
		t.Helper()
		if err := os.Rename(pod.tree, pod.tree+"."+time.Now().Format("150405.000000")); err != nil {
			t.Fatal(err)
		}
	}
	starts := []struct {
		name    string
		prepare func(*testing.T)
	}{
		{"a join", func(t *testing.T) { image(t, pod.tree); write(t, pod.tree, "stray.conf", "only here") }},
		{"the image copied over the tree", func(t *testing.T) {
			image(t, pod.tree)
			write(t, pod.tree, "same.conf", "edited while the daemon was down")
			remove(t, pod.tree, "new")
		}},
		{"a new directory with the image", func(t *testing.T) { moveAway(t); image(t, pod.tree) }},
		{"an emptied directory", func(t *testing.T) { remove(t, pod.tree, "same.conf", "changed.conf", "new", "edit.conf") }},
		{"no directory", moveAway},
		{"an unchanged tree", func(*testing.T) {}},
	}
	for i, start := range starts {
		want := c.read(founder)
		start.prepare(t)
		if i == 0 {
			c.admit(pod, "--cluster-wins")
		} else {
			pod.start()
		}
		if err := pod.ready(want, c); err != nil {
			t.Fatalf("%s: the node is ready with another tree: %v", start.name, err)
		}
		pod.holdsNothing("after " + start.name)
		pod.waits()
		if err := want.Differs(c.read(founder)); err != nil {
			t.Fatalf("%s: the cluster's tree has changed: %v", start.name, err)
		}
		write(t, pod.tree, "edit.conf", start.name)
		pod.waits()
		if err := checkFile(founder.tree, "edit.conf", start.name); err != nil {
			t.Fatalf("%s: an edit while the daemon runs: %v", start.name, err)
		}
		if i == len(starts)-1 {
			break
		}
		pod.kill()
	}
	// The history has the other files of the image.
	if saved := slices.Sorted(maps.Values(pod.conflicts())); !slices.Equal(saved, []string{"same.conf", "stray.conf"}) {
		t.Errorf("conflicts: %q", saved)
	}
}
