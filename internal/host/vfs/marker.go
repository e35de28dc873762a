package vfs

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

const (
	markerName = "marker.json"
	maxMarker  = 64 << 10
)

// inMarkerDir calls fn with the .gatesync directory of the root.
func (r *Root) inMarkerDir(op, file string, fn func(dirfd int) error) error {
	return pathError(op, manifest.MarkerDir+"/"+file, r.root.do(func(root int) error {
		return withSubdir(root, manifest.MarkerDir, errNoParent, fn)
	}))
}

// ReadMarker implements Marker.
func (r *Root) ReadMarker() (content []byte, err error) {
	return r.readInside(markerName, maxMarker)
}

// readInside reads a file in the .gatesync directory.
func (r *Root) readInside(file string, limit int64) (content []byte, err error) {
	err = r.inMarkerDir("read", file, func(dirfd int) error {
		f, err := r.openFile(dirfd, file)
		if err != nil {
			return err
		}
		defer f.Close()
		content, err = io.ReadAll(io.LimitReader(f, limit))
		return err
	})
	return content, err
}

// WriteMarker implements Marker.
func (r *Root) WriteMarker(content []byte) error {
	if err := r.writeInside(markerName, content, true); err != nil {
		return err
	}
	return r.SyncDir("") // the directory may be new
}

// MarkerIdentity implements Marker.
func (r *Root) MarkerIdentity() (DirIdentity, error) {
	if err := makeMarkerDir(r.root); err != nil {
		return DirIdentity{}, err
	}
	var id RootIdentity
	err := r.inMarkerDir("stat", "", func(dirfd int) (err error) { id, err = identityOf(dirfd); return err })
	return id.DirIdentity, err
}

// makeMarkerDir makes the .gatesync directory if there is none. It gives the directory the owner
// and the mode of the root, as far as this process may. So a user who can copy or empty the root
// can do the same with .gatesync.
func makeMarkerDir(root dir) error {
	if _, err := root.mkdir(manifest.MarkerDir, 0o700); err != nil {
		return err
	}
	inner, err := root.child(manifest.MarkerDir, manifest.MarkerDir)
	if err != nil {
		return err
	}
	defer inner.close() //nolint:errcheck // a directory has no unwritten data
	want, err := root.stat()
	if err != nil {
		return err
	}
	is, err := inner.stat()
	if err != nil {
		return err
	}
	// Errors are ignored, because some file systems keep no owners or modes.
	if (is.UID != want.UID || is.GID != want.GID) && unix.Fchown(inner.fd, int(want.UID), int(want.GID)) != nil {
		_ = unix.Fchown(inner.fd, -1, int(want.GID))
	}
	if mode := want.Mode | 0o700 | is.Mode&0o070; mode != is.Mode { // an operator may have let a group of daemons in
		_ = unix.Fchmod(inner.fd, mode)
	}
	return nil
}

// writeInside replaces a file in the .gatesync directory. It makes the directory if needed.
func (r *Root) writeInside(file string, content []byte, flush bool) error {
	if err := makeMarkerDir(r.root); err != nil {
		return err
	}
	return r.inMarkerDir("write", file, func(dirfd int) error {
		tmp := file + "." + probeName() // several nodes can share the tree
		fd, err := openat(dirfd, tmp, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW, 0o644)
		if err != nil {
			return err
		}
		_ = unix.Fchmod(fd, 0o644) // regardless of the umask
		f := os.NewFile(uintptr(fd), tmp)
		_, err = f.Write(content)
		if flush {
			err = errors.Join(err, f.Sync())
		}
		if err = errors.Join(err, f.Close()); err == nil {
			err = unix.Renameat(dirfd, tmp, dirfd, file)
		}
		if err != nil {
			_ = unix.Unlinkat(dirfd, tmp, 0)
			return err
		}
		if !flush {
			return nil
		}
		return fsync(dirfd)
	})
}
