package vfs

import (
	"cmp"
	"encoding/binary"
	"errors"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// Granter sets the owners and the access lists of single files.
type Granter interface {
	// As returns the same FS, which gives new files to o unless Options.Owner says otherwise. It must not be closed.
	As(o Owner) FS
	// CanGive reports whether the daemon may give its files to o.
	CanGive(o Owner) (bool, error)
	// Grant gives a file or directory to o as far as the daemon may, and then sets its mode. If it has an access list,
	// the list's mask also gets the group bits in mask. "" is the root. ErrChanged if it is not the inode of expect.
	Grant(p manifest.Path, expect Stat, o Owner, mode, mask uint32) error
}

func (f *gatedFS) As(o Owner) FS { return newGatedFS(f.gate, f.mount, f.FS.As(o)) }

func (f *gatedFS) CanGive(o Owner) (bool, error) {
	return ask(f, "chown", "", func() (bool, error) { return f.FS.CanGive(o) }, nil)
}

func (f *gatedFS) Grant(p manifest.Path, expect Stat, o Owner, mode, mask uint32) error {
	return f.do("chown", string(p), func() error { return f.FS.Grant(p, expect, o, mode, mask) })
}

// As implements Granter.
func (r *Root) As(o Owner) FS {
	view := *r
	view.owner = Owner{UID: cmp.Or(r.owner.UID, o.UID), GID: cmp.Or(r.owner.GID, o.GID)}
	return &view
}

// CanGive implements Granter. It tries, because capabilities, user namespaces and file servers all have a say.
func (r *Root) CanGive(o Owner) (can bool, err error) {
	err = r.stage.move(func(stage int) error {
		name := probeName()
		fd, err := openat(stage, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		st, err := fstat(fd)
		if uid, gid := o.of(st); err == nil && unix.Fchown(fd, int(uid), int(gid)) == nil {
			st, err = fstat(fd)
			can = st.UID == uid && st.GID == gid
		}
		return errors.Join(err, unix.Close(fd), unix.Unlinkat(stage, name, 0))
	})
	return can, pathError("chown", "", err)
}

// Grant implements Granter.
func (r *Root) Grant(p manifest.Path, expect Stat, o Owner, mode, mask uint32) error {
	grant := func(dirfd int, name string) error {
		return withFile(dirfd, name, unix.O_PATH, func(fd int, st Stat) error {
			if !st.SameFile(expect) {
				return ErrChanged
			}
			if uid, gid := o.of(st); st.Kind == manifest.File && (uid != st.UID || gid != st.GID) {
				mode &^= unix.S_ISUID | unix.S_ISGID // they were meant for other accounts
			}
			if _, gid := o.of(st); gid != st.GID { // the new group must never have the permissions of the old one
				if err := r.chmodat(dirfd, name, st, st.Mode&(mode|0o7700)); err != nil {
					return err
				}
			}
			if err := chown(fd, st, o, st); err != nil {
				return err
			}
			if acl := xattr(fd, xattrACL); mask != 0 && groupEntry(acl) != nil {
				groupEntry(acl)[0] = byte(mode >> 3 & 0o7)
				if unix.Setxattr(procPath(fd), xattrACL, acl, 0) == nil {
					mode |= mask & 0o070
				}
			}
			return r.chmodat(dirfd, name, st, mode)
		})
	}
	if p == "" {
		return r.at("chown", p, func(fd int) error { return grant(fd, ".") })
	}
	return r.in("chown", p, grant)
}

// groupEntry returns the bytes of an access list that hold the permissions of the file's group, or nil.
func groupEntry(acl []byte) []byte {
	const header, size, groupTag = 4, 8, 0x04
	for at := header; at+size <= len(acl); at += size {
		if binary.LittleEndian.Uint16(acl[at:]) == groupTag {
			return acl[at+2 : at+4]
		}
	}
	return nil
}

// maskOnly returns Stat.MaskOnly and Stat.HasACL for a mode and the access list that get reads.
func maskOnly(mode uint32, get func([]byte) (int, error)) (uint32, bool) {
	if group := groupEntry(readSized(get)); group != nil {
		return mode & 0o070 &^ (uint32(group[0]) << 3), true
	}
	return 0, false
}

// MaskOnlyAt returns Stat.MaskOnly for the file at path, which has this mode.
func MaskOnlyAt(path string, mode uint32) uint32 {
	mask, _ := maskOnly(mode, func(b []byte) (int, error) { return unix.Lgetxattr(path, xattrACL, b) })
	return mask
}

func maskOnlyOf(fd int, mode uint32) (uint32, bool) {
	return maskOnly(mode, func(b []byte) (int, error) { return unix.Fgetxattr(fd, xattrACL, b) })
}

// lstatWithMask is lstatat that also sets MaskOnly and HasACL.
func lstatWithMask(dirfd int, name string) (Stat, error) {
	st, err := lstatat(dirfd, name)
	if err == nil {
		st.MaskOnly, st.HasACL = maskOnly(st.Mode, func(b []byte) (int, error) { return unix.Lgetxattr(procPath(dirfd)+"/"+name, xattrACL, b) })
	}
	return st, err
}
