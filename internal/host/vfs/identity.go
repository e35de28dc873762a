package vfs

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/oldkernel"
	"github.com/gatesync/gatesync/manifest"
)

// DirIdentity distinguishes a directory from a copy of it. Unknown fields are 0.
type DirIdentity struct {
	// Ino is the inode. Some file systems assign new numbers at each mount.
	Ino uint64 `json:"ino,omitempty"`
	// Born is the time at which it was made, in Unix nanoseconds. No program can set it.
	Born int64 `json:"born,omitempty"`
}

// DiffersFrom reports whether q is certainly another directory than p.
func (p DirIdentity) DiffersFrom(q DirIdentity) bool {
	if p.Born != 0 && q.Born != 0 {
		return p.Born != q.Born
	}
	return p.Ino != 0 && q.Ino != 0 && p.Ino != q.Ino
}

// isCopyOf reports whether p is certainly another directory than q, which may have been made in
// the same tick of the clock.
func (p DirIdentity) isCopyOf(q DirIdentity) bool {
	return p.DiffersFrom(q) || DirIdentity{Ino: p.Ino}.DiffersFrom(q)
}

// RootIdentity describes the directory of a root. Its JSON form has only the fields that survive
// a reboot and a new mount. Unknown fields are zero.
type RootIdentity struct {
	DirIdentity
	// FileSystem is the type and the id of the file system.
	FileSystem string `json:"file_system,omitempty"`
	// Handle is the kernel's file handle. It replaces Born on file systems without that time, such
	// as NFS, because it changes when the inode number is used again.
	Handle string `json:"handle,omitempty"`

	// MarkerDir is the identity of the .gatesync directory in the root, zero if there is none.
	MarkerDir DirIdentity `json:"-"`

	mount int
	dev   uint64
}

// Same reports whether q is certainly the same directory as p.
func (p RootIdentity) Same(q RootIdentity) bool {
	return (p.Born != 0 || p.Handle != "") && p.DirIdentity == q.DirIdentity && p.FileSystem == q.FileSystem && p.Handle == q.Handle
}

// HasFileSystemID reports whether FileSystem tells two file systems of one type apart.
func (p RootIdentity) HasFileSystemID() bool { return strings.Contains(p.FileSystem, ":") }

// Other reports whether q is certainly another directory than p.
func (p RootIdentity) Other(q RootIdentity) bool { return p.isCopyOf(q.DirIdentity) }

// SameMount reports whether two open roots are on one mount of one file system. Comparing devices
// is not enough, because the directory below a bind mount may be on the same device.
func (p RootIdentity) SameMount(q RootIdentity) bool {
	return p.mount != 0 && p.mount == q.mount && p.dev == q.dev
}

// IdentityAt describes the directory at path. It changes nothing.
func IdentityAt(path string) (RootIdentity, error) {
	r, err := OpenRoot(path, Options{ReadOnly: true})
	if err != nil {
		return RootIdentity{}, err
	}
	id, err := r.Identity()
	return id, errors.Join(err, r.Close())
}

// Identity implements Labeler.
func (r *Root) Identity() (id RootIdentity, err error) {
	err = r.root.do(func(fd int) error {
		if id, err = identityOf(fd); err != nil {
			return err
		}
		if id.Born == 0 && id.Ino != 0 {
			if h, _, err := unix.NameToHandleAt(fd, "", unix.AT_EMPTY_PATH); err == nil {
				id.Handle = fmt.Sprintf("%x", h.Bytes())
			}
		}
		inner, err := openat(fd, manifest.MarkerDir, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
		if err != nil {
			return nil // there is none
		}
		defer unix.Close(inner) //nolint:errcheck // a directory has no unwritten data
		marker, err := identityOf(inner)
		id.MarkerDir = marker.DirIdentity
		return err
	})
	id.mount = r.mount.ID
	return id, pathError("stat", "", err)
}

// identityOf describes an open directory.
func identityOf(dirfd int) (id RootIdentity, err error) {
	st, err := fstat(dirfd)
	if err != nil {
		return id, err
	}
	var fs unix.Statfs_t
	if err := unix.Fstatfs(dirfd, &fs); err != nil {
		return id, err
	}
	var stx unix.Statx_t
	err = unix.Statx(dirfd, "", unix.AT_EMPTY_PATH, unix.STATX_BTIME, &stx)
	if err != nil && !oldkernel.Missing(err) { // statx came with Linux 4.11
		return id, err
	}
	if stx.Mask&unix.STATX_BTIME != 0 {
		id.Born = stx.Btime.Sec*1e9 + int64(stx.Btime.Nsec)
	}
	if fs.Type != unix.FUSE_SUPER_MAGIC && fs.Type != unix.OVERLAYFS_SUPER_MAGIC {
		id.Ino = st.Ino
	}
	id.dev, id.FileSystem = st.Dev, fmt.Sprintf("%x", uint32(fs.Type))
	if fs.Type == unix.EXT4_SUPER_MAGIC || fs.Type == unix.BTRFS_SUPER_MAGIC { // others derive the id from the device number
		id.FileSystem += fmt.Sprintf(":%08x%08x", uint32(fs.Fsid.Val[0]), uint32(fs.Fsid.Val[1]))
	}
	return id, nil
}
