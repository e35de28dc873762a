package loop

import "github.com/gatesync/gatesync/manifest"

// Agreed has the entries on which disk and log agree, and the directories that changed since the caller last asked.
type Agreed struct {
	Ancestors *AncestorMap
	At        uint64 // the time of this answer, for the next question
	// Changed has the directories with new, changed or deleted entries since then, and the
	// deleted directories. All: any directory may have changed.
	Changed []manifest.Path
	All     bool
}

// changedDirs tracks the directories that have changed since the last call of Loop.Agreed. A caller
// that keeps a digest of each directory needs to read only these again.
type changedDirs struct {
	now, from uint64 // counts questions; what changed before from is not known
	at        map[manifest.Path]uint64
	changes   uint64 // see Placement.Changes
}

func newChangedDirs() changedDirs {
	return changedDirs{now: 1, from: 1, at: map[manifest.Path]uint64{}}
}

// entry notes that the ancestor of p has changed.
func (c *changedDirs) entry(p manifest.Path, isOrWasDir bool) {
	c.at[p.Dir()] = c.now
	if isOrWasDir {
		c.at[p] = c.now
	}
}

// all notes that every directory may have changed.
func (c *changedDirs) all() {
	c.now++
	c.from, c.at = c.now, map[manifest.Path]uint64{}
}

// Agreed returns what disk and log agree on. since is Agreed.At of an earlier answer, or 0.
// What changed before that is forgotten, so only one reader can ask in this way.
func (l *Loop) Agreed(since uint64) Agreed {
	c := &l.changedDirs
	a := Agreed{Ancestors: l.anc.Clone(), All: since < c.from}
	if !a.All {
		for dir, at := range c.at {
			if at < since {
				delete(c.at, dir)
				continue
			}
			a.Changed = append(a.Changed, dir)
		}
		c.from = since
	}
	c.now++
	a.At = c.now
	return a
}
