package vfs

import (
	"errors"
	"os"
	"path/filepath"
)

// ReplaceFile replaces a file of the daemon's own, outside of any tree. After a crash either
// the old or the new file is there. It flushes the file and its directory.
func ReplaceFile(path string, content []byte, mode os.FileMode) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, filepath.Base(path)+beside)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails once it was renamed
	_, err = f.Write(content)
	if err = errors.Join(err, f.Chmod(mode)); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return SyncDir(dir)
}

// beside is how the temporary name of a new file ends.
const beside = ".new-*"

// SweepReplaced removes the temporary files that a crash of ReplaceFile has left in
// dir. No ReplaceFile may run in dir meanwhile. Files that cannot be removed do no harm.
func SweepReplaced(dir string) {
	left, _ := GlobDir(dir, "*"+beside)
	for _, file := range left {
		_ = os.Remove(file)
	}
}

// SyncDir flushes the names in one of the daemon's own directories.
func SyncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
