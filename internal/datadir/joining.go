package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// Joining is the state of an incomplete join. If the answer is lost, the same node asks
// again, so the token is not used twice.
type Joining struct {
	Node cluster.NodeID `json:"node"`
	Key  []byte         `json:"key_pem"`
}

// oldMark is part of the names of files that belonged to an earlier node in this directory.
const oldMark = ".old-"

// Retire renames the files of the earlier node. It begins with node.json, so that no daemon
// can start as that node any more.
func (d Dir) Retire(now time.Time) error {
	mark := oldMark + now.UTC().Format("20060102-150405")
	for _, path := range []string{d.NodePath(), d.Raft()} {
		if err := MoveAside(path, path+mark); err != nil {
			return fmt.Errorf("move the former node's files: %w", err)
		}
	}
	return nil
}

// PruneRetired removes what Retire has kept, except for the latest node.
func (d Dir) PruneRetired() error {
	for _, path := range []string{d.NodePath(), d.Raft()} {
		retired, err := vfs.GlobDir(filepath.Dir(path), filepath.Base(path)+oldMark+"*")
		if err != nil {
			return err
		}
		slices.Sort(retired)
		for _, old := range retired[:max(0, len(retired)-1)] {
			if err := os.RemoveAll(old); err != nil {
				return err
			}
		}
	}
	return nil
}

// RemoveJoining removes the note of a complete join and flushes that. It is called after
// node.json was written, so that one of the two files always exists.
func (d Dir) RemoveJoining() error {
	if err := os.Remove(d.JoiningPath()); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return vfs.SyncDir(string(d))
}

// HasBeen reports whether this directory has, or had, the node with that id.
func (d Dir) HasBeen(id cluster.NodeID) bool {
	former, _ := vfs.GlobDir(filepath.Dir(d.NodePath()), filepath.Base(d.NodePath())+oldMark+"*")
	for _, path := range append(former, d.NodePath()) {
		var f NodeFile
		if ReadJSON(path, &f) == nil && f.Node == id {
			return true
		}
	}
	return false
}
