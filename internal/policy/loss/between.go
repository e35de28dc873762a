package loss

import (
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// Between returns the change that turns one tree into another at once.
func Between(before, after *manifest.Manifest) Change {
	var c Change
	var present []File
	before.All(func(p manifest.Path, n manifest.Node) bool {
		if n.Entry.IsLeaf() && !after.Entry(p).IsLeaf() {
			c.Missing = append(c.Missing, Missing{File: File{Path: p, Content: ContentOf(n.Entry)}, Displaced: after.Entry(p).IsDir()})
		}
		return true
	})
	after.All(func(p manifest.Path, n manifest.Node) bool {
		switch f := (File{Path: p, Content: ContentOf(n.Entry)}); {
		case !n.Entry.IsLeaf():
		case before.Entry(p).IsLeaf():
			present = append(present, f)
		default:
			c.New = append(c.New, New{File: f})
		}
		return true
	})
	c.Kept, c.Present = len(present), slices.Values(present)
	return c
}
