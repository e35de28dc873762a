package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// HasStagingBeside reports whether a root on a local file system has a staging directory beside it.
// real is the path of the root without symlinks.
func HasStagingBeside(real string) bool {
	if m, err := MountOf(real); err != nil || !m.Local() {
		return false
	}
	info, err := os.Lstat(stagingBeside(real))
	return err == nil && info.IsDir()
}

// MoveStagingInside moves what is staged beside a root into its .gatesync directory, and removes the
// staging directory beside it. No daemon may have the root open.
func MoveStagingInside(real string) error {
	parent, err := os.OpenRoot(filepath.Dir(real))
	if err != nil {
		return err
	}
	defer parent.Close()
	beside := filepath.Base(stagingBeside(real))
	parts, err := fs.ReadDir(parent.FS(), beside)
	if err != nil {
		return err
	}
	for _, part := range parts {
		from := filepath.Join(beside, part.Name())
		if part.IsDir() && parent.Remove(from) == nil {
			continue
		}
		if err := moveInside(parent, from, real); err != nil {
			return err
		}
	}
	return parent.Remove(beside)
}

// moveInside moves a node's part of a staging directory into the root. It follows no link in the
// root, which may belong to the gateway's user.
func moveInside(parent *os.Root, from, real string) error {
	root, err := openDir(real)
	if err != nil {
		return err
	}
	defer root.close() //nolint:errcheck // a directory has no unwritten data
	if err := makeMarkerDir(root); err != nil {
		return err
	}
	source, err := parent.Open(filepath.Dir(from))
	if err != nil {
		return err
	}
	name := filepath.Base(from)
	err = withSubdir(root.fd, manifest.MarkerDir, ErrNotDir, func(marker int) error {
		if err := unix.Mkdirat(marker, stagingName, 0o700); err != nil && !errors.Is(err, unix.EEXIST) {
			return err
		}
		return withSubdir(marker, stagingName, ErrNotDir, func(parts int) error { return unix.Renameat(int(source.Fd()), name, parts, name) })
	})
	return errors.Join(pathError("move", from, err), source.Close())
}
