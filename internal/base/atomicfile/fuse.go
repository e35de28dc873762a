package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// flushJournal makes the names in a directory on FUSE durable, where the daemon may ignore the flush of a directory.
// It sets the mode of a file there anew and flushes that, because a journal below the daemon keeps the order of changes.
func flushJournal(dir *os.File) error {
	var system unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &system); err != nil || system.Type != unix.FUSE_SUPER_MAGIC {
		return err
	}

	entries, err := dir.ReadDir(-1)
	for _, e := range entries {
		if !e.Type().IsRegular() {
			continue
		}
		err := flushMode(filepath.Join(dir.Name(), e.Name()))
		isUnusable := errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported)
		if !isUnusable {
			return err
		}
	}
	return err
}

func flushMode(path string) error {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		err = errors.Join(f.Chmod(info.Mode()), f.Sync())
	}
	return errors.Join(err, f.Close())
}
