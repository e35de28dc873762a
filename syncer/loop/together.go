package loop

import (
	"maps"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// This file keeps together what belongs together, so that a gateway elsewhere never meets
// half of it. A missing file counts as deleted only after Config.Settle, so the author
// proposes nothing until then: a renamed file is one change, not two. On the other nodes
// the steps of a commit wait until all their content is there.

const (
	// heldMost is how many times Config.Settle proposals wait for deletions at most.
	heldMost = 3
	// gatherMost is how long steps wait for the content of others at most.
	gatherMost = 2 * time.Second
)

// together knows what others wait for.
type together struct {
	missing pathSet                     // committed files that are missing and not judged yet
	held    time.Time                   // since when proposals wait for them
	dirs    map[manifest.Path]time.Time // new directories, and when each was found
	swept   time.Time                   // when those were dropped that are not new any more

	coming   map[manifest.Revision]int // small files whose content is fetched, by the commit that has them
	until    manifest.Revision         // staged steps wait for content up to this revision; 0: none wait
	gathered time.Time                 // … but not longer than this
}

func newTogether() together {
	return together{missing: pathSet{}, dirs: map[manifest.Path]time.Time{}, coming: map[manifest.Revision]int{}}
}

// awaitsDeletions reports whether proposals wait until the missing files are judged. In a
// directory that other nodes have, too, their gateways have met the change already.
func (l *Loop) awaitsDeletions() bool {
	if l.shared() {
		return false
	}
	t := &l.together
	for p := range t.missing {
		if !l.goesWithOthers(p) {
			t.missing.drop(p)
			continue
		}
		if t.held.IsZero() {
			t.held = l.now
			l.timers.add(l.now.Add(heldMost*l.cfg.Settle), "")
		}
		return l.now.Before(t.held.Add(heldMost * l.cfg.Settle))
	}
	t.held = time.Time{}
	return false
}

// goesWithOthers reports whether a file is still missing, and may be part of a change. One
// that was new itself was a temporary file.
func (l *Loop) goesWithOthers(p manifest.Path) bool {
	w := l.works.get(p)
	if w == nil || w.missingSince.IsZero() || !l.view.Manifest.Entry(p).IsLeaf() {
		return false
	}
	came, lately := l.deletions.arrivals[p]
	return !lately || w.missingSince.Sub(came.at) > l.cfg.Settle
}

// foundDir notes a new directory, which may be listed only in part yet.
func (l *Loop) foundDir(p manifest.Path) {
	dirs := l.together.dirs
	if l.now.Sub(l.together.swept) >= l.cfg.Settle {
		l.together.swept = l.now
		maps.DeleteFunc(dirs, func(_ manifest.Path, at time.Time) bool { return l.now.Sub(at) >= l.cfg.Settle })
	}
	dirs[p] = l.now
	l.timers.add(l.now.Add(l.cfg.Settle), "")
}

// leadsToNewDir reports whether a link leads into a directory that was found less than
// Config.Settle ago.
func (l *Loop) leadsToNewDir(p manifest.Path, target string) bool {
	for dir := manifest.LeadsTo(p, target); dir != ""; dir = dir.Dir() {
		if at, ok := l.together.dirs[dir]; ok && l.now.Before(at.Add(l.cfg.Settle)) {
			return true
		}
	}
	return false
}

// awaitContent notes that other steps wait for the content of w.
func (l *Loop) awaitContent(w *work) {
	if w.liveNews && !l.bigStep(w) {
		w.gathers = true
		l.together.coming[w.step.New.Revision]++
	}
}

// contentCame ends the wait for the content of w, also if it could not be fetched.
func (l *Loop) contentCame(w *work) {
	if !w.gathers {
		return
	}
	w.gathers = false
	coming, in := l.together.coming, w.step.New.Revision
	if coming[in]--; coming[in] == 0 {
		delete(coming, in)
	}
}

// gathering reports whether the staged steps wait for the content of others that were
// committed before.
func (l *Loop) gathering() bool {
	t := &l.together
	if t.until == 0 {
		t.until, t.gathered = l.view.Revision, l.now.Add(gatherMost)
		if len(t.coming) > 0 {
			l.timers.add(t.gathered, "")
		}
	}
	if len(l.toApply) < ApplyMost && l.now.Before(t.gathered) {
		for rev := range t.coming {
			if rev <= t.until {
				return true
			}
		}
	}
	t.until = 0
	return false
}
