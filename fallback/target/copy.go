package target

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
)

// Copy has the options with which a push treats its target as rsync treats a destination. With it,
// Options.Owner also applies to the entries that are already in place.
type Copy struct {
	// Levels limits how many missing directories Options.MakeParents creates, the root included.
	// With 0, a missing root is refused with CodeNoDirectory.
	Levels   int
	RootMode uint32        // 0: the root keeps its mode and its owner
	Guarded  bool          // hold a mass deletion also with DeleteYes
	Timeout  time.Duration // how long the target may be silent; 0: as usual
}

// CodeNoDirectory is the code of a RefusedError for a root that is no directory.
const CodeNoDirectory = "no-directory"

func (c *Copy) message() *pb.PushCopy {
	if c == nil {
		return nil
	}
	return &pb.PushCopy{
		Levels: uint32(c.Levels), RootMode: c.RootMode, Guarded: c.Guarded,
		TimeoutSeconds: uint32(min(c.Timeout/time.Second, math.MaxUint32)),
	}
}

// beginCopy refuses a root that is no directory, or that lacks more directories than may be created.
func (x *treeReceiver) beginCopy() error {
	c := x.hello.GetCopy()
	if c == nil {
		return nil
	}
	missing := uint32(0)
	for dir := filepath.Clean(x.tree.Path); ; dir, missing = filepath.Dir(dir), missing+1 {
		info, err := os.Stat(dir)
		if errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
			continue
		}
		switch {
		case err == nil && !info.IsDir(), errors.Is(err, syscall.ENOTDIR):
			return refused(CodeNoDirectory, "%s is not a directory", x.tree.Path)
		case err != nil:
			return refused(CodeNoDirectory, "%v", err)
		case missing > 0 && c.GetLevels() == 0:
			return refused(CodeNoDirectory, "the directory %s does not exist; create it, or add --mkpath", x.tree.Path)
		case missing > c.GetLevels():
			return refused(CodeRoot, "cannot create %s; create the directory above it, or add --mkpath", x.tree.Path)
		}
		x.report.CreatedLevels = missing
		return nil
	}
}

// setRootMode gives the root the mode of the source. The setgid and sticky bits stay.
func (x *treeReceiver) setRootMode() {
	mode := fs.FileMode(x.hello.GetCopy().GetRootMode() & modeMask(x.tree) & 0o777)
	if mode == 0 || x.hello.GetDryRun() || x.hello.GetKeepModes() && x.report.GetCreatedLevels() == 0 {
		return
	}
	err := x.inRoot(func(root *os.Root, info fs.FileInfo) error {
		if info.Mode().Perm() == mode {
			return nil
		}
		return root.Chmod(".", info.Mode()&^fs.ModePerm|mode)
	})
	if err != nil {
		x.report.AttributeError = printable(err.Error())
	}
}

// inRoot calls fn with the directory of the tree.
func (x *treeReceiver) inRoot(fn func(*os.Root, fs.FileInfo) error) error {
	root, err := os.OpenRoot(x.tree.Path)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // nothing is buffered
	info, err := root.Stat(".")
	if err != nil {
		return err
	}
	if x.r.cfg.Subdirectory && !realpath.Is(x.tree.Path, info) {
		return vfs.ErrRootReplaced
	}
	return fn(root, info)
}

// removeStaging removes the staging directory beside the root if it is empty, because it may lie in the
// directory that the user has named as the destination. The root must be locked.
func (x *treeReceiver) removeStaging() {
	if x.hello.GetCopy() == nil && !x.r.cfg.Subdirectory || x.hello.GetDryRun() {
		return
	}
	if root, err := filepath.EvalSymlinks(x.tree.Path); err == nil {
		_ = syscall.Rmdir(filepath.Join(filepath.Dir(root), manifest.MarkerDir+"-"+filepath.Base(root))) // it does no harm if it stays
	}
}

// finishCopy sets the attributes that no step of the plan has set.
func (x *treeReceiver) finishCopy() {
	if x.t != nil {
		x.removeStaging()
	}
	x.setRootMode()
	if x.hello.GetCopy() == nil || x.hello.GetOwner() == "" || x.hello.GetDryRun() {
		return
	}
	if err := x.inRoot(x.setOwners); err != nil {
		x.report.AttributeError = printable(fmt.Sprintf("cannot set the owner %s: %v", x.tree.Owner, err))
		x.forget() // the next push has to try again
	}
}

// setOwners gives the tree's owner to all entries of the source, and returns the first error.
func (x *treeReceiver) setOwners(root *os.Root, _ fs.FileInfo) error {
	uid, gid, err := config.ParseOwner(x.tree.Owner)
	if err != nil {
		return err
	}
	set := func(p manifest.Path) {
		if failed := setOwner(root, name(p), uid, gid); err == nil && !errors.Is(failed, fs.ErrNotExist) {
			err = failed
		}
	}
	if x.hello.GetCopy().GetRootMode() != 0 {
		set("")
	}
	for _, v := range x.disk {
		if v.Result == loop.Seen && !x.gone[v.Path] && !manifest.AtOrUnderAny(v.Path, x.skip) {
			set(v.Path)
		}
	}
	for p := range x.placed {
		set(p)
	}
	return err
}

// setOwner changes the user and the group that are not nil, if the entry has others.
func setOwner(root *os.Root, name string, uid, gid *uint32) error {
	info, err := root.Lstat(name)
	if err != nil {
		return err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	user, group := -1, -1
	if uid != nil && (!ok || st.Uid != *uid) {
		user = int(*uid)
	}
	if gid != nil && (!ok || st.Gid != *gid) {
		group = int(*gid)
	}
	if user < 0 && group < 0 {
		return nil
	}
	return root.Lchown(name, user, group)
}
