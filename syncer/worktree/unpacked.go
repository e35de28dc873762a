package worktree

import (
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// unpackTime is how long Tomcat may still be unpacking or removing the directory of a WAR that has been deleted.
// It writes its tracker last, and removes it among the first files.
const unpackTime = time.Minute

// answerTime is how long the gateway's answer about a directory is used. A new directory is asked about at once.
const answerTime = time.Second

// errUnpacked is why a step does not touch a folder that the gateway fills.
var errUnpacked = errors.New("it lies in a folder that the gateway unpacks")

// unpackedDirs distinguishes the directories that Tomcat has unpacked from a WAR from
// those that an operator has deployed. Safe for concurrent use.
type unpackedDirs struct {
	root *rootKeeper
	now  func() time.Time
	// review asks for a scan of a directory after some time. It may be nil.
	review func(dir manifest.Path, after time.Duration)
	ask    func(dir manifest.Path) bool // Config.HasOtherWAR

	mu      sync.Mutex
	seen    map[manifest.Path]unpackedDir // those that are not known to be gone
	answers map[manifest.Path]dirAnswer   // since askedAt
	askedAt time.Time
}

// dirAnswer is a result of Config.HasOtherWAR.
type dirAnswer struct {
	inode       uint64
	hasOtherWAR bool
}

// unpackedDir is what is known about a directory that has had a WAR or a tracker.
type unpackedDir struct {
	inode      uint64
	aloneSince time.Time // when it was first found with neither; zero while it has one of them
}

func newUnpackedDirs(root *rootKeeper, now func() time.Time) *unpackedDirs {
	return &unpackedDirs{root: root, now: now, seen: map[manifest.Path]unpackedDir{}, answers: map[manifest.Path]dirAnswer{}}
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

// hasSign reports whether a directory has a WAR or a tracker now (manifest.UnpackedSigns), or gets a WAR from elsewhere.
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
	return hasSign || u.hasOtherWAR(dir, inode), inode
}

// hasOtherWAR is Config.HasOtherWAR for a directory with some inode. It spares the gateway a question for each file.
func (u *unpackedDirs) hasOtherWAR(dir manifest.Path, inode uint64) bool {
	if u.ask == nil {
		return false
	}

	u.mu.Lock()
	if now := u.now(); now.Sub(u.askedAt).Abs() >= answerTime {
		clear(u.answers)
		u.askedAt = now
	}
	known, isKnown := u.answers[dir]
	u.mu.Unlock()
	if isKnown && known.inode == inode {
		return known.hasOtherWAR
	}

	answer := dirAnswer{inode: inode, hasOtherWAR: u.ask(dir)}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.answers[dir] = answer
	return answer.hasOtherWAR
}

// InOtherWAR reports whether a path belongs to a folder that the gateway fills from a WAR that is not beside it.
func (t *Tree) InOtherWAR(p manifest.Path, isDir bool) bool {
	if t.cfg.HasOtherWAR == nil || !isDir && p.Dir() == "" {
		return false
	}
	_, inode := t.unpacked.read(p.Top())
	return t.unpacked.hasOtherWAR(p.Top(), inode)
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
	delete(t.unpacked.answers, p)
}

// IgnoreByContent is Ignore without what the Tree remembers about the directories that a gateway has unpacked.
func (t *Tree) IgnoreByContent() *manifest.Ignore { return t.cfg.Ignore.Unpacked(t.unpacked.hasSign) }

// ReviewFolderOf takes a file event about a path that may be a WAR. No event would tell that its folder has become the operator's.
func (t *Tree) ReviewFolderOf(p manifest.Path) {
	if folder, isWAR := strings.CutSuffix(string(p), ".war"); isWAR && p.Base() != ".war" {
		t.Ignores(manifest.Path(folder), true) // begins the wait of unpackTime
	}
}
