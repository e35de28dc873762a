package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// TempPattern follows the name of a file in the name of its temporary copy.
const TempPattern = ".new-*"

// Owner is the user and the group of a file.
type Owner struct{ UID, GID int }

// Replace writes content to a temporary file and renames it to path. It flushes the file and its
// directory. If owner is nil, the file belongs to the user of this process.
func Replace(path string, content []byte, mode os.FileMode, owner *Owner) error {
	err := Put(path, content, func(f *os.File) (err error) {
		if owner != nil {
			err = f.Chown(owner.UID, owner.GID)
		}
		if mode != 0o600 { // the file was created with that mode, and some shares refuse every chmod
			err = errors.Join(err, f.Chmod(mode))
		}
		return errors.Join(err, f.Sync())
	})
	if err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// Put writes content to a temporary file, calls finish, and renames the file to path. It flushes nothing.
func Put(path string, content []byte, finish func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+TempPattern)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }() // fails once it was renamed
	_, err = f.Write(content)
	if err = errors.Join(err, finish(f), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// Rename renames a file or a directory, and flushes the directory that has the new name.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(to))
}

// SyncDir flushes the names in a directory.
func SyncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(FlushDir(d), d.Close())
}

// Create makes a file and its directory. fill writes and flushes the file under another name, which does not exist yet.
func Create(path string, fill func(temp string) error) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	temp := path + ".new"
	if err := Remove(temp); err != nil {
		return err
	}
	if err := fill(temp); err != nil {
		return err
	}
	return Rename(temp, path)
}

// Rewrite replaces the content of an existing file. Links to the file and its mode stay. Root also
// keeps the owner, because the file's reader may be another user.
func Rewrite(path string, content []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	var owner *Owner
	if st, ok := info.Sys().(*syscall.Stat_t); ok && os.Geteuid() == 0 {
		owner = &Owner{UID: int(st.Uid), GID: int(st.Gid)}
	}
	return Replace(path, content, info.Mode().Perm(), owner)
}
