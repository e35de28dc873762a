package syncer

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// savedRecords has the content of a record file and of its journals, by path.
type savedRecords map[string][]byte

func saveRecords(b *box) savedRecords {
	copied := filepath.Join(b.dir, "saved.db")
	if err := b.records.CopyTo(copied); err != nil {
		b.t.Error(err)
	}

	saved := savedRecords{}
	saved[b.cfg.Records], _ = os.ReadFile(copied)
	journals, _ := filepath.Glob(b.cfg.Records + ".*")
	for _, file := range journals {
		if content, err := os.ReadFile(file); err == nil {
			saved[file] = content
		}
	}
	return saved
}

// putBack replaces the saved files. With isExact, it also removes later journals.
func (saved savedRecords) putBack(b *box, isExact bool) {
	if journals, _ := filepath.Glob(b.cfg.Records + ".*"); isExact {
		for _, file := range journals {
			must(b.t, os.Remove(file))
		}
	}
	for file, content := range saved {
		must(b.t, os.WriteFile(file, content, 0o600))
	}
}

func committedPaths(h *hub) (paths []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for p := range h.tree.All {
		paths = append(paths, string(p))
	}
	return paths
}

// stopBeforeTheAnswer commits the edits that edit makes, and stops the node before it has heard of that.
func stopBeforeTheAnswer(b *box, h *hub, edit func()) {
	before := h.at()
	h.mu.Lock()
	h.mute, h.replay = true, int(before)
	h.mu.Unlock()

	edit()
	b.until("the edit is committed", func() bool { return h.at() > before })
	b.halt()
	h.mute, h.replay = false, 0
}

func settledBox(t *testing.T, files ...string) (*box, *hub) {
	h := newHub()
	b := newBox(t, h, "b").start()
	for _, f := range files {
		b.write(f, "old "+f)
	}
	for _, f := range files {
		h.committed(t, f, "old "+f)
	}
	b.settle()
	return b, h
}

func moveFolderIn(b *box) {
	built := filepath.Join(b.dir, "built")
	must(b.t, os.Mkdir(built, 0o755))
	must(b.t, os.WriteFile(filepath.Join(built, "index"), []byte("shop"), 0o644))
	must(b.t, os.Rename(built, b.path("shop")))
}

func TestPromise_NoLoss_UndoAfterAnUnansweredProposal(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		edit, afterwards func(*box)
		want             []string
	}{
		"a new file is deleted": {func(b *box) { b.write("n", "new") }, func(b *box) { b.remove("n") }, []string{"a", "keep"}},
		"a write is undone":     {func(b *box) { b.write("a", "new") }, func(b *box) { b.write("a", "old a") }, []string{"a", "keep"}},
		"a deletion is undone":  {func(b *box) { b.remove("a") }, func(b *box) { b.write("a", "old a") }, []string{"a", "keep"}},
		"a new folder is renamed": {
			moveFolderIn,
			func(b *box) { must(b.t, os.Rename(b.path("shop"), b.path("store"))) },
			[]string{"a", "keep", "store", "store/index"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, h := settledBox(t, "a", "keep")
			stopBeforeTheAnswer(b, h, func() { c.edit(b) })
			c.afterwards(b)
			left := b.tree()

			b.start().settle()
			if got := b.tree(); !maps.Equal(got, left) {
				t.Errorf("the tree is %v, and the user has left %v", got, left)
			}
			if got := committedPaths(h); !slices.Equal(got, c.want) {
				t.Errorf("%q are committed, want %q", got, c.want)
			}
			h.committed(t, "a", "old a")
		})
	}
}

// In each case the disk lacks the node's own commit, and no user has undone it.
func TestPromise_NoSurpriseDelete_ProposalOfAnotherDisk(t *testing.T) {
	t.Parallel()
	for name, loseFile := range map[string]func(*box, savedRecords){
		"a power cut": func(b *box, _ savedRecords) { b.change = func(c *Config) { c.BootID = "boot-2" } },
		"a restore":   func(b *box, backup savedRecords) { backup.putBack(b, true) },
		"a restore that leaves the journal": func(b *box, backup savedRecords) {
			delete(backup, b.cfg.Records+".sent")
			backup.putBack(b, false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, h := settledBox(t, "a", "keep")
			backup := saveRecords(b)
			for range 5 { // the version of the records grows
				b.halt()
				b.start().settle()
			}
			stopBeforeTheAnswer(b, h, func() { b.write("n", "new") })
			b.remove("n")
			loseFile(b, backup)

			b.start().settle()
			b.has("n", "new")
		})
	}
}

