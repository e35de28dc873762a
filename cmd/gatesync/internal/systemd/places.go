package systemd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"syscall"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/fsuser"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// placesFile keeps the Places. It belongs to root, so the daemon cannot widen its own access.
const placesFile = unitDir + "/" + Unit + ".d/places.json"

// Places has the directories between which each tree can move, by the tree's name. A tree's path leads
// to only one of them, and the service must also reach the others.
type Places map[string][]string

// ReadPlaces returns the saved places of the trees, together with those of their standby settings.
func ReadPlaces(trees []config.Tree) (Places, error) {
	saved, places := Places{}, Places{}
	text, err := os.ReadFile(placesFile)
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s cannot be read; correct or delete it: %w", placesFile, err)
	}
	for _, t := range trees {
		if len(saved[t.Name]) > 0 {
			places[t.Name] = saved[t.Name]
		}
		if t.Standby != "" {
			places.Add(t, t.Standby)
		}
	}
	return places, nil
}

// Add adds a directory and the one that the tree has now.
func (p Places) Add(t config.Tree, dir string) {
	dirs := append(p[t.Name], dir, locate(dir).Real, locate(t.Path).Real)
	slices.Sort(dirs)
	p[t.Name] = slices.Compact(dirs)
}

// Save stores the places for the next ReadPlaces.
func (p Places) Save() error {
	text, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	return writeUnitFile(placesFile, append(text, '\n'))
}

// MakePlace creates a missing directory for a tree, with the owner and the mode of the tree's directory.
// systemd only gives access to directories that exist.
func MakePlace(t config.Tree, dir string, service fsuser.User) error {
	uid, gid, mode := service.UID, service.GID, fs.FileMode(0o755)
	like, err := vfs.Pass(vfs.NewGate(t.Path), "stat", func() (fs.FileInfo, error) { return fsuser.Stat(t.Path) }, nil)
	if err == nil {
		st := like.Sys().(*syscall.Stat_t)
		uid, gid, mode = int(st.Uid), int(st.Gid), like.Mode()
	} else if user, group, err := config.ParseOwner(t.Owner); err == nil && user != nil {
		uid = int(*user)
		if group != nil {
			gid = int(*group)
		}
	}
	err = vfs.NewGate(dir).Do("mkdir", func() error {
		return fsuser.Try(dir, func() error {
			if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return err
			}
			if err := os.Lchown(dir, uid, gid); err != nil && !errors.Is(err, fs.ErrPermission) { // a file server may refuse it
				return err
			}
			return os.Chmod(dir, mode)
		})
	})
	if err != nil {
		return fmt.Errorf("tree %s: cannot create %s: %w", t.Name, dir, err)
	}
	return nil
}
