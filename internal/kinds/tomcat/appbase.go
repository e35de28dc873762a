package tomcat

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// This file reads the WARs and the folders of an appBase, and removes a folder that Tomcat has left behind.

// version is one WAR on the disk, or the web.xml of a folder. The zero value is a missing file.
type version struct {
	Size   int64  `json:"size"`
	MTime  int64  `json:"mtime"`
	CTime  int64  `json:"ctime,omitempty"`
	Digest string `json:"digest"`
}

// unreadable stands for the digest of a file that cannot be read now.
const unreadable = "unreadable"

func (v version) isGone() bool { return v == version{} }

// isLike reports whether two versions differ at most in their owners and modes.
func (v version) isLike(other version) bool {
	return v.Size == other.Size && v.MTime == other.MTime && v.Digest == other.Digest
}

// folder is the directory that has the name of a WAR. The zero value is a missing one.
type folder struct {
	exists bool
	// isFilling is set if Tomcat unpacks a WAR from elsewhere into it, and has yet to write the tracker.
	isFilling bool
	// Tomcat ends the unpacking with a file that has the WAR's mtime. These are that tracker's times, or 0.
	tracked, written int64
}

func (f folder) hasTracker() bool { return f.tracked != 0 }

// hasTimeOf reports whether the tracker has the mtime of a WAR. Java keeps milliseconds, and its older versions seconds.
func (f folder) hasTimeOf(v version) bool {
	isCutTo := func(unit time.Duration) bool { return f.tracked == v.MTime-v.MTime%int64(unit) }
	return f.hasTracker() && (isCutTo(time.Nanosecond) || isCutTo(time.Millisecond) || isCutTo(time.Second))
}

func trackerOf(dir manifest.Path) manifest.Path { return dir.Join("META-INF/war-tracker") }

// appBase is what a look has found in the tree.
type appBase struct {
	wars    map[manifest.Path]version // those that are replicated, and the folders that are applications of their own
	folders map[manifest.Path]folder
	hasWAR  map[manifest.Path]bool // by the name of the folder; also for a link, and for a WAR that the tree ignores
}

// isRetired reports whether Tomcat has unpacked a folder from a WAR that is gone.
func (b appBase) isRetired(dir manifest.Path) bool {
	return b.folders[dir].hasTracker() && !b.hasWAR[dir]
}

// readAppBase lists a tree. It reads only the WARs that differ from their known versions. hasOtherWAR is that of the follower.
func readAppBase(
	root vfs.FS, ignore *manifest.Ignore, known func(manifest.Path) version, hasOtherWAR func(manifest.Path) bool,
) (appBase, error) {
	entries, err := root.ReadDir("")
	if err != nil {
		return appBase{}, err
	}

	b := appBase{wars: map[manifest.Path]version{}, folders: map[manifest.Path]folder{}, hasWAR: map[manifest.Path]bool{}}
	for _, e := range entries {
		p := manifest.Path(e.Name)
		switch {
		case e.Stat.Kind == manifest.Dir:
			b.folders[p] = readFolder(root, p)
		case isWAR(p):
			b.hasWAR[folderOf(p)] = true
			if e.Stat.Kind == manifest.File && !ignore.Match(p, false) {
				b.wars[p] = readVersion(root, p, e.Stat, known(p))
			}
		}
	}

	for dir, found := range b.folders {
		if b.hasWAR[dir] || found.hasTracker() || isWAR(dir) || ignore.Match(dir, true) {
			continue
		}
		if hasOtherWAR(dir) {
			found.isFilling = true
			b.folders[dir] = found
			continue
		}
		if v, isApplication := readDescriptorOf(root, dir, known(dir)); isApplication {
			b.wars[dir] = v
		}
	}
	return b, nil
}

// readFolder takes a folder that it may not enter for a missing one, because that shows nothing.
func readFolder(root vfs.FS, dir manifest.Path) folder {
	tracker, err := root.Lstat(trackerOf(dir))
	if err != nil {
		return folder{exists: !errors.Is(err, fs.ErrPermission)}
	}
	return folder{exists: true, tracked: tracker.MTime, written: tracker.CTime}
}

func readVersion(root vfs.FS, p manifest.Path, st vfs.Stat, known version) version {
	v := version{Size: st.Size, MTime: st.MTime, CTime: st.CTime, Digest: known.Digest}
	if v == known && known.Digest != unreadable {
		return known
	}

	v.Digest = unreadable
	file, err := root.Open(p)
	if err != nil {
		return v
	}
	defer file.Close()

	hasher := manifest.NewHasher()
	if _, err := io.Copy(hasher, file); err == nil {
		v.Digest = hasher.Digest().String()
	}
	return v
}

// checkRemovable returns the test whether the daemon can empty a directory of a tree, which is at some path.
func checkRemovable(root vfs.FS, path string) func(manifest.Path, vfs.Stat) error {
	top, topErr := root.Lstat("")
	return func(p manifest.Path, st vfs.Stat) error {
		if topErr != nil {
			return topErr
		}
		if st.Dev != top.Dev || st.Volume != 0 {
			return fmt.Errorf("%s is a mount point", p)
		}

		err := unix.Faccessat(unix.AT_FDCWD, filepath.Join(path, string(p)), unix.W_OK|unix.X_OK, unix.AT_EACCESS)
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.EROFS) {
			return fmt.Errorf("the files in %s cannot be removed: %w", p, err)
		}
		return nil
	}
}

// removeUnpacked removes a folder that has a tracker. That goes last, so that a part of the folder is never replicated.
// Tomcat would serve what is left of a folder, so nothing is removed unless each of its directories passes a check.
func removeUnpacked(root vfs.FS, dir manifest.Path, check func(manifest.Path, vfs.Stat) error) error {
	st, err := root.Lstat(dir)
	if err != nil {
		return err
	}
	entries, err := listTree(root, dir, st, check)
	if err != nil {
		return err
	}

	tracker := trackerOf(dir)
	isLast := func(e treeEntry) bool { return e.path == tracker || e.path == tracker.Dir() || e.path == dir }
	last := lists.Filter(entries, isLast)
	for _, e := range append(slices.DeleteFunc(entries, isLast), last...) {
		if err := e.remove(root); err != nil {
			return err
		}
	}
	return nil
}

type treeEntry struct {
	path manifest.Path
	stat vfs.Stat
}

func (e treeEntry) remove(root vfs.FS) error {
	if e.stat.Kind == manifest.Dir {
		return root.Rmdir(e.path)
	}
	return root.RemoveChecked(e.path, e.stat)
}

// listTree returns a path with all below it, each directory after its entries. It follows no link, and enters only what check accepts.
func listTree(root vfs.FS, p manifest.Path, st vfs.Stat, check func(manifest.Path, vfs.Stat) error) ([]treeEntry, error) {
	if st.Kind != manifest.Dir {
		return []treeEntry{{p, st}}, nil
	}
	if err := check(p, st); err != nil {
		return nil, err
	}
	children, err := root.ReadDir(p)
	if err != nil {
		return nil, err
	}

	var all []treeEntry
	for _, child := range children {
		below, err := listTree(root, p.Join(child.Name), child.Stat, check)
		if err != nil {
			return nil, err
		}
		all = append(all, below...)
	}
	return append(all, treeEntry{p, st}), nil
}