// crashWhilePlacing lets a node receive a change with each kind of step, and crashes it before its nth operation on the disk.
func crashWhilePlacing(t *testing.T, n int64) (b *box, h *hub, crashed bool) {
	var sw errorfs.Switch
	h = newHub()
	b = newBox(t, h, "b")
	b.inject = &sw
	b.change = func(c *Config) {
		c.Loop = loop.DefaultConfig("", "")
		c.Loop.Settle = 200 * time.Millisecond
	}
	b.start()
	files := []string{"keep", "undone", "edited", "removed", "old-name", "old-dir/file"}
	for _, f := range files {
		b.write(f, "old "+f)
	}
	for _, f := range files {
		h.committed(t, f, "old "+f)
	}
	b.settle()

	var saved savedRecords
	var count atomic.Int64
	isSaved := make(chan struct{})
	sw.Set(errorfs.Func(func(string, string) error {
		switch k := count.Add(1); {
		case k < n:
			return nil
		case k == n:
			saved = saveRecords(b)
			close(isSaved)
		}
		<-isSaved
		return errorfs.ErrCrashed
	}))

	h.change(t, changeWithEachStep(b, h)...)
	b.until("it has crashed or is done", func() bool {
		st, err := b.s.Status(ctxOf(t))
		return count.Load() >= n || err == nil && st.Loop.Applied >= h.at() && st.Quarantine == 0
	})
	b.halt()
	sw.Set(nil)
	saved.putBack(b, saved != nil)
	return b, h, saved != nil
}

func changeWithEachStep(b *box, h *hub) []manifest.Change {
	h.mu.Lock()
	defer h.mu.Unlock()
	old := func(p manifest.Path) manifest.Node { n, _ := h.tree.Get(p); return n }

	changes := []manifest.Change{
		{Path: "shop", New: old("old-dir").Entry},
		{Path: "new-name", New: old("old-name").Entry},
		{Path: "new-dir", New: old("old-dir").Entry},
		{Path: "new-dir/file", New: old("old-dir/file").Entry},
	}
	for _, p := range []manifest.Path{"removed", "old-name", "old-dir/file", "old-dir"} {
		changes = append(changes, manifest.Change{Path: p, Expect: old(p).Revision})
	}
	for _, p := range []manifest.Path{"undone", "edited", "added", "shop/index"} {
		ref, err := b.node.store.PutBytes([]byte("new " + p))
		must(b.t, err)
		entry := manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: ref.Size, Digest: ref.Digest}
		changes = append(changes, manifest.Change{Path: p, Expect: old(p).Revision, New: entry})
	}
	return changes
}

// While the daemon is down, a user changes each path that it has placed. The other paths get the cluster's version.
//
//test:medium
func TestPromise_NoLoss_EditsAfterACrashWhilePlacing(t *testing.T) {
	t.Parallel()
	eachCrash(t, func(t *testing.T, n int64) bool {
		b, h, crashed := crashWhilePlacing(t, n)
		found := b.tree()
		want := map[string]string{
			"keep": "644 old keep", "undone": "644 new undone", "edited": "644 new edited", "added": "644 new added",
			"new-name": "644 old old-name", "new-dir": "dir 755", "new-dir/file": "644 old old-dir/file",
			"shop": "dir 755", "shop/index": "644 new shop/index",
		}
		write := func(p, content string) {
			b.write(p, content)
			want[p] = "644 " + content
		}
		rename := func(from, to string, below ...string) {
			must(t, os.Rename(b.path(from), b.path(to)))
			for _, rest := range append(below, "") {
				want[to+rest] = want[from+rest]
				delete(want, from+rest)
			}
		}

		for p, change := range map[string]func(){
			"undone":   func() { write("undone", "old undone") },
			"edited":   func() { write("edited", "mine") },
			"removed":  func() { write("removed", "old removed") },
			"added":    func() { rename("added", "other") },
			"new-name": func() { rename("new-name", "third-name") },
			"new-dir":  func() { rename("new-dir", "third-dir", "/file") },
			"shop":     func() { rename("shop", "store", "/index") },
		} {
			if isPlaced := found[p] == want[p]; isPlaced {
				change()
			}
		}

		b.start().settle()
		if got := b.tree(); !maps.Equal(got, want) {
			t.Errorf("the tree is %v, want %v", got, want)
		}
		if got, paths := committedPaths(h), slices.Sorted(maps.Keys(want)); !slices.Equal(got, paths) {
			t.Errorf("%q are committed, want %q", got, paths)
		}
		if copies := conflictsOf(t, b); len(copies) > 0 {
			t.Errorf("edits have become saved copies: %v", copies)
		}
		return crashed
	})
}
