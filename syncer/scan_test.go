package syncer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// Directories are made and moved all the time. A complete scan must still come
// when it is due.
func TestCompleteScanComesWhateverElseIsScanned(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b")
	b.change = func(c *Config) { c.ScanInterval = 200 * time.Millisecond }
	b.start()
	b.write("d/x", "v")
	h.committed(t, "d/x", "v")
	b.settle()
	ctx, cancel := context.WithCancel(ctxOf(t))
	defer cancel()
	over := make(chan struct{})
	go func() { // the watcher does this for each directory that is made or moved
		defer close(over)
		for ctx.Err() == nil {
			next := b.s.scanner.done.Next()
			b.s.scanner.request("d")
			select {
			case <-next:
			case <-ctx.Done():
			}
		}
	}()
	was := b.s.scanner.status().Ended
	for range 3 {
		b.until("another complete scan", func() bool { return b.s.scanner.status().Ended.After(was) })
		was = b.s.scanner.status().Ended
	}
	cancel()
	<-over
}

// A joiner cannot read a directory. Its content counts as unknown until it can be
// read, and status reports it.
func TestPromise_NoSurpriseDelete_JoinerCannotReadADirectory(t *testing.T) {
	t.Parallel()
	var bad atomic.Bool
	bad.Store(true)
	h := newHub()
	b := newBox(t, h, "b")
	b.change = func(c *Config) { c.Joiner, c.ScanInterval = true, 300*time.Millisecond }
	b.inject = errorfs.Func(func(op, p string) error {
		if op == "ReadDir" && p == "d" && bad.Load() {
			return errors.New("EIO")
		}
		return nil
	})
	h.change(t, manifest.Change{Path: "d", New: manifest.Entry{Kind: manifest.Dir, Mode: 0o755}})
	b.write("d/mine", "of before the join")
	before := h.revision()
	b.start()
	b.settle()
	b.until("it joined, but for d", func() bool {
		st, err := b.s.Status(ctxOf(t))
		must(t, err)
		return !st.Loop.Joiner && st.Loop.Notes["d"].Guard == loop.GuardUnread && strings.Contains(fmt.Sprint(st.Warnings), `"d" cannot be read`)
	})
	b.write("edit", "elsewhere")
	h.committed(t, "edit", "elsewhere") // the node works like any other
	b.halt()
	b.start() // and still knows about d
	b.settle()
	bad.Store(false)
	b.until("the files in d are held, and d is not", func() bool { return fmt.Sprint(b.heldPaths()) == "[joiner:d/mine]" })
	b.settle()
	if h.revision() != before+1 {
		t.Errorf("%d revisions, want %d: a joiner's file was proposed", h.revision(), before+1)
	}
}
