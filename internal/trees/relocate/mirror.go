package relocate

import (
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// listing is what one pass has found in the directory from which it brings local files.
type listing struct {
	local      []manifest.Path // the entries that are not replicated
	hasFiles   bool            // one of them is no directory
	incomplete bool            // a replicated entry of the destination is missing
	stale      []manifest.Path // the local entries of the destination that are missing
}

// opening identifies a time in which the tree has had its directory without an interruption.
type opening struct {
	tree    *worktree.Tree
	finding uint64
}

// mirror tells the local files that a program has deleted from those that a mount has lost.
type mirror struct {
	opening opening
	missed  map[manifest.Path]bool // has the entries that were seen in that opening; true if the last pass missed one
}

// next returns the state after a pass, and the entries that the copy may drop. Such an entry was seen in
// this opening, and then two passes have missed it in a directory that was otherwise intact.
func (m mirror) next(now opening, found listing) (_ mirror, deleted []manifest.Path) {
	after := mirror{opening: now, missed: map[manifest.Path]bool{}}
	for _, p := range found.local {
		after.missed[p] = false
	}
	if now != m.opening || found.incomplete || !found.hasFiles {
		return after, nil
	}
	for _, p := range found.stale {
		if again, seen := m.missed[p]; again {
			deleted = append(deleted, p)
		} else if seen {
			after.missed[p] = true
		}
	}
	return after, deleted
}
