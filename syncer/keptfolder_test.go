package syncer

import (
	"os"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// shopKeeper is the witness of a gateway that must keep one entry until it is released.
type shopKeeper struct {
	artifact.Delay
	kept       manifest.Path
	isReleased atomic.Bool
	refusals   atomic.Int32
}

func (k *shopKeeper) Keeps(r artifact.Removal) bool {
	if r.Path != k.kept || k.isReleased.Load() {
		return false
	}
	k.refusals.Add(1)
	return true
}

func TestAFolderThatTheGatewayKeepsStaysWhole(t *testing.T) {
	t.Parallel()
	h := newHub()
	b := newBox(t, h, "b")
	keeper := &shopKeeper{kept: "shop"}
	b.change = func(c *Config) { c.Witness = keeper }
	for _, p := range []string{"shop/index.html", "shop/lib/a.jar", "shop/old.html", "wiki/index.html"} {
		b.write(p, p)
	}
	must(t, os.Symlink("index.html", b.path("shop/home.html")))
	b.start()
	h.committed(t, "shop/old.html", "shop/old.html")
	b.settle()

	h.drop(t, "shop/old.html")
	b.gone("shop/old.html")

	var removals []manifest.Change
	h.mu.Lock()
	for p, n := range h.tree.All {
		removals = append(removals, manifest.Change{Path: p, Expect: n.Revision})
	}
	h.mu.Unlock()
	h.change(t, removals...)
	b.gone("wiki")
	b.until("the removal is tried again", func() bool { return keeper.refusals.Load() > 1 || b.read("shop/lib/a.jar") != "shop/lib/a.jar" })
	for p, want := range map[string]string{"shop/home.html": "shop/index.html", "shop/lib/a.jar": "shop/lib/a.jar"} {
		if got := b.read(p); got != want {
			t.Errorf("%s has %q, want %q", p, got, want)
		}
	}

	keeper.isReleased.Store(true)
	b.gone("shop")
}

func TestWhatTheGatewayKeepsStaysDespiteANewName(t *testing.T) {
	t.Parallel()
	for kept, file := range map[manifest.Path]manifest.Path{
		"shop.war": "shop.war", "shop": "shop/index.html", "sites/shop": "sites/shop/index.html",
	} {
		h := newHub()
		b := newBox(t, h, "b")
		keeper := &shopKeeper{kept: kept}
		b.change = func(c *Config) { c.Witness = keeper }
		b.write("sites/other.html", "other")
		b.write(string(file), "shop")
		b.start()
		h.committed(t, string(file), "shop")
		b.settle()

		moved := func(p manifest.Path) manifest.Path { return kept + ".off" + p[len(kept):] }
		var changes []manifest.Change
		h.mu.Lock()
		for p, n := range h.tree.All {
			if p == kept || p == file {
				changes = append(changes, manifest.Change{Path: p, Expect: n.Revision}, manifest.Change{Path: moved(p), New: n.Entry})
			}
		}
		h.mu.Unlock()
		slices.SortFunc(changes, func(a, b manifest.Change) int { return manifest.Compare(a.Path, b.Path) })
		h.change(t, changes...)

		b.until("the new name has the file", func() bool { return b.read(string(moved(file))) == "shop" })
		b.until("the removal is tried again", func() bool { return keeper.refusals.Load() > 1 || b.read(string(file)) != "shop" })
		if b.read(string(file)) != "shop" {
			t.Errorf("%s is gone", file)
		}

		keeper.isReleased.Store(true)
		b.gone(string(kept))
	}
}
