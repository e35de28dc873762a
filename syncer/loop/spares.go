package loop

import (
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/tempname"
)

// Some tools upload a file under another name, move the old one away, and move the new one into its place seconds later.
// A deletion in between would take the file from the other gateways until they have fetched the new content.
// So a missing file is not deleted at once while a spare lies beside it.

const (
	// maxSwapWaits times Config.Settle is how long a spare delays a deletion at most.
	maxSwapWaits = 10
	// spareAge is for how long a new file counts as a spare.
	spareAge = 10 * time.Minute
	// maxSpares bounds the work for each look.
	maxSpares = 64
)

// spare is a new file whose name shows that it may take the place of another one.
type spare struct {
	path   manifest.Path
	of     manifest.Path   // "" stands for any file of its directory
	digest manifest.Digest // zero while it cannot be read
	seen   time.Time
}

// noteSpare records a look. isNew is set if the ancestor lacks the path.
func (l *Loop) noteSpare(p manifest.Path, obs Observation, isNew bool) {
	isFile := obs.Result == Busy || obs.Result == Seen && obs.Entry.Kind == manifest.File
	if isFile && !isNew {
		return
	}

	l.spares = slices.DeleteFunc(l.spares, func(s spare) bool { return s.path == p })
	if !isFile {
		return
	}
	if of := l.namesakeOf(p); of != "" || tempname.Is(p.Base()) {
		found := spare{path: p, of: of, digest: obs.Entry.Digest, seen: l.now}
		l.spares = append(l.spares[max(0, len(l.spares)+1-maxSpares):], found)
	}
}

// namesakeOf returns the file whose name a new one extends, as shop.war.new and .shop.war.x7Gq2a extend shop.war. It may be "".
func (l *Loop) namesakeOf(p manifest.Path) manifest.Path {
	for name := strings.TrimPrefix(p.Base(), "."); name != ""; name = name[:max(0, strings.LastIndexAny(name, "._-"))] {
		other := p.Dir().Join(name)
		if was, _ := l.anc.Get(other); other != p && was.Entry.IsLeaf() {
			return other
		}
	}
	return ""
}

// awaitsSpare reports whether a missing file may be about to be replaced. A file with its own content is only its backup.
func (l *Loop) awaitsSpare(w *work) bool {
	was, _ := l.anc.Get(w.path)
	if !was.Entry.IsLeaf() || tempname.Is(w.path) || l.now.Sub(w.missingSince) >= maxSwapWaits*l.cfg.Settle {
		return false
	}

	return slices.ContainsFunc(l.spares, func(s spare) bool {
		fits := s.of == w.path || s.of == "" && s.path.Dir() == w.path.Dir()
		return fits && s.digest != was.Entry.Digest && l.now.Sub(s.seen) < spareAge
	})
}
