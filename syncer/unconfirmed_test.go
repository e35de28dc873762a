package syncer

import (
	"sync/atomic"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// The records are of monday, the view is of tuesday, and one file is of wednesday.
func TestUnconfirmedViewReplacesOnlyExpectedFiles(t *testing.T) {
	t.Parallel()
	for name, doubt := range map[string]func(view manifest.Revision) loop.LogPhase{
		"no leader":      func(manifest.Revision) loop.LogPhase { return loop.LogPhase{Unread: true} },
		"the only voter": func(v manifest.Revision) loop.LogPhase { return loop.LogPhase{Revision: v, Alone: true} },
		"a check refuses the newest revision": func(v manifest.Revision) loop.LogPhase {
			return loop.LogPhase{Revision: v + 1, Newest: manifest.New()}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, b := committedFile(t, nil, "f", "monday")
			h.put(t, "expected", "monday")
			b.settle()
			b.halt()
			h.put(t, "f", "tuesday")
			h.put(t, "expected", "tuesday")
			b.write("f", "wednesday")
			phase := doubt(h.revision())
			b.change = func(c *Config) { c.Phase = func() loop.LogPhase { return phase } }
			b.start()
			b.has("expected", "tuesday")
			b.keeps("f", "wednesday")
			h.put(t, "f", "wednesday")
			b.settle()
			if saved := savedConflicts(t, b); len(saved) > 0 || b.read("f") != "wednesday" {
				t.Errorf("the file is %q, and the copies are %q", b.read("f"), saved)
			}
		})
	}
}

func TestConfirmationNeedsNoFurtherCommit(t *testing.T) {
	t.Parallel()
	h, b := committedFile(t, nil, "f", "monday")
	b.settle()
	b.halt()
	h.put(t, "f", "tuesday")
	b.write("f", "an edit")
	var read atomic.Bool
	b.change = func(c *Config) { c.Phase = func() loop.LogPhase { return loop.LogPhase{Unread: !read.Load()} } }
	b.start()
	b.keeps("f", "an edit")
	read.Store(true)
	b.has("f", "tuesday")
}

// keeps waits until the status reports that a path waits, and checks its content.
func (b *box) keeps(path, content string) {
	b.t.Helper()
	b.until("the path waits", func() bool {
		st, err := b.s.Status(ctxOf(b.t))
		return err == nil && len(st.Loop.Busy) == 1 && string(st.Loop.Busy[0].Path) == path
	})
	if got := b.read(path); got != content {
		b.t.Fatalf("%s has %q, want %q", path, got, content)
	}
}
