package release

import "github.com/gatesync/gatesync/manifest"

// unignored leaves the ignored paths out of a series of trees, so that the check sees this node's own
// versions of them. It matches only the paths that have changed. One goroutine at a time uses it.
type unignored struct {
	ignore *manifest.Ignore
	last   *manifest.Manifest
	paths  map[manifest.Path]bool // the ignored ones of last
}

func newUnignored(ignore *manifest.Ignore) unignored {
	return unignored{ignore: ignore, last: manifest.New(), paths: map[manifest.Path]bool{}}
}

func (u *unignored) of(m *manifest.Manifest) *manifest.Manifest {
	manifest.Diff(u.last, m, func(p manifest.Path, _, is manifest.Node) {
		delete(u.paths, p)
		if !is.Entry.Absent() && u.ignore.Match(p, is.Entry.IsDir()) {
			u.paths[p] = true
		}
	})
	u.last = m
	if len(u.paths) == 0 {
		return m
	}
	m = m.Clone()
	for p := range u.paths {
		m.Delete(p)
	}
	return m
}
