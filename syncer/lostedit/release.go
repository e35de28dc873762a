package lostedit

import "github.com/gatesync/gatesync/manifest"

// Release has the entries that a command such as `publish` has committed.
type Release map[manifest.Path]manifest.Entry

// ReleaseIn returns the release of a commit. It is empty unless a command has made that commit.
func ReleaseIn(c manifest.Commit) Release {
	if c.Origin.Kind != manifest.FromAPI {
		return nil
	}

	release := make(Release, len(c.Changes))
	for _, change := range c.Changes {
		release[change.Path] = change.New
	}
	return release
}

// Has reports whether a lost edit is a part of the release.
func (r Release) Has(e Edit) bool {
	entry, hasPath := r[e.Path]
	return hasPath && entry.Same(e.Entry)
}
