package manifest

import "slices"

// maxTrail bounds the memory of a trail. After so many writes, Diff walks the manifests once.
const maxTrail = 1024

// trail lists the paths that were written to a manifest, newest first. Clones share its older part. It is immutable.
type trail struct {
	older  *trail
	path   Path
	length int
}

// with returns the trail after a write, or nil if there is none or it is too long.
func (t *trail) with(p Path) *trail {
	if t == nil || t.length == maxTrail {
		return nil
	}
	return &trail{older: t, path: p, length: t.length + 1}
}

func (m *Manifest) lockedTrail() *trail {
	m.cloning.Lock()
	defer m.cloning.Unlock()
	return m.trail
}

// writtenSinceClone returns in order the paths at which two manifests may differ, and reports whether their trails meet.
func writtenSinceClone(a, b *Manifest) (paths []Path, related bool) {
	x, y := a.lockedTrail(), b.lockedTrail()
	for x != nil && y != nil {
		if x == y {
			slices.SortFunc(paths, Compare)
			return slices.Compact(paths), true
		}
		if x.length < y.length {
			x, y = y, x
		}
		paths, x = append(paths, x.path), x.older
	}
	return nil, false
}
