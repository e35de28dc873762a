package vfs

import (
	"errors"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// chmodat sets the mode of a file or directory. It does so through a descriptor whose inode it
// has checked, so a rename in between cannot divert it. The descriptor is O_PATH, because the
// daemon can own a file that it may not read.
func chmodat(dirfd int, name string, expect Stat, mode uint32) error {
	return withFile(dirfd, name, unix.O_PATH, func(fd int, st Stat) error {
		switch {
		case !st.SameFile(expect) || st.Kind != manifest.File && st.Kind != manifest.Dir:
			return ErrChanged
		case st.Mode == mode&0o7777:
			return nil
		}
		err := unix.Fchmodat(fd, "", mode&0o7777, unix.AT_EMPTY_PATH)
		if unsupported(err) || errors.Is(err, unix.EPERM) {
			// fchmodat2 came with Linux 6.6, and some sandboxes forbid it.
			return unix.Chmod(procPath(fd), mode&0o7777)
		}
		return err
	})
}
