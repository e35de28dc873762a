package realpath

import (
	"errors"
	"io/fs"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// At calls fn with the open directory that contains a result of Of, and with its name there.
// It follows no link, so it fails if a link has replaced a directory on the way.
func At(resolved string, fn func(dir int, name string) error) error {
	above := filepath.Dir(resolved)
	if above == resolved {
		return fn(unix.AT_FDCWD, resolved)
	}
	return At(above, func(at int, name string) error {
		dir, err := unix.Openat(at, name, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		if err != nil {
			return &fs.PathError{Op: "open", Path: above, Err: err}
		}
		defer unix.Close(dir) //nolint:errcheck // nothing is written through it
		return fn(dir, filepath.Base(resolved))
	})
}

// MkdirAll is os.MkdirAll for a result of Of. It follows no link.
func MkdirAll(resolved string, mode fs.FileMode) error {
	mkdir := func(dir int, name string) error { return unix.Mkdirat(dir, name, uint32(mode)) }
	err := At(resolved, mkdir)
	if errors.Is(err, fs.ErrNotExist) {
		if err = MkdirAll(filepath.Dir(resolved), mode); err != nil {
			return err
		}
		err = At(resolved, mkdir)
	}
	if err == nil || errors.Is(err, fs.ErrExist) {
		return nil
	}
	return &fs.PathError{Op: "mkdir", Path: resolved, Err: err}
}

// Is reports whether a result of Of leads to a file without any link.
func Is(resolved string, file fs.FileInfo) bool {
	var found unix.Stat_t
	err := At(resolved, func(dir int, name string) error { return unix.Fstatat(dir, name, &found, unix.AT_SYMLINK_NOFOLLOW) })
	st, ok := file.Sys().(*syscall.Stat_t)
	return err == nil && ok && st.Dev == found.Dev && st.Ino == found.Ino
}
