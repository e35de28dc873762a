package syncer

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
)

// dropSince commits the removal of a file that another node has found missing at some time.
func (h *hub) dropSince(p manifest.Path, since time.Time) {
	h.mu.Lock()
	old, _ := h.tree.Get(p)
	h.mu.Unlock()
	h.commit(manifest.Changeset{
		ID: manifest.ChangesetID{Node: "elsewhere"}, Tree: "t", Time: time.Now().UnixNano(),
		Changes: []manifest.Change{{Path: p, Expect: old.Revision, MissingSince: since.UnixNano()}},
	})
}

func TestAWriteOfTheSameBytesMeetsADeletion(t *testing.T) {
	t.Parallel()
	inPlace := func(b *box) { b.write("f", "x"); b.settle() }
	for name, c := range map[string]struct {
		act     func(*box)
		deleted time.Duration // from now
		stays   bool
	}{
		"in place":           {inPlace, -time.Hour, true},
		"before the removal": {inPlace, time.Hour, false},
		"by a rename": {func(b *box) {
			b.write("../new", "x")
			must(b.t, os.Rename(b.path("../new"), b.path("f")))
			b.settle()
		}, -time.Hour, true},
		"with its old mtime": {func(b *box) {
			was, err := os.Stat(b.path("f"))
			must(b.t, err)
			f, err := os.Create(b.path("f"))
			must(b.t, err)
			b.until("the write is noticed", func() bool {
				_, err := f.WriteAt([]byte("x"), 0)
				must(b.t, err)
				st, err := b.s.Status(ctxOf(b.t))
				return err == nil && len(st.Loop.Busy) > 0
			})
			must(b.t, errors.Join(os.Chtimes(f.Name(), was.ModTime(), was.ModTime()), f.Close()))
			b.settle()
		}, -time.Hour, true},
		"while stopped":  {func(b *box) { b.halt(); b.write("f", "x"); b.start().settle() }, -time.Hour, true},
		"and a restart":  {func(b *box) { inPlace(b); b.halt(); b.start().settle() }, -time.Hour, true},
		"only a restart": {func(b *box) { b.halt(); b.start().settle() }, -time.Hour, false},
		"no write":       {func(*box) {}, -time.Hour, false},
		"a chmod":        {func(b *box) { must(b.t, os.Chmod(b.path("f"), 0o644)); b.settle() }, -time.Hour, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHub()
			b := newBox(t, h, "a").start()
			h.put(t, "f", "x")
			b.has("f", "x")
			b.settle()
			if c.act(b); h.revision() != 1 {
				t.Fatalf("equal content has made revision %d", h.revision())
			}
			if h.dropSince("f", time.Now().Add(c.deleted)); c.stays {
				h.committed(t, "f", "x")
				b.settle()
				h.dropSince("f", time.Now().Add(time.Hour))
			}
			b.gone("f")
		})
	}
}

func TestAFileIsWrittenAgainWhileItsRemovalIsStaged(t *testing.T) {
	t.Parallel()
	var sw errorfs.Switch
	h := newHub()
	b := newBox(t, h, "a")
	b.inject = &sw
	b.start()
	h.put(t, "f", "x")
	b.has("f", "x")
	b.settle()
	sw.Set(once("Open", "f", func() { b.write("f", "x") }))
	h.dropSince("f", time.Now().Add(-time.Hour))
	h.committed(t, "f", "x")
}

func TestAFileIsWrittenAgainWhileItsMoveIsStaged(t *testing.T) {
	t.Parallel()
	var sw errorfs.Switch
	h := newHub()
	b := newBox(t, h, "a")
	b.inject = &sw
	h.release(t, 10, map[string]string{"f": "x"})
	b.start().has("f", "x")
	b.settle()
	sw.Set(once("Open", "f", func() { b.write("f", "x") }))
	h.release(t, 10, map[string]string{"f": "", "g": "x"}) // with an equal mtime the step is a rename
	h.committed(t, "f", "x")
	b.has("g", "x")
}
