package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/gatesync/gatesync/node/datadir"
)

// fileVersion identifies a file. The inode alone does not, because a new file may get that of a deleted one.
type fileVersion struct {
	inode    uint64
	modified int64
}

// keepDataOwner calls fn, and gives the node's user what root has written to the data directory meanwhile, also after a failure.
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

	older := map[fileVersion]bool{}
	err = eachFileOfRoot(a.dataDir, func(_ *os.File, version fileVersion) error {
		older[version] = true
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the owners in %s: %w", a.dataDir, err)
	}

	failure := fn()

	err = eachFileOfRoot(a.dataDir, func(f *os.File, version fileVersion) error {
		if older[version] {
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
func eachFileOfRoot(dir string, visit func(*os.File, fileVersion) error) error {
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

func visitIfOfRoot(root *os.Root, path string, entry fs.DirEntry, visit func(*os.File, fileVersion) error) error {
	listed, err := entry.Info()
	if err != nil {
		return err
	}
	if _, ofRoot := versionIfOfRoot(listed); !ofRoot {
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
	if version, ofRoot := versionIfOfRoot(opened); ofRoot {
		return visit(f, version)
	}
	return nil
}

func versionIfOfRoot(info fs.FileInfo) (version fileVersion, ofRoot bool) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || stat.Uid != 0 {
		return fileVersion{}, false
	}
	plainFile := info.Mode().IsRegular() && stat.Nlink == 1
	return fileVersion{stat.Ino, info.ModTime().UnixNano()}, plainFile || info.IsDir()
}
