package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/datadir"
)

// keepDataOwner calls fn, and gives the node's user what root has created in the data directory meanwhile, also after a failure.
// Unlike with becomeNodeUser, fn keeps root's access to trees, certificates and destinations.
// Older files of root keep their owner, because an operator may have protected them from the daemon.
func (a *app) keepDataOwner(fn func() error) error {
	var owner syscall.Stat_t
	err := syscall.Stat(datadir.Dir(a.dataDir).NodePath(), &owner)
	if err != nil { // `join --again` replaces a lost file
		err = syscall.Stat(a.dataDir, &owner)
	}
	actsForOtherUser := err == nil && os.Geteuid() == 0 && owner.Uid != 0
	if !actsForOtherUser {
		return fn()
	}

	var begun unix.Timespec // by the clock that dates files
	if err := unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &begun); err != nil {
		return err
	}
	failure := fn()

	err = eachFileOfRoot(a.dataDir, func(f *os.File, info fs.FileInfo) error {
		if createdAt(f, info).Before(time.Unix(begun.Unix())) {
			return nil
		}
		return f.Chown(int(owner.Uid), int(owner.Gid))
	})
	if err != nil {
		fmt.Fprintf(a.Stderr, "warning: give the new files in %s to user %d before the daemon starts: %v\n", a.dataDir, owner.Uid, err)
	}
	return failure
}

// eachFileOfRoot calls visit for the files and directories below dir that belong to root.
// It leaves out symbolic and hard links, because the owner of dir can point them at other files.
func eachFileOfRoot(dir string, visit func(*os.File, fs.FileInfo) error) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()

	return fs.WalkDir(root.FS(), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && path != "." {
			err = visitIfOfRoot(root, path, entry, visit)
		}
		if errors.Is(err, fs.ErrNotExist) { // a running daemon has removed it
			return nil
		}
		return err
	})
}

func visitIfOfRoot(root *os.Root, path string, entry fs.DirEntry, visit func(*os.File, fs.FileInfo) error) error {
	listed, err := entry.Info()
	if err != nil {
		return err
	}
	if !isOfRoot(listed) {
		return nil
	}

	f, err := root.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()

	opened, err := f.Stat() // the path may name another file by now
	if err != nil {
		return err
	}
	if isOfRoot(opened) {
		return visit(f, opened)
	}
	return nil
}

func isOfRoot(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || stat.Uid != 0 {
		return false
	}
	return info.IsDir() || info.Mode().IsRegular() && stat.Nlink == 1
}

// createdAt returns when a file was created. If its file system does not record that, it returns the last change.
func createdAt(f *os.File, info fs.FileInfo) time.Time {
	var stat unix.Statx_t
	err := unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_BTIME, &stat)
	if err != nil || stat.Mask&unix.STATX_BTIME == 0 {
		return info.ModTime()
	}
	return time.Unix(stat.Btime.Sec, int64(stat.Btime.Nsec))
}
