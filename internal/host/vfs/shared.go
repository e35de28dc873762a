package vfs

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// Refresh implements Shared. When a directory is opened for reading, NFS asks the server
// (close-to-open) and drops the cached names if the directory has changed.
// It misses a second change within one tick of the server's clock, so Refresh drops the cached list in any case.
func (r *Root) Refresh(p manifest.Path) error {
	return r.at("refresh", p, func(fd int) error {
		_ = unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED) // this is advice, which a file system can ignore
		return nil
	})
}

// OpenFresh implements Shared. It drops the cached content of the file, because NFS cannot
// distinguish two changes within one tick of the server's clock.
func (r *Root) OpenFresh(p manifest.Path) (File, error) {
	f, err := r.Open(p)
	if err != nil {
		return nil, err
	}
	// This is advice. A file system can ignore it.
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	return f, nil
}

// ReadNote implements Shared.
func (r *Root) ReadNote(name string) ([]byte, error) {
	if err := stagedName(name); err != nil {
		return nil, pathError("read", name, err)
	}
	if r.caps.Submounts != "" {
		return r.readSubmountNote(name)
	}
	if !r.notesInAttributes() {
		return r.readInside(name, maxMarker)
	}
	var content []byte
	err := r.root.do(func(fd int) (err error) { content, err = getAttribute(fd, noteAttribute+name); return err })
	return content, pathError("read", name, err)
}

// WriteNote implements Shared.
func (r *Root) WriteNote(name string, content []byte) error {
	if err := stagedName(name); err != nil {
		return pathError("write", name, err)
	}
	if r.caps.Submounts != "" {
		return r.eachSubmount(func(sub *Root) error { return sub.WriteNote(name, content) })
	}
	if !r.notesInAttributes() {
		return r.writeInside(name, content, false)
	}
	return pathError("write", name, r.root.do(func(fd int) error { return unix.Fsetxattr(fd, noteAttribute+name, content, 0) }))
}

// ListNotes implements Shared.
func (r *Root) ListNotes(prefix string) (list []string, err error) {
	if r.caps.Submounts != "" {
		return r.listSubmountNotes(prefix)
	}
	if r.notesInAttributes() {
		err = pathError("list", prefix, r.root.do(func(fd int) (err error) { list, err = noteAttributes(fd); return err }))
	} else {
		err = r.inMarkerDir("list", prefix, func(dirfd int) (err error) { list, err = names(dirfd); return err })
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	// A note that is being written has a temporary name with a dot.
	return slices.DeleteFunc(list, func(name string) bool { return !strings.HasPrefix(name, prefix) || strings.Contains(name, ".") }), err
}

// Nudge implements Shared. Opening for writing and closing is an event for programs that wait
// for a close. Setting the same mode again is an event for programs that wait for attributes.
// Neither changes mtime or content.
func (r *Root) Nudge(p manifest.Path) error {
	return r.in("nudge", p, func(dirfd int, name string) error {
		st, err := lstatat(dirfd, name)
		if err != nil {
			return err
		}
		if st.Kind != manifest.File {
			return ErrNotRegular
		}
		r.paused()
		// The mode is that of the opened file: another one may have taken its place.
		return withFile(dirfd, name, unix.O_WRONLY|unix.O_NONBLOCK, func(fd int, st Stat) error {
			if st.Kind != manifest.File {
				return ErrNotRegular
			}
			if r.caps.NoChmod {
				return nil // closing the file is an event, too
			}
			return unix.Fchmod(fd, st.Mode)
		})
	})
}

// RemoveNote implements Shared.
func (r *Root) RemoveNote(name string) error {
	if err := stagedName(name); err != nil {
		return pathError("remove", name, err)
	}
	if r.caps.Submounts != "" {
		return r.eachSubmount(func(sub *Root) error { return sub.RemoveNote(name) })
	}
	var err error
	if r.notesInAttributes() {
		err = pathError("remove", name, r.root.do(func(fd int) error { return unix.Fremovexattr(fd, noteAttribute+name) }))
	} else {
		err = r.inMarkerDir("remove", name, func(dirfd int) error { return unix.Unlinkat(dirfd, name, 0) })
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENODATA) {
		return nil
	}
	return err
}

// FreshStat is Lstat without the attribute cache of a mount.
func FreshStat(root FS, p manifest.Path) (Stat, error) {
	if err := root.Refresh(p.Dir()); err != nil {
		return Stat{}, err
	}
	st, err := root.Lstat(p)
	if err != nil || st.Kind != manifest.File {
		return st, err
	}
	file, err := root.OpenFresh(p)
	if err != nil {
		return st, err
	}
	defer file.Close()
	return file.Stat()
}
