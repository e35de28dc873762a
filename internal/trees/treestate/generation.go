package treestate

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/datadir"
)

// Sighting is what an open tree knows about its directory.
type Sighting struct {
	// Marker names the directory that the tree's records describe. It stays the same if the running
	// tree sees a program swap in another directory.
	Marker string
	Moved  time.Time // when the tree has moved last
	Usable bool
	Bare   bool // the path leads to a directory that the tree does not accept
}

// generation numbers the directories that a tree has had.
type generation struct {
	Number  uint64    `json:"generation"`
	Marker  string    `json:"marker"`
	Moved   time.Time `json:"moved,omitzero"`
	Unknown bool      `json:"unknown,omitempty"` // another directory has taken the place of that one
}

// next returns the generation after a sighting. watched is true if this process has seen the directory
// usable. A directory that is bare after that was emptied or swapped by a program, perhaps of a deployment.
func (g generation) next(s Sighting, watched bool) generation {
	if g.Number == 0 {
		g = generation{Number: 1, Marker: s.Marker, Moved: s.Moved}
	}
	unknown := !watched && (s.Bare || g.Unknown)
	if s.Marker == g.Marker && s.Moved.Equal(g.Moved) && unknown == g.Unknown {
		return g
	}
	return generation{Number: g.Number + 1, Marker: s.Marker, Moved: s.Moved, Unknown: unknown}
}

// Generations keeps the generation of a tree's directory. It is safe for concurrent use.
type Generations struct {
	file string

	mu      sync.Mutex
	now     generation
	saved   uint64
	watched bool
}

// Generations reads the stored generation. After damage it continues with a number that no deployment has.
func (f Files) Generations() *Generations {
	g := &Generations{file: f.dir.Path("trees", f.tree+".generation.json")}
	switch err := datadir.ReadJSON(g.file, &g.now); {
	case err == nil:
		g.saved = g.now.Number
	case !errors.Is(err, fs.ErrNotExist):
		g.now = generation{Number: uint64(time.Now().Unix())}
	}
	return g
}

// Observe calls look, and returns the generation. That is valid with an error, too, but not stored yet.
func (g *Generations) Observe(look func() Sighting) (uint64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := look() // under the lock, so that an older sighting cannot follow a newer one
	g.watched = g.watched || s.Usable
	if g.now = g.now.next(s, g.watched); g.now.Number != g.saved {
		if err := datadir.WriteJSON(g.file, g.now); err != nil {
			return g.now.Number, fmt.Errorf("store the generation of the tree's directory: %w", err)
		}
		g.saved = g.now.Number
	}
	return g.now.Number, nil
}
