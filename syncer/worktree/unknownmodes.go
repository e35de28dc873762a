package worktree

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// On a root without chmod (vfs.Capabilities.NoChmod) the modes on disk say nothing about the replicated ones.
// An entry keeps the mode of its ancestor or of the committed entry, so no mode is ever an edit.

// NoChmodNotice tells people about such a root.
const NoChmodNotice = "this file system does not allow chmod, so modes are neither set there nor replicated from there"

// unknownModes is what a Tree knows about such a root. Safe for concurrent use.
type unknownModes struct {
	noChmod, fixed atomic.Bool
	told           sync.Once
	toldOfExposed  sync.Once

	mu      sync.Mutex
	exposed map[manifest.Path]bool // at most maxAccessTroubles; each scan fills it again
	// byVersion has the modes of the entries that were seen lately, so that a renamed one keeps its mode.
	byVersion map[diskVersion]uint32
}

// diskVersion is what a rename leaves as it is.
type diskVersion struct {
	ino         uint64
	size, mtime int64
}

func diskVersionOf(st vfs.Stat) diskVersion { return diskVersion{st.Ino, st.Size, st.MTime} }

// maxKnownVersions bounds byVersion. Each scan fills it again.
const maxKnownVersions = 100_000

// noteModes takes over what the opening of a root has found out.
func (t *Tree) noteModes(root vfs.FS) {
	caps := root.Capabilities()
	t.accounts.modes.noChmod.Store(caps.NoChmod)
	t.accounts.modes.fixed.Store(caps.FixedModes)
	if caps.NoChmod {
		t.accounts.modes.told.Do(func() { t.logger.Warn(NoChmodNotice, "path", root.Path()) })
	}
}

func (t *Tree) hasUnknownModes() bool { return t.accounts.modes.noChmod.Load() }

// assumedMode is modeOf on such a root.
func (t *Tree) assumedMode(st vfs.Stat, was manifest.Entry) uint32 {
	if st.Kind == was.Kind {
		return was.Mode
	}

	m := &t.accounts.modes
	m.mu.Lock()
	defer m.mu.Unlock()
	if mode, isRenamed := m.byVersion[diskVersionOf(st)]; isRenamed {
		return mode
	}
	return t.modeOfNew(st)
}

// modeOfNew returns the mode of an entry's creation, or the usual one if all modes look the same.
func (t *Tree) modeOfNew(st vfs.Stat) uint32 {
	switch {
	case !t.accounts.modes.fixed.Load():
		return st.Mode & 0o777 & t.cfg.ModeMask
	case st.Kind == manifest.Dir:
		return t.fitMode(0, defaultDirMode)
	}
	return t.fitMode(0, defaultFileMode)
}

// noteAssumedMode remembers the mode that a path has in the cluster. st is zero if nothing is there.
func (t *Tree) noteAssumedMode(p manifest.Path, st vfs.Stat, e manifest.Entry) {
	if !t.hasUnknownModes() {
		return
	}
	m := &t.accounts.modes
	m.mu.Lock()
	defer m.mu.Unlock()

	delete(m.exposed, p)
	if st.Kind != e.Kind || e.Kind != manifest.File && e.Kind != manifest.Dir {
		return
	}
	t.noteExposure(p, st, e)

	if e.Mode == t.modeOfNew(st) {
		delete(m.byVersion, diskVersionOf(st))
		return
	}
	if m.byVersion == nil || len(m.byVersion) >= maxKnownVersions {
		m.byVersion = map[diskVersion]uint32{}
	}
	m.byVersion[diskVersionOf(st)] = e.Mode
}

// withCommittedMode gives a found entry the committed mode, if it has the committed content or no ancestor.
func (t *Tree) withCommittedMode(e manifest.Entry, at loop.LookAt) manifest.Entry {
	if !t.hasUnknownModes() || e.Kind != at.Committed.Kind {
		return e
	}
	if e.Kind != at.Was.Entry.Kind || e.SameContent(at.Committed) {
		e.Mode = at.Committed.Mode
	}
	return e
}

// noteExposure remembers whether users can read a path whose mode does not allow them to. mu is held.
func (t *Tree) noteExposure(p manifest.Path, st vfs.Stat, e manifest.Entry) {
	const groupOrOthersRead = 0o044
	isExposed := st.Mode&groupOrOthersRead&^e.Mode != 0

	m := &t.accounts.modes
	if !isExposed || len(m.exposed) >= maxAccessTroubles {
		return
	}
	if m.exposed == nil {
		m.exposed = map[manifest.Path]bool{}
	}
	m.exposed[p] = true
	m.toldOfExposed.Do(func() { t.logger.Warn(exposureWarning([]manifest.Path{p})) })
}

// ExposureWarning names the private paths that a root without chmod shows to other users. It is "" if there are none.
func (t *Tree) ExposureWarning() string {
	m := &t.accounts.modes
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.exposed) == 0 {
		return ""
	}
	return exposureWarning(slices.Sorted(maps.Keys(m.exposed)))
}

func exposureWarning(paths []manifest.Path) string {
	var names []string
	for _, p := range paths {
		names = append(names, text.Path(string(p)))
	}
	return fmt.Sprintf("other users can read private files, because this file system does not allow chmod: %s; "+
		"mount it with narrower modes (file_mode, dir_mode), or close a directory above it", text.Some(names, 3))
}

// HasUnknownModes reports whether the root does not allow chmod.
func (t *Target) HasUnknownModes() bool { return t.tree.hasUnknownModes() }

// AssumeUnknownModes tells a preview that the root does not allow chmod, because a preview cannot try it.
func (t *Target) AssumeUnknownModes() { t.tree.accounts.modes.noChmod.Store(true) }

// ExposureWarning is that of the Tree, for the paths that this push has read or changed.
func (t *Target) ExposureWarning() string { return t.tree.ExposureWarning() }
