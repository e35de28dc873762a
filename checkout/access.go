package checkout

import (
	"cmp"
	"io/fs"
	"os"
	"syscall"

	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// NoWiderThan is Restrict for a directory that Open has made. Another one stays as it is.
func (d *Dir) NoWiderThan(rootAccess string) error {
	if !d.made {
		return nil
	}
	return Restrict(d.path, rootAccess, vfs.Owner{})
}

// Restrict gives a new directory the accounts of the original that rootAccess describes, unless owner names others.
// It removes the permissions that the original lacks. An empty rootAccess changes nothing.
func Restrict(dir, rootAccess string, owner vfs.Owner) error {
	if rootAccess == "" {
		return nil
	}
	original, parseErr := access.ParseRoot(rootAccess)
	info, err := os.Stat(dir)
	if err := cmp.Or(parseErr, err); err != nil {
		return err
	}
	mode := give(new(access.Names), original, func(uid, gid int) error { return os.Chown(dir, uid, gid) })
	if owner.UID != nil {
		_ = os.Chown(dir, int(*owner.UID), -1) // only root gives files away
	}
	if owner.GID != nil && os.Chown(dir, -1, int(*owner.GID)) == nil {
		mode = fs.FileMode(original.Mode)
	}
	return os.Chmod(dir, info.Mode()&(mode|0o700|fs.ModeSetgid))
}

// give sets the accounts of an entry as far as this process may, and returns the mode that is safe then.
func give(names *access.Names, e manifest.Entry, chown func(uid, gid int) error) fs.FileMode {
	owner, group := e.Accounts()
	if uid, known := names.ID(access.Owner, owner); known {
		_ = chown(int(uid), -1) // only root gives files away
	}
	if gid, known := names.ID(access.Group, group); (!known || chown(-1, int(gid)) != nil) && group.Required() {
		return fs.FileMode(access.Narrow(e.Mode))
	}
	return fs.FileMode(e.Mode)
}

// RootAccess returns the rule root_access for a directory, or "" if it needs none or does not answer.
func RootAccess(path string) string {
	gate := vfs.NewGate(path)
	gate.Hurry()
	value, _ := vfs.Pass(gate, "stat", func() (string, error) {
		var st syscall.Stat_t
		if err := syscall.Stat(path, &st); err != nil {
			return "", err
		}
		return access.FormatRoot(st.Mode&^vfs.MaskOnlyAt(path+"/.", st.Mode), st.Uid, st.Gid), nil
	}, nil)
	return value
}
