package target

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/worktree"
	"github.com/gatesync/gatesync/vfs"
)

// openRoot opens and locks the directory of a tree.
func openRoot(tree config.Tree) (vfs.FS, error) {
	uid, gid, err := config.ParseOwner(tree.Owner)
	if err != nil {
		return nil, refused(CodeRoot, "owner %q of tree %s: %v", tree.Owner, tree.Name, err)
	}
	root, err := vfs.OpenRoot(tree.Path, vfs.Options{Owner: vfs.Owner{UID: uid, GID: gid}})
	if err != nil {
		return nil, err
	}
	if err := root.Lock(); err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return root, nil
}

// open opens a tree. listed is its open root, or nil.
func (r *Receiver) open(tree config.Tree, listed *listedRoot, hello *pb.PushHello) (_ *worktree.Target, err error) {
	defer func() {
		if listed != nil { // not used
			err = errors.Join(err, listed.Close())
		}
	}()
	ignore, err := manifest.NewIgnore(tree.Preset, tree.Ignore)
	if err != nil {
		return nil, err
	}
	records := filepath.Join(r.treeDir(tree.Name), "records")
	if _, err := os.Lstat(records); errors.Is(err, os.ErrNotExist) {
		// The first push creates the root, but not the directories above it, because
		// one of them may be a mount point.
		mkdir := os.Mkdir
		if hello.GetMakeParents() {
			mkdir = os.MkdirAll
		}
		if err := mkdir(tree.Path, 0o755); err != nil && !errors.Is(err, os.ErrExist) {
			return nil, refused(CodeRoot, "%v; create the directory above it, or name another path", err)
		}
	}
	t, err := worktree.OpenTarget(worktree.Config{
		Tree: tree.Name, ClusterID: "target", TreeID: "target",
		OpenRoot: func() (vfs.FS, error) {
			if root := listed; root != nil {
				listed = nil // it is opened again if it was replaced
				return root, nil
			}
			return openRoot(tree)
		},
		Records: records, Blobs: r.blobs, Ignore: ignore, ModeMask: modeMask(tree), Reserve: r.cfg.Reserve,
		Unmarked: hello.GetUnmarked, BootID: bootID(), Logger: r.cfg.Log,
	}, manifest.OrderOf(tree.Preset), hello.GetFresh())
	switch {
	case err == nil:
		return t, nil
	case errors.Is(err, vfs.ErrLocked):
		return nil, refused(CodeBusy, "another push to %s is running; try again when it has ended", tree.Path)
	case errors.Is(err, worktree.ErrRootBare):
		return nil, refused(CodeRootBare, "%s was pushed to before, and has lost its marker. "+
			"Either it was emptied or replaced, or a file system is not mounted there. "+
			"Nothing was changed. Restore it, or push with --fresh-root to fill this directory again", tree.Path)
	case errors.Is(err, worktree.ErrRootLost):
		return nil, refused(CodeRoot, "%v", strings.ReplaceAll(err.Error(), "this node", "this target"))
	}
	return nil, err
}

func bootID() string {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}
