package worktree

import (
	"errors"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/oldfiles"
)

// This file recognizes a release that an operator has kept and put back. Its files have old times, like those of a backup.

// fileClockLag is how far the times of files may be behind the clock, because the kernel takes them from its last tick.
const fileClockLag = 20 * time.Millisecond

// resolvedPath returns where the links on the root's path lead, or "" if that is a file server.
func (k *rootKeeper) resolvedPath() string {
	resolved, isRemote := mounttable.Resolve(k.install.Path)
	if isRemote {
		return ""
	}
	return resolved
}

// isLinkSwitched reports whether the root's path leads to another local place than the records have.
func (k *rootKeeper) isLinkSwitched() bool {
	saved := k.savedPlace()
	if !saved.Local || saved.Path != k.install.Path || saved.Resolved == "" {
		return false
	}
	resolved := k.resolvedPath()
	return resolved != "" && resolved != saved.Resolved
}

// keptError is ErrNoMarker for a kept directory. The usual remedy alone would overwrite a release.
type keptError struct{}

func (keptError) Error() string { return oldfiles.ErrDoubtfulDirectory.Error() }

func (keptError) Unwrap() error { return ErrNoMarker }

// IsKept reports whether a directory has taken the root's place by the switch of a link, or existed already
// when the root was last in use. A backup that was unpacked since then does neither.
func (k *rootKeeper) IsKept(dir vfs.FS) bool {
	saved := k.savedPlace()
	here, err := dir.Identity()
	if err != nil || !saved.Local || !saved.Other(here) {
		return false
	}
	if k.isLinkSwitched() {
		return true
	}

	samePath := saved.Path == "" || saved.Path == k.install.Path // older versions have recorded none
	if !samePath || saved.FileSystem != here.FileSystem {
		return false
	}
	return k.existedAtLastUse(dir, here)
}

// existedAtLastUse reports whether a directory with files is older than the last use of the root.
// An empty one may be the mount point of a disk that is missing.
func (k *rootKeeper) existedAtLastUse(dir vfs.FS, here vfs.RootIdentity) bool {
	entries, err := dir.ReadKinds("")
	if err != nil || len(entries) == 0 {
		return false
	}

	// A run that was killed has not saved its end, so the recorded root and its files count, too.
	saved := k.savedPlace()
	lastChange := max(saved.Born, k.lastChange())
	isOld := func(at int64) bool { return at != 0 && (at <= lastChange || k.host.ChangeTime(at) < saved.UsedUntil) }
	if here.Born != 0 {
		return isOld(here.Born)
	}

	// The move of a directory leaves the change times of its entries, and no program can set those.
	return slices.ContainsFunc(entries, func(e vfs.Entry) bool {
		st, err := dir.Lstat(manifest.Path(e.Name))
		return err == nil && isOld(st.CTime)
	})
}

// holdsKept reports whether a run without a daemon finds a kept directory, whose marker must not count.
// inspected is the error of inspect for that marker.
func (k *rootKeeper) holdsKept(root *OpenedRoot, m storedMarker, inspected error) bool {
	ofThisTree := inspected == nil || errors.Is(inspected, errEarlierIncarnation) || errors.Is(inspected, errOlder)
	if !k.isOneRun() || !ofThisTree {
		return false
	}

	// Some file systems number their inodes anew at each mount, but none that has labels.
	onlyRenumbered := m.label == nil && !k.savedPlace().DiffersFrom(root.identity.DirIdentity) && !k.isLinkSwitched()
	return !onlyRenumbered && k.IsKept(root.FS)
}

// isKeptAtPath is IsKept for the directory that a run without a daemon would open.
func (k *rootKeeper) isKeptAtPath() bool {
	if !k.isOneRun() {
		return false
	}
	dir, err := vfs.OpenRoot(k.install.Path, vfs.Options{ReadOnly: true})
	if err != nil {
		return false
	}
	defer func() { _ = dir.Close() }() // it was only read
	return k.IsKept(dir)
}

// isOneRun reports whether the node ends with the command that has started it.
func (k *rootKeeper) isOneRun() bool { return k.mayBeRelease != nil }

// noteLastUse saves until when a local root was in use.
func (k *rootKeeper) noteLastUse() {
	place := k.savedPlace()
	if lost, _ := k.State(); lost != "" || !place.Local {
		return
	}

	place.UsedUntil = k.install.now().Add(-fileClockLag).UnixNano()
	if err := k.savePlace(place); err != nil {
		k.logger.Warn("cannot store until when the tree's directory was in use", "err", err)
	}
}

// lastChange returns the newest change time of the recorded files, or 0.
func (r *records) lastChange() (at int64) {
	_ = r.each(bucketAncestor, func(_, encoded []byte) error { // the files that can be read give a lower bound
		a, err := decodeAncestor(encoded)
		at = max(at, a.Stamp.CTime)
		return err
	})
	return at
}
