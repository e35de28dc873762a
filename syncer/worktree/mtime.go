package worktree

import (
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/syncer/loop"
)

// newMTime returns the mtime of a new version of a file. old is that of the version before. Either time is 0 if it is unknown.
//
// The result is the author's time, so that all nodes have the same one. But a time in the future becomes the present,
// because Tomcat ignores a changed file until its time has come.
//
// Deployers notice only another mtime, and some compare whole seconds. So a version whose time is not in a later second than old
// gets the second after that. If two versions arrive within one second, that can be the clock's next second.
func newMTime(author, old int64, now time.Time) int64 {
	const second = int64(time.Second)
	present := now.UnixNano()
	if author == 0 || author > present {
		author = present
	}

	isOldInFuture := old > present+second
	switch {
	case old == 0, isOldInFuture, author/second > old/second:
		return author
	case old > present: // a burst of versions must not run ahead of the clock
		return old + int64(time.Millisecond)
	}
	return old + second
}

// mtimeOf returns the mtime of the file that a step writes.
func mtimeOf(step loop.Step, now time.Time) int64 {
	if step.MTime != 0 {
		return min(step.MTime, now.Add(time.Second).UnixNano())
	}
	return newMTime(step.New.Entry.MTime, step.Expect.Stamp.MTime, now)
}

// isTouched reports whether a file with the content of its ancestor has a new time. Tools such as rsync bring that with a new inode.
func isTouched(st vfs.Stat, was loop.Ancestor) bool {
	if was.Stamp.CTime == 0 {
		return false // the earlier time is unknown
	}

	// A restored or copied tree must not be deployed again, and archives keep only whole seconds.
	hasTime := func(mtime int64) bool {
		return st.MTime == mtime || st.Ino != was.Stamp.Ino && st.MTime == mtime-mtime%int64(time.Second)
	}

	// A node has shown the file to its own gateway again.
	isOffer := st.Ino == was.Stamp.Ino && artifact.IsOffer(was.Stamp.MTime, st.MTime)
	// The tool that has made the revision has come to this node too.
	isRepeated := hasTime(was.Entry.MTime)
	return !hasTime(was.Stamp.MTime) && !isOffer && !isRepeated
}
