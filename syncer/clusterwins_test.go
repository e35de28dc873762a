package syncer

import (
	"maps"
	"os"
	"testing"
)

func withClusterWins(c *Config) { c.ClusterWins = true }

func (b *box) starting() bool {
	b.t.Helper()
	st, err := b.s.Status(ctxOf(b.t))
	must(b.t, err)
	return st.Loop.Starting
}

func (b *box) scanned() {
	b.t.Helper()
	b.until("the first scan is complete", func() bool {
		st, err := b.s.Status(ctxOf(b.t))
		return err == nil && st.Loop.Scanned
	})
}

func savedConflicts(t *testing.T, b *box) map[string]string {
	t.Helper()
	saved := map[string]string{}
	for _, c := range conflictsOf(t, b) {
		saved[string(c.Path)] = contentOf(t, b, c.ID)
	}
	return saved
}

// Without a leader the tree stays as it is, because the log may lack its last commits. An edit of that
// time is replicated later, and the differences from before the start are not.
func TestClusterWinsWaitsForTheLogAndKeepsLaterEdits(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "f", "committed")
	b.settle()
	b.halt()
	b.write("f", "from the image")
	b.write("d/stray", "from the image, too")
	b.change = withClusterWins
	b.node.late.Store(true)
	b.start().scanned()
	b.write("d/later", "written while the daemon runs")
	b.until("the edit is noticed", func() bool {
		st, err := b.s.Status(ctxOf(t))
		return err == nil && st.Loop.Unsettled == 4
	})
	if !b.starting() || b.read("f") != "from the image" {
		t.Fatalf("without the log: starting is %v, the tree is %q", b.starting(), b.tree())
	}
	b.node.late.Store(false)
	h.put(t, "news", "wakes the readers of the log")
	h.committed(t, "d/later", "written while the daemon runs")
	b.until("the start ends", func() bool { return !b.starting() })
	b.gone("d/stray")
	b.has("f", "committed")
	want := map[string]string{"f": "from the image", "d/stray": "from the image, too"}
	if saved := savedConflicts(t, b); !maps.Equal(saved, want) {
		t.Errorf("conflicts: %q, want %q", saved, want)
	}
}

// A daemon that is restarted beside an unchanged tree needs no leader to become ready.
func TestClusterWinsNeedsNoLogForAnEqualTree(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "f", "committed")
	b.settle()
	b.halt()
	b.write("f", "committed")
	b.change = withClusterWins
	b.node.late.Store(true)
	b.start()
	b.until("the tree has the revision", func() bool {
		st, err := b.s.Status(ctxOf(t))
		return err == nil && !st.Loop.Starting && st.Loop.Applied == h.revision()
	})
}

func TestClusterWinsDoesNotWaitForAnOpenFile(t *testing.T) {
	t.Parallel()
	_, b := committedFile(t, nil, "f", "committed")
	b.settle()
	b.halt()
	b.write("d/open", "half")
	file, err := os.OpenFile(b.path("d/open"), os.O_WRONLY, 0)
	must(t, err)
	b.change = withClusterWins
	b.start()
	b.until("the start ends", func() bool { return !b.starting() })
	must(t, file.Close())
	b.gone("d")
	if saved := savedConflicts(t, b); saved["d/open"] != "half" {
		t.Errorf("conflicts: %q", saved)
	}
}

// A founder that stops before its files are committed imports them in its next run.
func TestClusterWinsKeepsAnInterruptedImport(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b")
	b.write("f", "the first file")
	b.change = withClusterWins
	must(t, b.open().Close())
	b.start()
	h.committed(t, "f", "the first file")
}

// Adopting applies to the files of the join, and not to those of a later image.
func TestClusterWinsAfterAdopting(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b")
	b.write("own", "adopted")
	b.change = func(c *Config) { c.ClusterWins, c.Joiner, c.Loop.Adopt = true, true, true }
	b.start()
	h.committed(t, "own", "adopted")
	b.settle()
	b.halt()
	must(t, os.Rename(b.root, b.root+".old"))
	b.write("stray", "from the image")
	b.start()
	b.has("own", "adopted")
	b.gone("stray")
}
