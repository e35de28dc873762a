package worktree

import (
	"errors"
	"io/fs"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// On a mount that the daemon shares with the gateway through a group (vfs.Capabilities.GroupWrite), new
// files belong to the daemon. So they get the group's write permission in addition to the replicated
// mode. A bit without a meaning on Linux marks this addition: sticky on a file, and setuid on a directory.
// The mark lets every node of the mount read the replicated mode from the disk alone.
const (
	groupWrite = 0o020
	fileMark   = 0o1000
	dirMark    = 0o4000
)

// addedBits returns the group's write permission and its mark.
func addedBits(kind manifest.Kind) uint32 {
	if kind == manifest.Dir {
		return groupWrite | dirMark
	}
	return groupWrite | fileMark
}

// diskMode returns the mode that an entry gets on disk. An entry that is read-only or closed to the group stays so.
func (t *Tree) diskMode(e manifest.Entry) uint32 {
	if t.groupWrite.Load() && e.Mode&0o260 == 0o240 {
		return e.Mode | addedBits(e.Kind)
	}
	return e.Mode
}

// plainMode returns the mode on disk without what diskMode has added.
func (t *Tree) plainMode(st vfs.Stat) uint32 {
	if added := addedBits(st.Kind); t.groupWrite.Load() && st.Mode&added == added {
		return st.Mode &^ added
	}
	return st.Mode
}

// chmod gives a path the mode of an entry. Setuid, setgid and sticky stay on each node as they are.
// The daemon cannot take the group's write permission from the gateway's own files. Such a file keeps
// it, and the next look replicates that.
func (a *applier) chmod(p manifest.Path, st vfs.Stat, e manifest.Entry) error {
	err := a.t.grant(a.fs, p, st, e, e)
	if errors.Is(err, fs.ErrPermission) && a.t.groupWrite.Load() && st.Mode&0o777 == e.Mode|groupWrite {
		return nil
	}
	return err
}
