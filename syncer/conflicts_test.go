package syncer

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// collide makes a conflict between an edit that could not be proposed and one
// that was committed first.
func collide(t *testing.T) (*hub, *box, string) {
	t.Helper()
	h, b := committedFile(t, nil, "f", "old")
	h.setRefuse(errors.New("no quorum"))
	b.write("f", "mine")
	b.until("the edit waits", func() bool {
		st, err := b.s.Status(ctxOf(t))
		return err == nil && st.Loop.Unsent > 0
	})
	h.put(t, "f", "theirs")
	h.setRefuse(nil)
	b.has("f", "theirs")
	oneConflict(t, b, "f", "mine")
	return h, b, conflictsOf(t, b)[0].ID
}

func (h *hub) setRefuse(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refuse = err
}

func TestConflictIsRestored(t *testing.T) {
	t.Parallel()
	h, b, id := collide(t)
	if err := b.s.RestoreConflict(ctxOf(t), id); err != nil {
		t.Fatal(err)
	}
	h.committed(t, "f", "mine")
	b.has("f", "mine")
	if c := conflictsOf(t, b); len(c) != 0 {
		t.Errorf("left: %+v", c)
	}
	stagedEmpty(t, b)
}

func TestConflictIsDroppedAndSurvivesARestart(t *testing.T) {
	t.Parallel()
	_, b, id := collide(t)
	b.halt()
	b.start()
	oneConflict(t, b, "f", "mine")
	live := map[manifest.Digest]bool{}
	must(t, b.s.tree.Live(func(_ manifest.Path, e manifest.Entry, _ string) { live[e.Digest] = true }))
	if !live[manifest.DigestOf([]byte("mine"))] {
		t.Error("the collection of blobs would take it")
	}
	must(t, b.s.tree.DropConflict(id))
	if err := b.s.tree.DropConflict(id); !errors.Is(err, worktree.ErrNoConflict) {
		t.Errorf("dropped twice: %v", err)
	}
}

