package release

import (
	"io"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
)

const (
	maxPEMSize  = 64 << 10
	maxPEMLinks = 8 // in a row
)

// pemIndex has the keys and certificates of a manifest. It reads only changed content, and never the tree.
type pemIndex struct {
	of     *manifest.Manifest
	paths  map[manifest.Path]manifest.Digest // the content to which each led when it was read
	halves map[string]planner.Half           // is replaced, never changed
	stale  bool
}

// update returns the keys and certificates of m, which may be nil.
func (x *pemIndex) update(m *manifest.Manifest, content func(manifest.Digest) (io.ReadCloser, error)) map[string]planner.Half {
	if x.of == nil {
		x.of, x.paths = manifest.New(), map[manifest.Path]manifest.Digest{}
	}
	if m != nil && m != x.of {
		manifest.Diff(x.of, m, func(p manifest.Path, _, _ manifest.Node) {
			if takeback.MayBeKeyOrCertificate(p) {
				x.paths[p], x.stale = manifest.Digest{}, true
			}
		})
		x.of = m
	}
	if !x.stale {
		return x.halves
	}
	before := x.halves
	x.halves, x.stale = map[string]planner.Half{}, false
	for p, read := range x.paths {
		switch e := linkedEntry(x.of, p); {
		case x.of.Entry(p).Absent():
			delete(x.paths, p)
		case !e.HasContent() || e.Size == 0 || e.Size > maxPEMSize:
			x.paths[p] = manifest.Digest{}
		case e.Digest == read:
			x.halves[string(p)] = before[string(p)]
		default:
			if text, err := readAll(content(e.Digest)); err == nil {
				x.paths[p], x.halves[string(p)] = e.Digest, planner.ParseHalf(text)
			} else { // the content may still be on its way
				x.paths[p], x.stale = manifest.Digest{}, true
			}
		}
	}
	return x.halves
}

func linkedEntry(m *manifest.Manifest, p manifest.Path) manifest.Entry {
	for i := 0; i < maxPEMLinks && m.Entry(p).Kind == manifest.Symlink; i++ {
		p = manifest.Path(path.Join(string(p.Dir()), m.Entry(p).LinkTarget()))
	}
	return m.Entry(p)
}

// pairIndex has the keys and certificates of a tree, without and with its local edits.
type pairIndex struct {
	opened        time.Time // of the tree
	mu            sync.Mutex
	given, edited pemIndex
}

func (g *Gate) halves(x *pemIndex, m *manifest.Manifest) map[string]planner.Half {
	g.pairs.mu.Lock()
	defer g.pairs.mu.Unlock()
	return x.update(m, g.cfg.Content)
}

// holdsPairs reports whether half of a pair waits on the node where it was written.
func (g *Gate) holdsPairs() bool {
	return g.cfg.Hooks.SharedWith != "" || g.cfg.Pairs != nil && g.cfg.Pairs()
}

// awaitsKeyPair says why new edits must wait for the other file of a pair, or returns the refused edits that may go with them.
func (g *Gate) awaitsKeyPair(now time.Time, changes, refused []manifest.Change) (with []manifest.Change, why string) {
	view, _ := g.View(g.cfg.Tree)
	var committed, edited map[string]planner.Half
	if g.holdsPairs() {
		committed = g.halves(&g.pairs.given, view.Manifest)
	}
	begun, holds := now, false
	if len(committed) >= 2 {
		edits := slices.Concat(refused, changes)
		edited = g.halves(&g.pairs.edited, changed(view.Manifest, edits))
		_, last := g.writtenIn(slices.DeleteFunc(edits, func(c manifest.Change) bool { return !takeback.MayBeKeyOrCertificate(c.Path) }))
		if !last.IsZero() && last.Before(g.pairs.opened) { // the wait has begun before this process
			begun = last
		}
	}

	g.driver.update(func() { holds = g.facts.HoldsHalf(now, begun, committed, edited) })
	if !holds {
		return refused, ""
	}
	return nil, planner.WhySplit(planner.SplitPair(committed, g.halves(&g.pairs.edited, changed(view.Manifest, changes))))
}
