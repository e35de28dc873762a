package worktree

import (
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// unpackTime is how long Tomcat may still be unpacking a WAR that has been deleted. It writes its tracker last.
const unpackTime = time.Minute

// unpackedDirs distinguishes the directories that Tomcat has unpacked from a WAR beside them from
// those that an operator has deployed. Safe for concurrent use.
type unpackedDirs struct {
	root *rootKeeper
	now  func() time.Time

	mu   sync.Mutex
	seen map[manifest.Path]unpackedDir // those that are not known to be gone
}

// unpackedDir is what is known about a directory that has had a WAR or a tracker.
type unpackedDir struct {
	hadTracker bool
	aloneSince time.Time // when it was first found with neither; zero while it has one of them
}

func newUnpackedDirs(root *rootKeeper, now func() time.Time) *unpackedDirs {
	return &unpackedDirs{root: root, now: now, seen: map[manifest.Path]unpackedDir{}}
}

// has reports whether dir stays on its node (manifest.UnpackedSigns).
//
// A directory that has had a tracker is Tomcat's until it is gone, because Tomcat removes the tracker among the first files.
// Any other stays only while its WAR is there, because Tomcat may be unpacking that.
func (u *unpackedDirs) has(dir manifest.Path) bool {
	g, done, err := u.root.Borrow()
	if err != nil {
		return false // nothing is done in a tree without a root
	}
	defer done()
	signs := manifest.UnpackedSigns(dir)
	hasWAR, hasTracker := exists(g.FS, signs[0]), exists(g.FS, signs[1])

	u.mu.Lock()
	defer u.mu.Unlock()
	known, isKnown := u.seen[dir]
	if hasWAR || hasTracker {
		u.seen[dir] = unpackedDir{hadTracker: hasTracker || known.hadTracker}
		return true
	}
	if !isKnown {
		return false
	}

	if known.aloneSince.IsZero() {
		known.aloneSince = u.now()
		u.seen[dir] = known
	}
	isOperators := !known.hadTracker && u.now().Sub(known.aloneSince).Abs() >= unpackTime
	if isOperators || !exists(g.FS, dir) {
		delete(u.seen, dir)
		return false
	}
	return true
}

func exists(root vfs.FS, p manifest.Path) bool {
	_, err := root.Lstat(p)
	return err == nil
}
