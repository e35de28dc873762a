package deletions

import (
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// Between returns the change that turns one tree into another at once.
func Between(before, after *manifest.Manifest) Change {
	var c Change
	var present []File
	for p, n := range before.All {
		if n.Entry.IsLeaf() && !after.Entry(p).IsLeaf() {
			c.Missing = append(c.Missing, Missing{File: File{Path: p, Content: ContentOf(n.Entry)}, Displaced: after.Entry(p).IsDir()})
		}
	}
	for p, n := range after.All {
		switch f := (File{Path: p, Content: ContentOf(n.Entry)}); {
		case !n.Entry.IsLeaf():
		case before.Entry(p).IsLeaf():
			present = append(present, f)
		default:
			c.New = append(c.New, New{File: f})
		}
	}
	c.Kept, c.Present = len(present), slices.Values(present)
	return c
}
