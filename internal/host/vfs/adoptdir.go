package vfs

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// DirAdopter moves directories into a tree that were filled in a private directory outside of it.
type DirAdopter interface {
	// CanAdoptDir returns nil if a directory that is made in from can be renamed into the directory p, and
	// has everything that it would have inherited there. fs.ErrNotExist if p is missing.
	CanAdoptDir(from string, p manifest.Path) error
	// AdoptDir checks the same again, and renames dir to p. fs.ErrExist if there is anything at p. It does not flush.
	AdoptDir(dir string, p manifest.Path) error
}

// CanAdoptDir implements DirAdopter.
func (r *Root) CanAdoptDir(from string, p manifest.Path) error {
	return r.betweenAlike(from, p, func(fromDir, toDir int) error {
		// The kernel compares the mounts before it looks for the name.
		missing := probeName()
		if err := unix.Renameat(fromDir, missing, toDir, missing); !errors.Is(err, unix.ENOENT) {
			return errors.ErrUnsupported
		}
		return nil
	})
}

// AdoptDir implements DirAdopter.
func (r *Root) AdoptDir(dir string, p manifest.Path) error {
	if _, err := manifest.ParsePath(string(p)); err != nil {
		return pathError("adopt", string(p), err)
	}
	return r.betweenAlike(filepath.Dir(dir), p.Dir(), func(fromDir, toDir int) error {
		return moveNew(fromDir, filepath.Base(dir), toDir, p.Base())
	})
}

// betweenAlike calls fn with two directories, if new entries get the same owner and attributes in both.
func (r *Root) betweenAlike(from string, p manifest.Path, fn func(fromDir, toDir int) error) error {
	if !r.mount.Local() {
		return errors.ErrUnsupported
	}
	d, err := openDir(from)
	if err != nil {
		return err
	}
	defer d.close() //nolint:errcheck // a directory has no unwritten data
	return r.at("adopt", p, func(toDir int) error {
		here, err := fstat(d.fd)
		if err != nil {
			return err
		}
		there, err := fstat(toDir)
		if err != nil {
			return err
		}
		uid, gid := r.owner.of(there)
		if here.Dev != there.Dev || here.UID != uid || here.GID != gid || (here.Mode|there.Mode)&unix.S_ISGID != 0 ||
			xattr(d.fd, xattrDefaultACL) != nil || xattr(toDir, xattrDefaultACL) != nil ||
			!bytes.Equal(xattr(d.fd, xattrSELinux), xattr(toDir, xattrSELinux)) || chattrFlags(d.fd) != chattrFlags(toDir) {
			return errors.ErrUnsupported
		}
		return fn(d.fd, toDir)
	})
}

// chattrFlags returns the flags of a directory, such as compression, without those that describe its layout.
func chattrFlags(fd int) uint32 {
	const indexed, extents, inline = 0x1000, 0x80000, 0x10000000
	flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	if err != nil {
		return 0 // the file system has none
	}
	return flags &^ (indexed | extents | inline)
}

// WriteNew makes a file in a directory that no other program uses. It does not flush it.
func WriteNew(dir *os.File, name string, mode uint32, mtime int64, content []byte) (st Stat, err error) {
	err = Control(dir, func(dirfd int) (err error) {
		fd, err := openat(dirfd, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL, mode&0o777)
		if err != nil {
			return err
		}
		f := os.NewFile(uintptr(fd), name)
		defer func() { err = errors.Join(err, f.Close()) }()
		if _, err := WriteSparse(f, content, 0, (*os.File).WriteAt); err != nil {
			return err
		}
		times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, unix.NsecToTimespec(mtime)}
		if err := unix.UtimesNanoAt(dirfd, name, times, unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return err
		}
		if st, err = fstat(fd); err != nil || st.Mode == mode {
			return err
		}
		if err := unix.Fchmod(fd, mode); err != nil { // the umask has taken bits away
			return err
		}
		st, err = fstat(fd)
		return err
	})
	return st, pathError("write", name, err)
}
