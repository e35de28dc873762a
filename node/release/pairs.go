package release

import (
	"fmt"
	"io"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/manifest"
)

const (
	pairTimeout      = time.Minute      // how long one file of a pair waits for the other
	trialPairTimeout = 25 * time.Second // ends before the leader takes back a change that its first gateway does not load
	pairReportDelay  = 5 * time.Second  // a shorter wait of apply is a part of an ordinary renewal
	maxPEMSize       = 64 << 10
	maxPEMLinks      = 8 // in a row
)

// pemIndex has the keys and certificates of a manifest. It reads only changed content, and never the tree.
type pemIndex struct {
	of     *manifest.Manifest
	paths  map[manifest.Path]manifest.Digest // the content to which each led when it was read
	halves map[string]gateway.Half           // is replaced, never changed
	stale  bool
}

// update returns the keys and certificates of m, which may be nil.
func (x *pemIndex) update(m *manifest.Manifest, content func(manifest.Digest) (io.ReadCloser, error)) map[string]gateway.Half {
	if x.of == nil {
		x.of, x.paths = manifest.New(), map[manifest.Path]manifest.Digest{}
	}
	if m != nil && m != x.of {
		manifest.Diff(x.of, m, func(p manifest.Path, _, _ manifest.Node) {
			if isPEMName(p) {
				x.paths[p], x.stale = manifest.Digest{}, true
			}
		})
		x.of = m
	}
	if !x.stale {
		return x.halves
	}
	before := x.halves
	x.halves, x.stale = map[string]gateway.Half{}, false
	for p, read := range x.paths {
		switch e := linkedEntry(x.of, p); {
		case x.of.Entry(p).Absent():
			delete(x.paths, p)
		case !e.HasContent() || e.Size == 0 || e.Size > maxPEMSize:
			x.paths[p] = manifest.Digest{}
		case e.Digest == read:
			x.halves[string(p)] = before[string(p)]
		default:
			if half, err := readHalf(e.Digest, content); err == nil {
				x.paths[p], x.halves[string(p)] = e.Digest, half
			} else { // the content may still be on its way
				x.paths[p], x.stale = manifest.Digest{}, true
			}
		}
	}
	return x.halves
}

func isPEMName(p manifest.Path) bool {
	return slices.Contains([]string{".pem", ".key", ".crt", ".cer", ".cert"}, path.Ext(string(p)))
}

func linkedEntry(m *manifest.Manifest, p manifest.Path) manifest.Entry {
	for i := 0; i < maxPEMLinks && m.Entry(p).Kind == manifest.Symlink; i++ {
		p = manifest.Path(path.Join(string(p.Dir()), m.Entry(p).LinkTarget()))
	}
	return m.Entry(p)
}

func readHalf(d manifest.Digest, content func(manifest.Digest) (io.ReadCloser, error)) (gateway.Half, error) {
	blob, err := content(d)
	if err != nil {
		return gateway.Half{}, err
	}
	defer blob.Close()
	text, err := io.ReadAll(blob)
	return gateway.ParseHalf(text), err
}

// pairWatch keeps a key and its certificate together.
type pairWatch struct {
	mu          sync.Mutex
	index       pemIndex
	loaded      map[string]gateway.Half // the last state that apply was free to load
	edited      gateway.Half            // the local edit that waits
	expired     gateway.Half            // the last one that has waited in vain
	edit, apply stopwatch
	opened      time.Time              // of the tree
	split       atomic.Pointer[string] // why a local edit waits; nil: none was examined yet
}

// waiting says why a local edit waits for its partner, and reports whether that is known.
func (w *pairWatch) waiting() (why string, known bool) {
	if p := w.split.Load(); p != nil {
		return *p, true
	}
	return "", false
}

// holdsPairs reports whether half of a pair waits on the node where it was written.
func (g *Gate) holdsPairs() bool {
	return g.cfg.Hooks.SharedWith != "" || g.cfg.Pairs != nil && g.cfg.Pairs()
}

// whySplit describes a pair of which only one file has changed, or returns "".
func whySplit(before, now map[string]gateway.Half) string {
	if changed, partner := gateway.SplitPair(before, now); changed != "" {
		return fmt.Sprintf("%q no longer matches %q, which gets a minute to follow", changed, partner)
	}
	return ""
}

// holdsHalf says why new edits must wait for the other file of a pair, or returns the refused edits that may go with them.
func (g *Gate) holdsHalf(now time.Time, changes, refused []manifest.Change) (with []manifest.Change, why string) {
	split := ""
	defer g.pairs.split.Store(&split)
	if !g.holdsPairs() {
		return refused, ""
	}
	edits := slices.Concat(refused, changes)
	written := g.writtenIn(slices.DeleteFunc(slices.Clone(edits), func(c manifest.Change) bool { return !isPEMName(c.Path) }))
	view, _ := g.View(g.cfg.Tree)
	w := &g.pairs
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.index.update(view.Manifest, g.cfg.Content)
	if len(before) < 2 {
		return refused, ""
	}
	all := w.index.update(changed(view.Manifest, edits), g.cfg.Content)
	half, _ := gateway.SplitPair(before, all)
	if all[half] != w.edited {
		w.edited, w.edit = all[half], stopwatch{}
		if written != nil && written.last.Before(w.opened) { // the wait has begun before this process
			w.edit.since = written.last
		}
	}
	if half == "" {
		return refused, ""
	}
	if w.edit.lasted(now, true) >= pairTimeout {
		w.expired = w.edited
		return refused, ""
	}
	split = whySplit(before, all)
	return nil, whySplit(before, w.index.update(changed(view.Manifest, changes), g.cfg.Content))
}

// awaitsPair reports whether apply must wait for a key or a certificate, and returns the text for the status.
func (g *Gate) awaitsPair() (delayed bool, why string) {
	if g.hooks.commands().cfg.Hooks.Apply == "" {
		return false, ""
	}
	w := &g.pairs
	w.mu.Lock()
	defer w.mu.Unlock()
	record, _ := g.hooks.state()
	view, _ := g.View(g.cfg.Tree)
	now := w.index.update(view.Manifest, g.cfg.Content)
	placed := record.Placed.Revision >= view.Revision
	why = whySplit(w.loaded, now)
	split := why != "" || !placed && !w.apply.since.IsZero() // the second file must also reach the disk
	waited := w.apply.lasted(time.Now(), split)
	timeout := pairTimeout
	if half, _ := gateway.SplitPair(w.loaded, now); half != "" && now[half] == w.expired {
		timeout = 0
	} else if g.ownTrial() != nil {
		timeout = trialPairTimeout
	}
	if delayed = split && waited < timeout; !delayed && (placed || split || w.loaded == nil) {
		w.loaded, w.apply = now, stopwatch{}
	}
	if !delayed || waited < pairReportDelay {
		why = ""
	}
	return delayed, why
}
