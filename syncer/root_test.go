package syncer

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

func (b *box) lost() bool {
	st, err := b.s.Status(ctxOf(b.t))
	return err == nil && st.Loop.RootLost != ""
}

func noDeletions(t *testing.T, h *hub) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.commits {
		for _, ch := range c.Changes {
			if ch.New.Absent() {
				t.Errorf("revision %d deletes %s", c.Revision, ch.Path)
			}
		}
	}
}

func TestRootMovedAwayAndBack(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "d/f", "content")
	must(t, os.Rename(b.root, b.root+".away"))
	b.until("the root is lost", b.lost)
	h.put(t, "g", "meanwhile")
	must(t, os.Rename(b.root+".away", b.root))
	b.has("g", "meanwhile")
	b.settle()
	noDeletions(t, h)
}

func TestRootReplacedByAnEmptyDirectory(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "d/f", "content")
	must(t, os.Rename(b.root, b.root+".away"))
	must(t, os.Mkdir(b.root, 0o755)) // a missing mount leaves an empty directory
	b.until("the root is lost", b.lost)
	// A copy of the old root has files, so it is accepted as a deployment.
	must(t, os.Rename(b.root, b.root+".empty")) // not removed, because the daemon may be opening it at this moment
	must(t, exec.Command("cp", "-a", b.root+".away", b.root+".copy").Run())
	must(t, os.Rename(b.root+".copy", b.root)) // complete before the daemon accepts it
	b.until("the new root is open", func() bool {
		st, err := b.s.Status(t.Context())
		return err == nil && st.Loop.RootLost == "" && st.Path != "" && b.s.Settle(t.Context()) == nil // the empty one may come first
	})
	b.write("d/new", "in the new root")
	h.committed(t, "d/new", "in the new root")
	noDeletions(t, h)
}

func TestEmptiedRootIsHeldUntilApproved(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "d/f", "content")
	b.halt() // a running node would write the marker again, and take the only file for an ordinary deletion
	must(t, os.RemoveAll(b.path(manifest.MarkerDir)))
	must(t, os.RemoveAll(b.path("d")))
	b.start()
	b.until("the root is lost", b.lost)
	b.s.Rule(ctxOf(t), loop.Approve)
	b.until("the deletion of everything is held", func() bool { return noted(t, b)["d/f"].Guard == loop.GuardMassDelete })
	b.s.Rule(ctxOf(t), loop.Restore)
	b.has("d/f", "content")
	noDeletions(t, h)
}

// At the start, the root is a new directory without a marker, with an edited, a new and a
// missing file. An operator approves it, so the other nodes follow.
func TestApprovedRootIsFollowed(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b")
	b.change = func(c *Config) { c.Loop.MaxDelete = manifest.DeleteLimit{Count: 1, Percent: 1} }
	b.start()
	for _, f := range []string{"edited", "same", "gone1", "gone2", "gone3"} {
		b.write(f, "old")
		h.committed(t, f, "old")
	}
	b.settle()
	next := b.root + ".next"
	must(t, os.Mkdir(next, 0o755))
	for f, text := range map[string]string{"edited": "new", "same": "old", "added": "new"} {
		must(t, os.WriteFile(filepath.Join(next, f), []byte(text), 0o644))
	}
	b.halt()
	must(t, os.Rename(b.root, b.root+".old"))
	must(t, os.Rename(next, b.root))
	b.start()
	b.until("the root is held", b.lost)
	if n, err := b.s.Rule(ctxOf(t), loop.Approve); n != 1 || err != nil {
		t.Errorf("approved %d, %v", n, err)
	}
	h.committed(t, "edited", "new")
	h.committed(t, "added", "new")
	h.await(t, "the missing files are deleted", func(m *manifest.Manifest) bool {
		return m.Entry("gone1").Absent() && m.Entry("gone2").Absent() && m.Entry("gone3").Absent()
	})
	b.settle()
	if b.read("edited") != "new" || b.read("same") != "old" || len(noted(t, b)) > 0 {
		t.Errorf("edited is %q, same is %q, held: %v", b.read("edited"), b.read("same"), noted(t, b))
	}
}

func TestRootThatIsMissingAtOpen(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b")
	must(t, os.Remove(b.root))
	b.start()
	b.until("the root is lost", b.lost)
	must(t, os.Mkdir(b.root, 0o755))
	b.until("the root is found", func() bool { return !b.lost() })
	b.write("f", "x")
	h.committed(t, "f", "x")
}

func TestForeignRootIsRefused(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "f", "x")
	b.halt()
	b.change = func(c *Config) { c.ClusterID = "c-other" }
	b.start()
	b.until("the root is refused", b.lost)
	b.write("g", "y")
	if err := b.s.Rescan(ctxOf(t)); !errors.Is(err, worktree.ErrRootLost) {
		t.Errorf("rescan: %v", err)
	}
	if !h.tree.Entry("g").Absent() {
		t.Error("proposed from a foreign root")
	}
}

