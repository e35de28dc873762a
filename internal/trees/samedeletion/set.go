package samedeletion

import (
	"encoding/binary"
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// Key identifies the deletion of one version of a path.
type Key = uint64

// KeyOf returns the key of a path that this revision has last changed.
func KeyOf(p manifest.Path, base manifest.Revision) Key {
	d := manifest.DigestOf(append(binary.BigEndian.AppendUint64(nil, uint64(base)), p...))
	return binary.BigEndian.Uint64(d[:])
}

// Set holds the deletions of one node in one tree. It is immutable.
type Set struct {
	keys   []Key // ascending
	digest string
}

// NewSet returns the set of these keys.
func NewSet(keys []Key) *Set {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	b := make([]byte, 0, 8*len(keys))
	for _, k := range keys {
		b = binary.BigEndian.AppendUint64(b, k)
	}
	d := manifest.DigestOf(b)
	return &Set{keys: keys, digest: string(d[:16])}
}

// Copy is one directory that holds a tree: the disk of a node, or a mount of several nodes.
type Copy struct {
	Name string // for people
	Sets []*Set // the deletions that its nodes announce; none if they are down
}

// isMost reports whether so many copies are most of all copies. One copy never is.
func isMost(n, all int) bool { return n >= 2 && 2*n > all }

// Agreed returns the positions of the keys that most copies have deleted, and the names of the
// copies that have deleted any of them. copies must include those of nodes that are down.
func Agreed(keys []Key, copies []Copy) (agreed []int, names []string) {
	// Most copies usually share one set, which is then searched once for each key.
	holders := map[*Set][]int{}
	for i, c := range copies {
		for _, s := range c.Sets {
			holders[s] = append(holders[s], i)
		}
	}
	counted := make([]int, len(copies)) // the position of the last key that the copy has deleted, plus one
	named := make([]bool, len(copies))
	var deleters []int
	for at, k := range keys {
		deleters = deleters[:0]
		for s, having := range holders {
			if _, found := slices.BinarySearch(s.keys, k); !found {
				continue
			}
			for _, i := range having {
				if counted[i] != at+1 {
					counted[i], deleters = at+1, append(deleters, i)
				}
			}
		}
		if isMost(len(deleters), len(copies)) {
			agreed = append(agreed, at)
			for _, i := range deleters {
				named[i] = true
			}
		}
	}
	for i, c := range copies {
		if named[i] {
			names = append(names, c.Name)
		}
	}
	slices.Sort(names)
	return agreed, names
}
