package probe

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/fsuser"
	"github.com/gatesync/gatesync/internal/host/oldkernel"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/host/space"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/report/doctor"
	"github.com/gatesync/gatesync/manifest"
)

// Visit is the examination of one tree's directory. The files that it has created
// there exist until Close, so that other members can be asked whether they see them.
type Visit struct {
	Tree  doctor.Tree
	Nonce string // the name under .gatesync; "" when none could be created

	made  bool // the visit has created .gatesync itself
	limit time.Duration
	as    fsuser.User // whose rights root takes; the zero value takes none
}

// Asked describes the tree that a Visit examines.
type Asked struct {
	Name, Path, Storage string
	// Judge compares the root marker with what this node expects.
	Judge func(marker []byte) error
	// UID is the user that runs the visit.
	UID uint32
	// Preset is the name of the tree's preset.
	Preset string
	// Daemon is the daemon's user. Root examines a tree on NFS as that user, because the server does not trust root.
	Daemon fsuser.User
	// Ignore has the tree's rules. It is nil for a directory that is no tree.
	Ignore *manifest.Ignore
	// Host is the machine; the zero value is the real one.
	Host platform.Host
}

// Visit examines a tree's directory and tries out file operations in it.
func (m Machine) Visit(ask Asked) *Visit {
	v := &Visit{limit: m.limit(), Tree: doctor.Tree{Name: ask.Name, Path: ask.Path, Storage: ask.Storage}}
	t := &v.Tree
	step := func(name string, fn func() error) bool {
		err := v.run(fn)
		switch {
		case errors.Is(err, errHung):
			t.Hung = name
		case err != nil && t.Err == "":
			t.Err, t.Denied = err.Error(), errors.Is(err, fs.ErrPermission)
		}
		return err == nil
	}
	nfs, err := within(v.limit, func() (*fsuser.Dir, error) {
		if d, ok := fsuser.OnNFS(ask.Path); ok {
			return &d, nil
		}
		return nil, nil
	})
	if err != nil {
		t.Hung = "looking at it"
		return v
	}
	mounts, _ := m.Mounts() // without the list, the mount stays unknown
	if nfs != nil {
		t.UID, t.GID, t.Mount = uint32(nfs.Owner.UID), uint32(nfs.GID), mountOf(mounts, nfs.Path)
		if ask.UID == 0 && ask.Daemon.UID != 0 {
			v.as, t.As = ask.Daemon, &doctor.User{UID: uint32(ask.Daemon.UID), GID: uint32(ask.Daemon.GID)}
			ask.UID = t.As.UID
		}
	}
	// The steps fill a copy, because a step that hangs may go on later.
	looked := *t
	if !step("looking at it", func() error { return lookAt(&looked) }) {
		return v
	}
	*t = looked
	t.Mount, t.Inner = mountOf(mounts, t.Real), inside(mounts, t.Real)
	if !step("listing it", func() error { return countDirs(&looked, v.limit/2) }) {
		return v
	}
	t.Dirs, t.DirsPart = looked.Dirs, looked.DirsPart
	gateway, ships := kinds.Named(ask.Preset).(kind.Shipping)
	if ships && !step("listing it", func() error { looked.Lacks = gateway.MissingFolders(ask.Path, t.Real); return nil }) {
		return v
	}
	if ask.Ignore != nil && !step("listing it", func() error { looked.Unpacked = replicatedUnpackedDir(t.Real, ask.Ignore); return nil }) {
		return v
	}
	t.Lacks, t.Unpacked = looked.Lacks, looked.Unpacked
	var marker []byte
	readMarker := func() (err error) {
		if marker, err = vfs.MarkerOf(t.Real); errors.Is(err, fs.ErrNotExist) {
			marker, err = nil, nil
		}
		return err
	}
	if !step("reading its marker", readMarker) {
		return v
	}
	if t.Marker.There = marker != nil; t.Marker.There {
		err := ask.Judge(marker)
		if t.Marker.Ours = err == nil; err != nil {
			t.Marker.Why = err.Error()
		}
	}
	v.try(ask)
	if nfs != nil && ask.Ignore != nil && t.Hung == "" {
		v.tryAccess(*nfs, ask)
	}
	return v
}

// run calls fn with the rights of the visit and within its deadline.
func (v *Visit) run(fn func() error) error {
	as := v.as
	_, err := within(v.limit, func() (struct{}, error) { return struct{}{}, as.Do(fn) })
	return err
}

// lookAt adds the facts about the directory itself and its filesystem.
func lookAt(t *doctor.Tree) (err error) {
	if t.Real, err = filepath.EvalSymlinks(t.Path); err != nil {
		return err
	}
	var st, up unix.Stat_t
	if err := unix.Stat(t.Real, &st); err != nil {
		return &os.PathError{Op: "stat", Path: t.Real, Err: err}
	}
	if st.Mode&unix.S_IFMT != unix.S_IFDIR {
		return fmt.Errorf("%s is not a directory", t.Real)
	}
	t.Mode, t.UID, t.GID = modeOf(st), st.Uid, st.Gid
	if room, err := space.Of(t.Real); err == nil {
		t.Free, t.Size = room.Free, room.Size
	}
	parent := filepath.Dir(t.Real)
	if err := unix.Stat(parent, &up); err != nil || t.Real == "/" || up.Dev != st.Dev {
		return nil
	}
	made := filepath.Join(parent, manifest.MarkerDir+"-"+filepath.Base(t.Real))
	// The capabilities of this process count, too, which access(2) leaves out.
	t.Beside = oldkernel.Access(made, unix.W_OK) == nil || oldkernel.Access(parent, unix.W_OK) == nil
	return nil
}

// countDirs counts directories until the time limit.
func countDirs(t *doctor.Tree, limit time.Duration) error {
	end := time.Now().Add(limit)
	return filepath.WalkDir(t.Real, func(path string, e fs.DirEntry, err error) error {
		switch {
		case time.Now().After(end):
			t.DirsPart = true
			return filepath.SkipAll
		case err != nil && path == t.Real:
			return err
		case err != nil: // it was deleted meanwhile, or belongs to another user
		case e.IsDir() && path != t.Real:
			t.Dirs++
		}
		return nil
	})
}

// Close removes what the visit has created in the tree.
func (v *Visit) Close() {
	if v.Nonce == "" {
		return
	}
	dir := filepath.Join(v.Tree.Real, manifest.MarkerDir)
	err := v.run(func() error {
		err := os.RemoveAll(filepath.Join(dir, v.Nonce))
		if v.made && err == nil {
			_ = os.Remove(dir) // fails when the daemon has written its marker into it by now
		}
		return err
	})
	if err != nil && v.Tree.Trial != nil {
		v.Tree.Trial.Left = filepath.Join(dir, v.Nonce) + ": " + err.Error()
	}
}
