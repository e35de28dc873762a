package fsuser

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/oldkernel"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// Dir is a directory on NFS.
type Dir struct {
	Path  string // without symlinks
	Owner User
	GID   int
	Mode  uint32
}

// OnNFS returns the directory at path, or the one in which it would be created. It reports
// whether that is on an NFS mount that answers.
func OnNFS(path string) (Dir, bool) {
	d, err := vfs.Pass(vfs.NewGate(path), "stat", func() (Dir, error) {
		d, err := Retry(path, func() (Dir, error) {
			if _, err := filepath.EvalSymlinks(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return Dir{}, err
			}
			return dirAt(reachable(path))
		})
		if errors.Is(err, fs.ErrPermission) {
			return dirAt(reachable(path))
		}
		return d, err
	}, nil)
	if err != nil {
		return Dir{}, false
	}
	m, err := vfs.MountOf(d.Path)
	return d, err == nil && strings.HasPrefix(m.Type, "nfs")
}

// TreeOnNFS is OnNFS for a tree. Of a local tree it returns the first replicated directory that is mounted from NFS.
func TreeOnNFS(path, preset string, ignore []string) (Dir, bool) {
	root, onNFS := OnNFS(path)
	if onNFS || root.Path == "" {
		return root, onNFS
	}
	if _, err := os.Stat(path); err != nil { // root is a directory above the tree
		return root, false
	}
	for _, dir := range Submounts(root.Path, preset, ignore).List() {
		if d, ok := OnNFS(filepath.Join(root.Path, string(dir))); ok {
			return d, true
		}
	}
	return root, false
}

// Submounts is vfs.Submounts for a tree with these rules.
func Submounts(dir, preset string, ignore []string) manifest.Subtrees {
	rules, _ := manifest.NewIgnore(cmp.Or(preset, "plain"), ignore) // bad rules ignore nothing, and the settings report them
	return vfs.Submounts(dir, func(p manifest.Path) bool { return !rules.Match(p, true) })
}

func dirAt(path string) (Dir, error) {
	var st unix.Stat_t
	err := unix.Stat(path, &st)
	return Dir{Path: path, Owner: ByID(int(st.Uid), int(st.Gid)), GID: int(st.Gid), Mode: st.Mode & 0o7777}, err
}

// Denies reports whether the server refuses u to list or change the directory. A process that is
// not root can only ask for itself.
func (d Dir) Denies(u User) bool {
	err := vfs.NewGate(d.Path).Do("access", func() error {
		return u.Do(func() error { return oldkernel.Access(d.Path, unix.R_OK|unix.W_OK|unix.X_OK) })
	})
	return errors.Is(err, fs.ErrPermission)
}

// Refusal says why u cannot use the directory.
func (d Dir) Refusal(u User) string {
	why := "an NFS server ignores capabilities"
	if u.UID == 0 {
		why = "the NFS server treats root as nobody (root_squash)"
	}
	return fmt.Sprintf("user %s cannot write to %s, which belongs to user %s with mode %04o, and %s", u, d.Path, d.Owner, d.Mode, why)
}

// Remedy says how a daemon gets access to the directory.
func (d Dir) Remedy() string {
	if d.Owner.UID == 0 && d.GID != 0 && d.Mode&0o070 == 0o070 {
		return fmt.Sprintf("run gatesync as a member of the directory's group; "+
			"for the service, run `usermod --append --groups %d gatesync`", d.GID)
	}
	if d.Owner.UID == 0 || d.Mode&0o700 != 0o700 {
		return "on the file server, give the directory to the gateway's user with `chown -R USER: DIR; chmod u+rwx DIR`, " +
			"and run gatesync as that user"
	}
	return fmt.Sprintf("run gatesync as user %s, as `sudo gatesync up --service` does; "+
		"for a common group, see root_squash in docs/shared-mounts.md", d.Owner)
}
