package vfs

import (
	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// Some SMB and cloud shares refuse chmod, or ignore it. On such a root no method sets a mode, and none fails for that.
// A new file still gets its mode at its creation, if the file system takes that.

// probeModes finds out what a file system does with modes. fd is a new file in dirfd with mode 0600.
func probeModes(dirfd, fd int, c *Capabilities) {
	before, err := fstat(fd)
	if err != nil {
		return
	}
	err = unix.Fchmod(fd, before.Mode&0o777^0o100)
	if err != nil && !refused(err) {
		return
	}
	after, err := fstat(fd)
	if err != nil || after.Mode != before.Mode {
		return
	}
	c.NoChmod = true

	name := hiddenProbeName()
	other, err := openat(dirfd, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL, 0o700)
	if err != nil {
		return
	}
	st, err := fstat(other)
	c.FixedModes = err == nil && st.Mode == before.Mode
	_ = unix.Close(other)
	_ = unix.Unlinkat(dirfd, name, 0)
}

// hiddenProbeName is a probeName that is not replicated.
func hiddenProbeName() string { return manifest.MarkerDir + "-" + probeName() }

// probeSubmountModes lets the whole root count as one without chmod if a submount is one.
func (r *Root) probeSubmountModes() {
	_ = r.eachSubmount(func(sub *Root) error { // a submount that cannot be written takes no modes either
		dirfd, name := sub.root.fd, hiddenProbeName()
		var st unix.Statfs_t
		if r.caps.NoChmod || unix.Fstatfs(dirfd, &st) != nil || st.Type == unix.NFS_SUPER_MAGIC {
			return nil
		}

		if fd, err := openat(dirfd, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL, 0o600); err == nil {
			probeModes(dirfd, fd, &r.caps)
			_ = unix.Close(fd)
			_ = unix.Unlinkat(dirfd, name, 0)
		}
		return nil
	})
}

// chmodat is the function of that name, unless the root takes no modes.
func (r *Root) chmodat(dirfd int, name string, expect Stat, mode uint32) error {
	if r.caps.NoChmod {
		return nil
	}
	return chmodat(dirfd, name, expect, mode)
}

// creationMode returns the mode for a new entry. Without chmod its owner keeps some bits, because they could not be added later.
func (r *Root) creationMode(mode, ownerNeeds uint32) uint32 {
	if r.caps.NoChmod {
		return mode | ownerNeeds
	}
	return mode
}
