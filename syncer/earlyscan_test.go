package syncer

import (
	"context"
	"log/slog"
	"os"
	"sync/atomic"
	"testing"

	"github.com/gatesync/gatesync/internal/host/vfs/errorfs"
	"github.com/gatesync/gatesync/syncer/loop"
)

// onMessage is a log handler that calls a function in the goroutine that logs one message.
type onMessage struct {
	message string
	call    func()
}

func (h onMessage) Enabled(context.Context, slog.Level) bool { return true }
func (h onMessage) WithAttrs([]slog.Attr) slog.Handler       { return h }
func (h onMessage) WithGroup(string) slog.Handler            { return h }

func (h onMessage) Handle(_ context.Context, r slog.Record) error {
	if r.Message == h.message {
		h.call()
	}
	return nil
}

// A scan begins in an approved root before the loop knows that root, so its ancestors lack a newer file.
// If that scan counted, the loop would later take the missing file for an ordinary deletion.
func TestScanWithTheAncestorsOfAnotherRootDoesNotCount(t *testing.T) {
	t.Parallel()
	var armed atomic.Bool
	listing := make(chan chan struct{}) // a scan waits in "empty" until the channel that it has sent is closed
	h := newHub()
	b := newBox(t, h, "b")
	b.inject = errorfs.Func(func(op, p string) error {
		if op == "ReadDir" && p == "empty" && armed.Load() {
			resume := make(chan struct{})
			listing <- resume
			<-resume
		}
		return nil
	})
	b.start()
	b.write("old", "content")
	h.committed(t, "old", "content")
	b.settle()
	b.halt()
	must(t, os.Rename(b.root, b.root+".old"))
	must(t, os.MkdirAll(b.path("empty"), 0o755))

	early := make(chan chan struct{}, 1)
	b.change = func(c *Config) {
		c.Logger = slog.New(onMessage{"root is back", func() {
			armed.Store(true)
			b.s.scanner.request("")
			early <- <-listing
		}})
	}
	b.start()
	b.until("the root is lost", b.lost)
	h.put(t, "newer", "content")
	_, err := b.s.Rule(ctxOf(t), loop.Approve)
	must(t, err)
	b.until("the loop has the root", func() bool { return !b.lost() })
	close(<-early)

	next := <-listing
	status, err := b.s.Status(ctxOf(t))
	armed.Store(false)
	close(next)
	must(t, err)
	if status.Loop.Scanned {
		t.Error("the early scan counts as complete")
	}
	b.until("the deletion is held", func() bool { return noted(t, b)["newer"].Guard == loop.GuardMassDelete })
	noDeletions(t, h)
}
