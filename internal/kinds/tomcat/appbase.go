package tomcat

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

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

// readAppBase lists a tree. It reads only the WARs that differ from their known versions.
func readAppBase(root vfs.FS, ignore *manifest.Ignore, known func(manifest.Path) version) (appBase, error) {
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

// removeUnpacked removes a folder that has a tracker. That goes last, so that a part of the folder is never replicated.
func removeUnpacked(root vfs.FS, dir manifest.Path) error {
	top, err := root.Lstat("")
	if err != nil {
		return err
	}
	st, err := root.Lstat(dir)
	if err != nil {
		return err
	}

	tracker := trackerOf(dir)
	if err := removeTree(root, dir, st, top.Dev, tracker); err != nil {
		return err
	}
	return removeTree(root, dir, st, top.Dev, "")
}

// removeTree removes a path with all below it, but for one file and the directories above that. It follows no link and enters no mount.
func removeTree(root vfs.FS, p manifest.Path, st vfs.Stat, device uint64, kept manifest.Path) error {
	switch {
	case p == kept:
		return nil
	case st.Kind != manifest.Dir:
		return root.RemoveChecked(p, st)
	case st.Dev != device || st.Volume != 0:
		return fmt.Errorf("%s is a mount point", p)
	}

	entries, err := root.ReadDir(p)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := removeTree(root, p.Join(e.Name), e.Stat, device, kept); err != nil {
			return err
		}
	}

	if isAboveKept := kept != "" && (p == kept.Dir() || p == kept.Dir().Dir()); isAboveKept {
		return nil
	}
	return root.Rmdir(p)
}
