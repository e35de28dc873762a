package vfs

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// ErrLocked reports that another process works in the tree.
var ErrLocked = errors.New("another process works in this directory at this moment")

// Lock locks the tree against other processes on this machine that also call Lock. They get
// ErrLocked until this Root is closed. The kernel releases the lock when the process ends.
// The lock is on the root itself if that has a label, and on a file in .gatesync otherwise.
func (r *Root) Lock() error {
	if _, err := r.ReadLabel(); err == nil {
		return r.root.do(flock)
	}
	if err := makeMarkerDir(r.root); err != nil {
		return err
	}
	return r.inMarkerDir("lock", "lock", func(dirfd int) error {
		fd, err := openat(dirfd, "lock", unix.O_RDWR|unix.O_CREAT|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0o644)
		if errors.Is(err, unix.EACCES) { // of another user; only NFS needs the write permission for a lock
			if other, e := openat(dirfd, "lock", unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0); e == nil {
				fd, err = other, nil
			}
		}
		if err != nil {
			return err
		}
		f := os.NewFile(uintptr(fd), "lock")
		if st, err := fstat(fd); err != nil || st.Kind != manifest.File {
			return errors.Join(ErrNotRegular, err, f.Close())
		}
		if dir, err := fstat(dirfd); err == nil { // other users copy the tree with this file, or push to it
			_ = unix.Fchown(fd, -1, int(dir.GID))
			_ = unix.Fchmod(fd, 0o644|dir.Mode&0o022)
		}
		if err := flock(fd); err != nil {
			_ = f.Close()
			return err
		}
		r.lock = f
		return nil
	})
}

func flock(fd int) error {
	switch err := RetryEINTR(func() error { return unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB) }); {
	case errors.Is(err, unix.EWOULDBLOCK):
		return ErrLocked
	case err != nil:
		return fmt.Errorf("lock the tree: %w", err)
	}
	return nil
}