func TestLostRecordsMakeAJoiner(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "kept", "agreed")
	b.write("own", "local")
	h.committed(t, "own", "local")
	b.settle()
	b.halt()
	must(t, os.Remove(filepath.Join(b.dir, "t.db")))
	h.drop(t, "own")
	b.start()
	b.until("the file is held", func() bool {
		st, err := b.s.Status(ctxOf(t))
		return err == nil && st.Loop.Notes["own"].Guard == loop.GuardJoiner && !st.Loop.Joiner
	})
	b.halt()
	b.start() // the node remembers both after a restart
	b.settle()
	if got := b.read("own"); got != "local" {
		t.Errorf("own is %q", got)
	}
	if !h.tree.Entry("own").Absent() {
		t.Error("a joiner's file was proposed")
	}
	st, err := b.s.Status(ctxOf(t))
	must(t, err)
	if st.Loop.Joiner {
		t.Error("still a joiner after the restart")
	}
}

func TestUnfitThingsAreHeldAndHoldNobodyUp(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b").start()
	must(t, unix.Mkfifo(b.path("fifo"), 0o644))
	must(t, os.Symlink("/etc/passwd", b.path("absolute")))
	must(t, os.Symlink("../outside", b.path("out")))
	b.write("f", "x")
	h.committed(t, "f", "x")
	b.settle()
	st, err := b.s.Status(ctxOf(t))
	must(t, err)
	for _, p := range []manifest.Path{"fifo", "absolute", "out"} {
		if held := st.Loop.Notes[p].Guard == loop.GuardUnfit; held != (p == "fifo") { // links out of the tree just stay here
			t.Errorf("%s: %+v", p, st.Loop.Notes[p])
		}
		if !h.tree.Entry(p).Absent() {
			t.Errorf("%s was committed", p)
		}
	}
}

// A path that is too long for a tree is reported. Nothing below it is, and the
// report ends when the path does not exist any more.
func TestPathsThatAreTooLong(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b")
	name, deep := strings.Repeat("x", 250), b.root
	for range manifest.MaxPath / len(name) {
		deep = filepath.Join(deep, name)
	}
	must(t, os.MkdirAll(deep, 0o755))
	must(t, os.Mkdir(filepath.Join(deep, name), 0o755))
	must(t, os.WriteFile(filepath.Join(deep, name, "f"), nil, 0o644))
	b.start()
	long := manifest.Path(strings.TrimPrefix(filepath.Join(deep, name), b.root+"/"))
	b.until("it is named", func() bool { return noted(t, b)[long].Guard == loop.GuardUnfit })
	b.settle()
	if notes := noted(t, b); len(notes) != 1 {
		t.Errorf("%v", notes)
	}
	var held []string
	must(t, b.s.Differences(ctxOf(t), func(d Difference) error { held = append(held, d.What); return nil }))
	if len(held) != 1 || held[0] != "held" {
		t.Errorf("differences %q", held)
	}
	b.halt()
	must(t, os.RemoveAll(filepath.Join(deep, name)))
	b.start()
	b.until("nothing is named any more", func() bool { return len(noted(t, b)) == 0 })
}

// A directory was moved out of the tree, so its deletion is held. It comes back
// unchanged, without an event for its files. Then none of them is held any more.
// The same holds for a file that disappeared while the daemon was off.
func TestWhatIsHeldAndComesBackAsItWas(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b").start()
	for i := range 30 {
		b.write(fmt.Sprintf("app/d/f%d", i), fmt.Sprint(i))
	}
	must(t, unix.Mkfifo(b.path("fifo"), 0o644))
	h.committed(t, "app/d/f29", "29")
	b.settle()
	must(t, os.Rename(b.path("app"), b.root+".away"))
	b.until("the deletion is held", func() bool { return noted(t, b)["app/d/f29"].Guard == loop.GuardMassDelete })
	b.settle()
	must(t, os.Rename(b.root+".away", b.path("app")))
	b.until("nothing but the FIFO is held", func() bool { return len(noted(t, b)) == 1 })
	b.halt()
	b.remove("fifo")
	b.start()
	b.until("nothing is held", func() bool { return len(noted(t, b)) == 0 })
	noDeletions(t, h)
}

// A path that is ignored after a restart is not held any more, as `gatesync held`
// advises.
func TestWhatIsIgnoredByNowIsNotHeld(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b").start()
	must(t, unix.Mkfifo(b.path("fifo"), 0o644))
	must(t, unix.Mkfifo(b.path("other"), 0o644))
	b.until("both are held", func() bool { return len(noted(t, b)) == 2 })
	b.halt()
	b.change = func(c *Config) {
		ignore, err := manifest.NewIgnore("", []string{"fif*"})
		must(t, err)
		c.Ignore = ignore
	}
	b.start()
	b.settle()
	if notes := noted(t, b); len(notes) != 1 || notes["other"].Guard != loop.GuardUnfit {
		t.Errorf("held: %v", notes)
	}
}

func noted(t *testing.T, b *box) map[manifest.Path]loop.Note {
	t.Helper()
	st, err := b.s.Status(ctxOf(t))
	must(t, err)
	return st.Loop.Notes
}

func TestHangingDiskDoesNotBlockStatus(t *testing.T) {
	t.Parallel()
	hang := errorfs.Hang("ReadDir")
	defer hang.Release()
	h := newHub()
	b := newBox(t, h, "b")
	b.inject = hang
	b.start()
	<-hang.Entered()
	if _, err := b.s.Status(ctxOf(t)); err != nil {
		t.Error(err)
	}
	hang.Release()
	b.settle()
}
