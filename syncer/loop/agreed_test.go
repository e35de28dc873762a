package loop

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// Agreed names the directories that have changed since the last answer, also if that answer
// was lost.
func TestAgreedNamesWhatChanged(t *testing.T) {
	b := newBulk(State{SameBoot: true})
	file := func(text string) manifest.Entry {
		return manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: int64(len(text)), Digest: manifest.DigestOf([]byte(text))}
	}
	commit := func(p manifest.Path, e manifest.Entry) {
		b.view.Manifest = b.view.Manifest.Clone()
		b.view.Revision++
		b.view.Manifest.Set(p, manifest.Node{Entry: e, Revision: b.view.Revision, Author: "other"})
		b.run(Committed{View: b.view, Jump: true})
	}
	b.run(Committed{View: b.view, Jump: true}, Scanned{})
	commit("d", manifest.Entry{Kind: manifest.Dir, Mode: 0o755})
	commit("d/a", file("one"))

	first := b.loop.Agreed(0)
	if !first.All {
		t.Error("the first call does not report that everything is new")
	}
	if files, bytes := first.Ancestors.Files(); files != 1 || bytes != 3 {
		t.Errorf("%d files with %d bytes", files, bytes)
	}
	commit("d/a", file("three"))
	b.loop.Agreed(first.At) // lost
	commit("e", file("two"))
	second := b.loop.Agreed(first.At)
	slices.Sort(second.Changed)
	if second.All || !slices.Equal(second.Changed, []manifest.Path{"", "d"}) {
		t.Errorf("changed: %q, all: %v", second.Changed, second.All)
	}
	if files, bytes := second.Ancestors.Files(); files != 2 || bytes != 8 {
		t.Errorf("%d files with %d bytes", files, bytes)
	}
	if third := b.loop.Agreed(second.At); third.All || len(third.Changed) > 0 {
		t.Errorf("nothing happened, and yet %q changed (all: %v)", third.Changed, third.All)
	}
	if late := b.loop.Agreed(first.At); !late.All {
		t.Error("a call for forgotten changes does not report that everything is new")
	}
}
