package probe

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/fsuser"
	"github.com/gatesync/gatesync/internal/host/oldkernel"
	"github.com/gatesync/gatesync/internal/report/doctor"
	"github.com/gatesync/gatesync/manifest"
)

// DaemonUser returns the user of the daemon's process. Without a process it returns the owner of the data directory.
func (m Machine) DaemonUser(pid int, dataOwner uint32) fsuser.User {
	status, err := m.read(strconv.Itoa(pid) + "/status")
	if err != nil {
		return fsuser.ByID(int(dataOwner), int(dataOwner))
	}
	var u fsuser.User
	for line := range strings.Lines(string(status)) {
		key, values, _ := strings.Cut(line, ":")
		for value := range strings.FieldsSeq(values) { // the last id is the one for files
			switch key {
			case "Uid":
				u.UID = int(number(value))
			case "Gid":
				u.GID = int(number(value))
			case "Groups":
				u.Groups = append(u.Groups, int(number(value)))
			}
		}
	}
	return u
}

// refuses reports whether a user lacks a permission that it needs for a path.
type refuses func(path string, st *syscall.Stat_t) bool

// tryAccess asks the file server what the daemon and the tree's owner may do with the replicated paths.
func (v *Visit) tryAccess(root fsuser.Dir, ask Asked) {
	t := &v.Tree
	t.DaemonDenied = v.denials(v.as, ask.Ignore, func(path string, st *syscall.Stat_t) bool {
		switch {
		case st.Mode&unix.S_IFDIR == 0:
			return denied(path, unix.R_OK) // the daemon replaces files and does not write to them
		case st.Uid == ask.UID:
			return false
		}
		return denied(path, unix.R_OK|unix.W_OK|unix.X_OK)
	})
	owner := root.Owner
	if owner.UID == 0 {
		return
	}
	cannotWrite := func(path string, _ *syscall.Stat_t) bool { return denied(path, unix.W_OK) }
	if self := os.Geteuid(); self != 0 && self != owner.UID { // only the modes can tell
		cannotWrite = func(_ string, st *syscall.Stat_t) bool {
			member := int(st.Gid) == owner.GID || slices.Contains(owner.Groups, int(st.Gid))
			return member && st.Mode&0o020 == 0 || !member && st.Mode&0o002 == 0
		}
	}
	t.OwnerDenied = v.denials(owner, ask.Ignore, func(path string, st *syscall.Stat_t) bool {
		return int(st.Uid) != owner.UID && st.Mode&0o200 != 0 && cannotWrite(path, st)
	})
}

func denied(path string, mode uint32) bool {
	return errors.Is(oldkernel.Access(path, mode), fs.ErrPermission)
}

// denials walks the tree as a user for a limited time. It returns nil if nothing was refused.
func (v *Visit) denials(as fsuser.User, ignore *manifest.Ignore, refused refuses) *doctor.Denial {
	root, end := v.Tree.Real, time.Now().Add(v.limit/2)
	found, err := within(v.limit, func() (d doctor.Denial, err error) {
		err = as.Do(func() error {
			return filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
				rel := strings.TrimPrefix(path, root+"/")
				switch {
				case time.Now().After(end):
					return filepath.SkipAll
				case err != nil || path == root || !e.IsDir() && !e.Type().IsRegular():
					return nil // the path was deleted meanwhile, or it was counted already
				case strings.HasPrefix(e.Name(), manifest.MarkerDir) || ignore.Match(manifest.Path(rel), e.IsDir()):
					if e.IsDir() {
						return filepath.SkipDir
					}
					return nil
				}
				if st := new(syscall.Stat_t); syscall.Lstat(path, st) == nil && refused(path, st) {
					if d.Count++; d.Count == 1 {
						d.First = rel
					}
				}
				return nil
			})
		})
		return d, err
	})
	if err != nil || found.Count == 0 {
		return nil
	}
	return &found
}
