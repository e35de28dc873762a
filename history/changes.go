package history

import "github.com/gatesync/gatesync/manifest"

// Changes lists the differences between two manifests, in path order.
func Changes(was, is *manifest.Manifest) (changes []manifest.Committed) {
	manifest.Diff(was, is, func(p manifest.Path, old, new manifest.Node) {
		if !old.Entry.Same(new.Entry) || !old.Entry.HasAccountsOf(new.Entry) || !old.Entry.HasMaskOf(new.Entry) {
			changes = append(changes, manifest.Committed{Path: p, Old: old, New: new.Entry})
		}
	})
	return changes
}
