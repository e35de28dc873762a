package deploy

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// The lock file tells the daemon whether the programs of a deployment still run. The command line
// locks it, and its command inherits the lock. The kernel releases the lock when the last of them
// ends, and a restart of the daemon does not affect it. The daemon removes the file to tell the
// command line that the deployment is aborted.

// Lock opens and locks the lock file of a deployment. Closing all copies of the file releases the lock.
func Lock(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_SH); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), f.Close())
	}
	return f, nil
}

// Revoked reports whether the daemon has removed a lock file.
func Revoked(lock *os.File) bool {
	var st unix.Stat_t
	return errors.Is(unix.Fstat(int(lock.Fd()), &st), unix.ESTALE) || st.Mode != 0 && st.Nlink == 0
}

// locked reports whether a process holds a lock on the open file.
func locked(f *os.File) bool {
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return true
	}
	_ = unix.Flock(int(f.Fd()), unix.LOCK_UN) // closing the file unlocks it, too
	return false
}

// InUse reports whether a process holds the lock file at path. It reports true if that is unknown.
func InUse(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	return locked(f)
}

// deviceOf returns the file system that has a directory, or that would have it if it were created.
func deviceOf(dir string) (uint64, error) {
	var st unix.Stat_t
	err := unix.Stat(dir, &st)
	if _, linkErr := os.Lstat(dir); errors.Is(linkErr, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return deviceOf(filepath.Dir(dir))
	}
	return st.Dev, err
}
