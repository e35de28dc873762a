package loop

import (
	"iter"
	"maps"
	"path"
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// This file finds the successors of deleted files. Each new file of the last minute can
// succeed one, as long as it is there.
//
// A file is moved if a new one has its content. That is no deletion. Where many files go
// at once, they may also be replaced under new names: in a directory that was renamed and
// edited the names stay, and in a new release the extensions do. That is no deletion
// either, but only if it explains enough of them, because a part must not go alone.

// place is the path and content of the successor of a file.
type place struct {
	path manifest.Path
	what content
}

// moves has the pending deletions that have a successor. A new file succeeds one at most.
type moves struct {
	to   map[manifest.Path]place         // by the old name
	from map[manifest.Path]manifest.Path // the old name by the new one
}

func newMoves() moves {
	return moves{map[manifest.Path]place{}, map[manifest.Path]manifest.Path{}}
}

func (m moves) add(from manifest.Path, to place) { m.to[from], m.from[to.path] = to, from }

func (m moves) has(from manifest.Path) bool { _, moved := m.to[from]; return moved }

func (m moves) drop(from manifest.Path) {
	if to, moved := m.to[from]; moved {
		delete(m.to, from)
		delete(m.from, to.path)
	}
}

// moveFinder matches missing files with new ones. It is valid until the view changes.
type moveFinder struct {
	deletions *deletionGuard
	committed *manifest.Manifest
	anc       *AncestorMap
	works     *workMap
	notes     *noteMap
	shared    bool // other nodes have the same directory
}

func (l *Loop) moveFinder() *moveFinder {
	return &moveFinder{
		deletions: &l.deletions, committed: l.view.Manifest, anc: l.anc, works: l.works, notes: l.notes, shared: l.location.shared(),
	}
}

// free returns the arrivals that can still succeed a file, in path order.
func (f *moveFinder) free() []place {
	free := f.deletions.unused(maps.Keys(f.deletions.arrivals), func(content) bool { return true })
	return slices.DeleteFunc(free, func(to place) bool { return !f.hasContent(to.path, to.what) })
}

// unused returns the arrivals at some paths that have succeeded no file and are wanted, in path order.
func (g *deletionGuard) unused(paths iter.Seq[manifest.Path], wanted func(content) bool) []place {
	var free []place
	for p := range paths {
		s, arrived := g.arrivals[p]
		if _, meant := g.moves.from[p]; arrived && !s.used && !meant && wanted(s.what) {
			free = append(free, place{p, s.what})
		}
	}
	slices.SortFunc(free, func(a, b place) int { return manifest.Compare(a.path, b.path) })
	return free
}

// successors are new files by what they have in common with the old ones. Each is taken
// once.
type successors[K comparable] struct {
	by    map[K][]place
	taken pathSet
}

func newSuccessors[K comparable](free []place, key func(place) K, taken pathSet) successors[K] {
	s := successors[K]{map[K][]place{}, taken}
	for _, to := range free {
		s.by[key(to)] = append(s.by[key(to)], to)
	}
	return s
}

// take takes the first place with this key that is free and fits.
func (s successors[K]) take(key K, fits func(manifest.Path) bool) (place, bool) {
	places := s.by[key]
	for len(places) > 0 && s.taken.has(places[0].path) {
		places = places[1:]
	}
	s.by[key] = places
	k := slices.IndexFunc(places, func(to place) bool { return !s.taken.has(to.path) && fits(to.path) })
	if k < 0 {
		return place{}, false
	}
	s.taken.add(places[k].path)
	return places[k], true
}

func byContent(free []place) successors[content] {
	return newSuccessors(free, func(to place) content { return to.what }, pathSet{})
}

func anywhere(manifest.Path) bool { return true }

// findMoves finds the successors of moved candidates, and of files that became
// directories, and returns their paths.
func (f *moveFinder) findMoves(pending map[manifest.Path]deletionStage) pathSet {
	var from []manifest.Path
	for p, how := range pending {
		w := f.works.get(p)
		if !f.deletions.moves.has(p) && how != heldBack && (how == candidate || w.obs.Entry.IsDir()) {
			from = append(from, p)
		}
	}
	slices.SortFunc(from, manifest.Compare)
	fresh, free := pathSet{}, byContent(f.free())
	for _, p := range from {
		if to, moved := free.take(contentOf(f.committed.Entry(p)), func(to manifest.Path) bool { return f.existedWhenMissing(to, p) }); moved {
			f.deletions.moves.add(p, to)
			fresh.add(to.path)
		}
	}
	return fresh
}

// replaced returns the candidates that have a successor under another name, and it.
func (f *moveFinder) replaced() map[manifest.Path]place {
	free := f.free()
	sameName := newSuccessors(free, func(to place) string { return to.path.Base() }, pathSet{})
	beside := newSuccessors(free, func(to place) string { return extensionKey(to.path) }, sameName.taken)
	out := map[manifest.Path]place{}
	find := func(s successors[string], key func(manifest.Path) string) {
		for _, p := range f.deletions.candidates.sorted() {
			if _, known := out[p]; known || f.deletions.moves.has(p) {
				continue
			}
			if to, ok := s.take(key(p), func(to manifest.Path) bool { return f.existedWhenMissing(to, p) }); ok {
				out[p] = to
			}
		}
	}
	find(sameName, manifest.Path.Base)
	find(beside, extensionKey)
	return out
}

// extensionKey is equal for the files of one directory that have the same extension. A file without
// an extension has a key of its own.
func extensionKey(p manifest.Path) string {
	ext := path.Ext(p.Base())
	if ext == "" {
		return string(p)
	}
	return string(p.Dir()) + "/*" + ext
}

// existedWhenMissing reports whether the new file is known to have existed while p was missing. On a
// shared disk no event reports changes after the look, so the arrival counts only for files that were
// missing before it.
func (f *moveFinder) existedWhenMissing(to, p manifest.Path) bool {
	if !f.shared {
		return true
	}
	if _, agreed := f.anc.Get(to); agreed {
		return true
	}
	w := f.works.get(p)
	return w == nil || !f.deletions.arrivals[to].at.Before(w.missingSince)
}

// hasContent reports whether p still has some content, as far as the loop knows. It has
// not if the file has gone again, if the log has deleted it since, if it waits for a
// directory to become empty, or if it loses to another file.
func (f *moveFinder) hasContent(p manifest.Path, what content) bool {
	w := f.works.get(p)
	return (w == nil || !w.again) && f.hadContentAtLastLook(p, what)
}

// hadContentAtLastLook is like hasContent, but ignores events after the last look.
func (f *moveFinder) hadContentAtLastLook(p manifest.Path, what content) bool {
	a, _ := f.anc.Get(p)
	e := a.Entry
	c := f.committed.Entry(p)
	if contentOf(c) != what && (!c.Absent() || contentOf(e) == what) {
		return false
	}
	if w := f.works.get(p); w != nil {
		if !w.missingSince.IsZero() || w.obs.Result == Gone {
			return false
		}
		if w.obs.Result == Seen {
			e = w.obs.Entry
		}
	} else if n, held := f.notes.get(p); held && n.Entry.Absent() {
		return false
	}
	return contentOf(e) == what
}

// releaseMoves judges held deletions again whose content was found at another path
// since. They are moves whose new files took long to be read. While further files are read,
// it does so once in Config.Burst, because it compares all of them each time.
func (l *Loop) releaseMoves() {
	g := &l.deletions
	if !g.came || l.now.Sub(g.released) < l.cfg.Burst && l.works.stillLooking() {
		return
	}
	g.came, g.released = false, l.now
	var held []manifest.Path
	for p, n := range l.notes.byPath {
		if n.Guard == GuardMassDelete && n.Entry.Absent() && l.rulings[p] == 0 {
			held = append(held, p)
		}
	}
	if len(held) == 0 {
		return
	}
	free := byContent(l.moveFinder().free())
	slices.SortFunc(held, manifest.Compare)
	for _, p := range held {
		if _, moved := free.take(contentOf(l.view.Manifest.Entry(p)), anywhere); moved {
			l.forget(p)
			l.hint(p)
		}
	}
}