func TestDifferencesAreADryRun(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b").start()
	for _, p := range []string{"same", "changed", "gone", "theirs"} {
		b.write(p, "old "+p)
		h.committed(t, p, "old "+p)
	}
	b.settle()
	b.halt()
	b.write("changed", "new")
	b.write("added", "new")
	b.remove("gone")
	h.put(t, "theirs", "from elsewhere")
	h.put(t, "arriving", "from elsewhere")
	before := h.revision()
	b.s = b.open()
	defer b.s.Close()
	got := map[string]string{}
	must(t, b.s.Differences(ctxOf(t), func(d Difference) error {
		got[string(d.Path)] = fmt.Sprintf("%s local=%v", d.What, d.Local)
		return nil
	}))
	want := map[string]string{
		"changed": "change local=true", "added": "add local=true", "gone": "delete local=true",
		"theirs": "change local=false", "arriving": "add local=false",
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
	if h.revision() != before || b.read("theirs") != "old theirs" {
		t.Error("a dry run did something")
	}
}

func TestVerifyFindsSilentCorruption(t *testing.T) {
	t.Parallel()
	_, b := committedFile(t, nil, "f", "content")
	b.write("g", "fine")
	b.node.committed(t, "g", "fine")
	b.settle()
	b.halt()
	// The bytes differ, and size and times do not, so stat does not show the
	// change.
	st, err := os.Stat(b.path("f"))
	must(t, err)
	must(t, os.WriteFile(b.path("f"), []byte("CONTENT"), 0o644))
	must(t, os.Chtimes(b.path("f"), st.ModTime(), st.ModTime()))
	b.s = b.open()
	defer b.s.Close()
	var drifts []string
	done, err := b.s.Verify(ctxOf(t), func(d Drift) error {
		drifts = append(drifts, string(d.Path)+" "+d.What)
		return nil
	})
	must(t, err)
	if len(drifts) != 1 || !strings.HasPrefix(drifts[0], "f ") || done.Drifts != 1 || done.Entries != 2 {
		t.Errorf("drifts %v, %+v", drifts, done)
	}
}

func TestBigFileDelaysNobodyAndStopsAtOnce(t *testing.T) {
	t.Parallel()
	var sw errorfs.Switch
	h, b := committedFile(t, &sw, "f", "old")
	hold := make(chan struct{}) // holds up the big file until its node is to end
	var late atomic.Int32       // pieces of the big file that were written after that
	entered := make(chan struct{}, 1000)
	big := strings.Repeat("0123456789abcdef", (worktree.BigFile+1<<20)/16)
	slow := make(chan string, 1)
	sw.Set(errorfs.Func(func(op, name string) error {
		if op != errorfs.WFileWrite {
			return nil
		}
		select {
		case slow <- name: // the big file is written first
		default:
		}
		first := <-slow
		slow <- first
		if name == first {
			await.Signal(entered).Send()
			<-hold
			late.Add(1)
		}
		return nil
	}))
	h.put(t, "big", big)
	<-entered
	h.put(t, "f", "small and quick")
	b.has("f", "small and quick")
	if _, err := os.Stat(b.path("big")); err == nil {
		t.Error("the big file was there first: the test tests nothing")
	}
	b.stop()
	close(hold)
	b.halt()
	if _, err := os.Stat(b.path("big")); err == nil || late.Load() > 2 {
		t.Errorf("%d pieces of the big file were written after the node was to end; %v", late.Load(), err)
	}
	sw.Set(nil)
	b.start()
	b.has("big", big)
	stagedEmpty(t, b)
}

// A directory that cannot be listed is reported by name, and everything else is
// compared.
func TestUnreadableDirectoryDoesNotEndTheComparison(t *testing.T) {
	t.Parallel()
	var sw errorfs.Switch
	h, b := committedFile(t, &sw, "closed/f", "v1")
	b.write("g", "v1")
	h.committed(t, "g", "v1")
	b.settle()
	b.halt()
	must(t, os.WriteFile(b.path("g"), []byte("changed"), 0o644))
	b.s = b.open()
	defer b.s.Close()
	sw.Set(errorfs.Func(func(op, name string) error {
		if op == "ReadDir" && name == "closed" {
			return fs.ErrPermission
		}
		return nil
	}))
	var verified, different []string
	_, err := b.s.Verify(ctxOf(t), func(d Drift) error {
		verified = append(verified, string(d.Path)+" "+d.What)
		return nil
	})
	must(t, err)
	must(t, b.s.Differences(ctxOf(t), func(d Difference) error {
		different = append(different, string(d.Path)+" "+d.What)
		return nil
	}))
	if want := []string{"closed unreadable", "g content"}; !slices.Equal(verified, want) {
		t.Errorf("Verify reports %q, want %q", verified, want)
	}
	if want := []string{"closed unread", "g change"}; !slices.Equal(different, want) {
		t.Errorf("Differences reports %q, want %q", different, want)
	}
}

func TestManyConflictsAreRestoredInTheirOrder(t *testing.T) {
	t.Parallel()
	h, b, first := collide(t)
	ids := []string{first}
	for _, c := range []struct{ path, content string }{{"g", "other"}, {"f", "newer"}} {
		h.setRefuse(errors.New("no quorum"))
		b.write(c.path, c.content)
		b.until("the edit waits", func() bool {
			st, err := b.s.Status(ctxOf(t))
			return err == nil && st.Loop.Unsent > 0
		})
		h.put(t, c.path, "the winner")
		h.setRefuse(nil)
		b.has(c.path, "the winner")
		b.until("the copy is saved", func() bool { return len(conflictsOf(t, b)) > len(ids) })
		ids = append(ids, conflictsOf(t, b)[len(ids)].ID)
	}

	if err := b.s.RestoreConflict(ctxOf(t), ids...); err != nil {
		t.Fatal(err)
	}
	h.committed(t, "f", "newer")
	h.committed(t, "g", "other")
	stagedEmpty(t, b)
}
