package worktree

import (
	"strings"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// unpackTime is how long Tomcat may still be unpacking or removing the directory of a WAR that has been deleted.
// It writes its tracker last, and removes it among the first files.
const unpackTime = time.Minute

// unpackedDirs distinguishes the directories that Tomcat has unpacked from a WAR beside them from
// those that an operator has deployed. Safe for concurrent use.
type unpackedDirs struct {
	root *rootKeeper
	now  func() time.Time
	// review asks for a scan of a directory after some time. It may be nil.
	review func(dir manifest.Path, after time.Duration)

	mu   sync.Mutex
	seen map[manifest.Path]unpackedDir // those that are not known to be gone
}

// unpackedDir is what is known about a directory that has had a WAR or a tracker.
type unpackedDir struct {
	inode      uint64
	aloneSince time.Time // when it was first found with neither; zero while it has one of them
}

func newUnpackedDirs(root *rootKeeper, now func() time.Time) *unpackedDirs {
	return &unpackedDirs{root: root, now: now, seen: map[manifest.Path]unpackedDir{}}
}

// has reports whether dir stays on its node. It does while it has a WAR or a tracker, and for unpackTime after that.
// Another directory that takes its name is judged by itself.
func (u *unpackedDirs) has(dir manifest.Path) bool {
	hasSign, inode := u.read(dir)

	u.mu.Lock()
	defer u.mu.Unlock()
	known, isKnown := u.seen[dir]
	switch {
	case inode != 0 && hasSign:
		u.seen[dir] = unpackedDir{inode: inode}
		return true
	case !isKnown || known.inode != inode:
		delete(u.seen, dir)
		return hasSign
	case known.aloneSince.IsZero():
		u.seen[dir] = unpackedDir{inode: inode, aloneSince: u.now()}
		if u.review != nil {
			u.review(dir, unpackTime)
		}
		return true
	case u.now().Sub(known.aloneSince).Abs() >= unpackTime:
		delete(u.seen, dir)
		return false
	}
	return true
}

// hasSign reports whether a directory has a WAR or a tracker now (manifest.UnpackedSigns).
func (u *unpackedDirs) hasSign(dir manifest.Path) bool {
	hasSign, _ := u.read(dir)
	return hasSign
}

// read also returns the inode of the directory, or 0 if that is missing.
func (u *unpackedDirs) read(dir manifest.Path) (hasSign bool, inode uint64) {
	g, done, err := u.root.Borrow()
	if err != nil {
		return false, 0 // nothing is done in a tree without a root
	}
	defer done()

	signs := manifest.UnpackedSigns(dir)
	hasSign = exists(g.FS, signs[0]) || exists(g.FS, signs[1])
	if st, err := g.FS.Lstat(dir); err == nil {
		inode = st.Ino
	}
	return hasSign, inode
}

func exists(root vfs.FS, p manifest.Path) bool {
	_, err := root.Lstat(p)
	return err == nil
}

// NoteCreated takes the file event about a new entry. A new directory often gets the inode of the one that was removed before it.
func (t *Tree) NoteCreated(p manifest.Path) {
	t.unpacked.mu.Lock()
	defer t.unpacked.mu.Unlock()
	delete(t.unpacked.seen, p)
}

// IgnoreByContent is Ignore without what the Tree remembers about the directories that a gateway has unpacked.
func (t *Tree) IgnoreByContent() *manifest.Ignore { return t.cfg.Ignore.Unpacked(t.unpacked.hasSign) }

// ReviewFolderOf takes a file event about a path that may be a WAR. No event would tell that its folder has become the operator's.
func (t *Tree) ReviewFolderOf(p manifest.Path) {
	if folder, isWAR := strings.CutSuffix(string(p), ".war"); isWAR && p.Dir() == "" && folder != "" {
		t.Ignores(manifest.Path(folder), true) // begins the wait of unpackTime
	}
}
