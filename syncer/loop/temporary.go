package loop

import (
	"time"

	"github.com/gatesync/gatesync/internal/policy/tempname"
	"github.com/gatesync/gatesync/manifest"
)

// This file delays new paths with temporary names until the program that writes the tree has
// ended. By then it has renamed or removed them, and a path that is left is proposed. A delayed
// path is in the state waiting, and neither commands nor hooks wait for it.

const (
	// TemporaryDelay is how long nothing must be written in the tree before a temporary name is proposed.
	TemporaryDelay = 5 * time.Second
	// maxTemporaryDelay limits the delay after the last change of a temporary name, because a
	// gateway may write other files without a pause, or keep a temporary file open.
	maxTemporaryDelay = 2 * time.Minute
)

// whyDelayed is the reason that Explain gives for a delayed path.
const whyDelayed = "it has a temporary name, so it waits until the tree is no longer written; `gatesync wait` on that node sends it at once"

// temporaryNames decides when the delay ends. All delayed paths share one time, because a
// program such as rsync --delay-updates keeps its first file until it has written the last.
type temporaryNames struct {
	changed time.Time // the last change of a new path with a temporary name
	written time.Time // the last change of any path by a process of this machine
	open    pathSet   // new temporary files that the last look could not read
	waiting bool      // a path may be delayed
	late    bool      // a scan has found a delayed path, so it may be much older than its first look
	wakeAt  time.Time // for which a timer is set
}

// end returns when the delay ends if nothing more is written.
func (t *temporaryNames) end() time.Time {
	latest := t.changed.Add(maxTemporaryDelay)
	switch quiet := t.written.Add(TemporaryDelay); {
	case len(t.open) > 0, quiet.After(latest):
		return latest
	case t.written.After(t.changed):
		return quiet
	}
	return t.changed.Add(TemporaryDelay)
}

// witnessed records a file event. For a delayed path the next look tells whether it has changed.
func (t *temporaryNames) witnessed(w *work, now time.Time) {
	switch {
	case t.open.has(w.path):
		t.changed = now
	case !w.proposal.delayed:
		t.written = now
	}
}

// looked records a look before its work takes it. isNew is true if the entry is new and the path has no note.
func (t *temporaryNames) looked(w *work, obs Observation, isNew bool, now time.Time) {
	wasOpen := t.open.has(w.path)
	t.open.drop(w.path)
	switch {
	case !isNew || !tempname.Is(w.path):
	case w.again, obs.Result == Busy, obs.Result == Unreadable:
		t.open.add(w.path)
		if !wasOpen && w.obs.Result == 0 {
			t.changed = now
		}
		if w.trouble.tries >= stuckTries && w.trouble.rechecks == 0 {
			w.proposal.urgent = false // the command does not wait for a file that stays busy
		}
	case obs.Result != w.obs.Result, !obs.Entry.Same(w.obs.Entry):
		t.changed = now
	}
}

// delays reports whether an edit must wait. If so, it sets a timer for the end of the delay.
func (t *temporaryNames) delays(w *work, f *pathFacts, now time.Time, timers *timerHeap) bool {
	isNew := isNewAfter(f.ancestor.Entry, f.disk) && isNewAfter(f.committed.Entry, f.disk) &&
		(w.proposal.entry == nil || isNewAfter(*w.proposal.entry, f.disk))
	if !isNew || w.proposal.urgent || w.proposal.asParent || f.ruling != 0 || !now.Before(t.end()) || !isTemporary(w.path, f.disk) {
		return false
	}
	t.waiting, t.late = true, t.late || !w.evidence.here
	t.setTimer(now, timers)
	return true
}

// isNewAfter reports whether an entry is no edit of the one before it. A file in the place of a directory is new.
func isNewAfter(before, e manifest.Entry) bool {
	return before.Absent() || before.IsDir() && !e.IsDir()
}

// isTemporary reports whether an entry has a name that programs use for temporary entries of its kind.
func isTemporary(p manifest.Path, e manifest.Entry) bool {
	if tempname.IsChallenge(p) {
		return false
	}
	if e.IsDir() {
		return tempname.IsDir(p)
	}
	return e.IsLeaf() && tempname.Is(p)
}

// takeDue returns the delayed works if their delay has ended.
func (t *temporaryNames) takeDue(works *workMap, now time.Time, timers *timerHeap) (due []*work) {
	if !t.waiting {
		return nil
	}
	if now.Before(t.end()) {
		t.setTimer(now, timers)
		return nil
	}
	t.waiting, t.late = false, false
	for w := range works.each {
		if w.proposal.delayed {
			due = append(due, w)
		}
	}
	return due
}

// setTimer makes sure that the loop wakes up when the delay ends, or earlier.
func (t *temporaryNames) setTimer(now time.Time, timers *timerHeap) {
	if end := t.end(); !t.wakeAt.After(now) || end.Before(t.wakeAt) {
		t.wakeAt = end
		timers.add(end, "")
	}
}

// stuck counts the open temporary files that nothing waits for.
func (t *temporaryNames) stuck(works *workMap) (n int) {
	for p := range t.open {
		if w := works.byPath[p]; w != nil && w.stuck() {
			n++
		}
	}
	return n
}
