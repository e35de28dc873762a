package vfs

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// Owner is the user and the group that everything gets which is written into a tree.
// The zero Owner keeps the owner of a replaced file, and gives a new one that of its
// directory.
type Owner struct {
	UID, GID *uint32 // nil: as described above
}

// of returns user and group for a file that would belong to those of like.
func (o Owner) of(like Stat) (uid, gid uint32) {
	return *cmp.Or(o.UID, &like.UID), *cmp.Or(o.GID, &like.GID)
}

// The extended attributes that matter here.
const (
	xattrACL        = "system.posix_acl_access"
	xattrDefaultACL = "system.posix_acl_default"
	xattrSELinux    = "security.selinux"
)

// inherited reports whether a new version of a file gets this attribute of the old one.
// The others belong to the old content (capabilities, checksums) or to the file system.
func inherited(name string) bool {
	return name == xattrACL || name == xattrSELinux || strings.HasPrefix(name, "user.") || strings.HasPrefix(name, "security.SMACK64")
}

// Inherit implements Mover.
func (r *Root) Inherit(name string, p manifest.Path) error {
	return r.both("inherit", p, name, func(stage, dirfd int, base string) error {
		if old, err := lstatat(dirfd, base); err == nil && old.Kind == manifest.File && r.lacksNothing(stage, name, old, procPath(dirfd)+"/"+base) {
			return nil
		}
		return r.inheritStaged(stage, name, dirfd, base)
	})
}

func (r *Root) inheritStaged(stage int, name string, dirfd int, base string) error {
	return withFile(stage, name, unix.O_PATH, func(fd int, mine Stat) error {
		if err := inherit(fd, mine, dirfd, base, r.owner); err != nil || mine.Kind != manifest.File {
			return err
		}
		if old, err := lstatWithMask(dirfd, base); err == nil && old.Kind == manifest.File &&
			(old.Mode&^old.MaskOnly^mine.Mode)&0o070 == 0 && xattr(fd, xattrACL) != nil {
			mine.Mode |= old.MaskOnly // the users that the list names keep their access
		}
		return r.chmodat(stage, name, mine, mine.Mode) // an access list and a new owner change the mode
	})
}

// lacksNothing reports whether what is staged certainly has all that it could inherit from the file or
// directory like, which is at path. That is the usual case, and takes few system calls.
func (r *Root) lacksNothing(stage int, name string, like Stat, path string) bool {
	mine, err := lstatat(stage, name)
	if uid, gid := r.owner.of(like); err != nil || mine.UID != uid || mine.GID != gid {
		return false
	}
	if mine.Kind != manifest.File {
		return like.Kind == manifest.Dir // it only gets an owner, and never that of a file
	}
	size, err := unix.Llistxattr(path, nil)
	return err == nil && size == 0
}

// inherit gives the open file fd the owner and the attributes of name in dirfd. If name
// is of another kind, they are those of a new file in dirfd. A symlink only has an owner.
func inherit(fd int, mine Stat, dirfd int, name string, owner Owner) (err error) {
	from, gives := dirfd, directoryGives
	if old, err := openat(dirfd, name, unix.O_PATH|unix.O_NOFOLLOW, 0); err == nil {
		defer unix.Close(old)
		if st, err := fstat(old); err == nil && st.Kind == mine.Kind {
			from, gives = old, attributesOf
		}
	}
	like, err := fstat(from)
	if err != nil {
		return err
	}
	if err := chown(fd, mine, owner, like); err != nil || mine.Kind != manifest.File {
		return err
	}
	for name, value := range gives(from) {
		if err := unix.Setxattr(procPath(fd), name, value, 0); err != nil && !refused(err) {
			return err
		}
	}
	return nil
}

// chown gives an open file the owner and group of like, as far as the daemon may.
func chown(fd int, is Stat, owner Owner, like Stat) error {
	uid, gid := owner.of(like)
	if is.UID == uid && is.GID == gid {
		return nil
	}
	err := unix.Fchownat(fd, "", int(uid), int(gid), unix.AT_EMPTY_PATH)
	if refused(err) { // only root gives files away, but a member of a group may choose it
		err = unix.Fchownat(fd, "", -1, int(gid), unix.AT_EMPTY_PATH)
	}
	if refused(err) {
		return nil
	}
	return err
}

// directoryGives returns the attributes that the kernel gives a new file in a directory:
// its default access list and its label. A staged file is made elsewhere, and lacks them.
func directoryGives(dirfd int) map[string][]byte {
	out := map[string][]byte{}
	if acl := xattr(dirfd, xattrDefaultACL); acl != nil {
		out[xattrACL] = acl
	}
	if label := xattr(dirfd, xattrSELinux); label != nil {
		out[xattrSELinux] = label
	}
	return out
}

// attributesOf returns the attributes of a file that a new version of it gets.
func attributesOf(fd int) map[string][]byte {
	list := readSized(func(b []byte) (int, error) { return unix.Listxattr(procPath(fd), b) })
	out := map[string][]byte{}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		if !inherited(name) {
			continue
		}
		if value := xattr(fd, name); value != nil {
			out[name] = value
		}
	}
	return out
}

// xattr returns the value of an attribute, nil if there is none.
func xattr(fd int, name string) []byte {
	return readSized(func(b []byte) (int, error) { return unix.Getxattr(procPath(fd), name, b) })
}

// readSized asks a system call for the size of a value, and then for the value. It returns nil after an error.
func readSized(get func([]byte) (int, error)) []byte {
	value := []byte{}
	size, err := get(nil)
	if err == nil && size > 0 {
		value = make([]byte, 2*size) // it may grow meanwhile
		size, err = get(value)
	}
	if err != nil {
		return nil
	}
	return value[:size]
}

// procPath names an open file for calls that take no descriptor opened with O_PATH.
func procPath(fd int) string { return "/proc/self/fd/" + strconv.Itoa(fd) }

// refused reports whether the daemon may not set an owner or an attribute, or the file
// system has none.
func refused(err error) bool {
	return unsupported(err) || errors.Is(err, unix.EPERM) || errors.Is(err, unix.EACCES)
}
