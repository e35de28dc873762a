package worktree

import (
	"errors"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

// volumeOf returns the tree's directory, or else the mount inside of it on which the path of a job lies.
func (a *applier) volumeOf(j *stepJob) string {
	root := a.fs.Path()
	mount, err := vfs.MountOf(filepath.Join(root, string(j.step.Path)))
	if err != nil || !strings.HasPrefix(mount.Point, root+"/") {
		return root
	}
	return mount.Point
}

// ReadOnly reports whether the root is lost because its file system is read-only for the daemon.
func (k *rootKeeper) ReadOnly() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lost != "" && errors.Is(k.cause, unix.EROFS)
}
