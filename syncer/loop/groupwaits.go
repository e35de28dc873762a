package loop

import (
	"maps"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// This file keeps related changes together, so that a gateway on another node never sees
// half of them. A missing file counts as deleted only after Config.Settle, so the author
// proposes nothing until then: a renamed file is one change, not two. On the other nodes
// the steps of a commit wait until all their content is there.

const (
	// maxDeletionWaits is how many times Config.Settle proposals wait for deletions at most.
	maxDeletionWaits = 3
	// missingPerWait missing files add one more, so that a large folder that was renamed stays one change.
	missingPerWait = 2000
	// contentWaitTimeout is how long steps wait for the content of others at most.
	contentWaitTimeout = 2 * time.Second
)

// groupWaits tracks the paths that must be ready before related paths can go on.
type groupWaits struct {
	settle time.Duration // Config.Settle
	timers *timerHeap

	missing pathSet                     // committed files that are missing and not judged yet
	held    time.Time                   // since when proposals wait for them
	waits   int                         // how many times Config.Settle they wait
	dirs    map[manifest.Path]time.Time // new directories, and when each was found
	swept   time.Time                   // when those were dropped that are not new any more

	coming   map[manifest.Revision]int // small files whose content is fetched, by the commit that has them
	until    manifest.Revision         // staged steps wait for content up to this revision; 0: none wait
	deadline time.Time                 // … but not longer than this
}

func newGroupWaits(settle time.Duration, timers *timerHeap) groupWaits {
	return groupWaits{
		settle: settle, timers: timers,
		missing: pathSet{}, dirs: map[manifest.Path]time.Time{}, coming: map[manifest.Revision]int{},
	}
}

// awaitsDeletions reports whether proposals wait until the missing files are judged. In a
// directory that other nodes have, too, their gateways have met the change already.
func (l *Loop) awaitsDeletions() bool {
	if l.location.shared() && l.location.Submounts == "" {
		return false
	}
	t := &l.groups
	for p := range t.missing {
		if l.location.sharedAt(p) || !l.isPartOfChange(p) {
			t.missing.drop(p)
			continue
		}
		if t.held.IsZero() {
			t.held, t.waits = l.now, 0
		}
		if waits := maxDeletionWaits + len(t.missing)/missingPerWait; waits > t.waits {
			t.waits = waits
			l.timers.add(t.held.Add(time.Duration(waits)*l.cfg.Settle), "")
		}
		return l.now.Before(t.held.Add(time.Duration(t.waits) * l.cfg.Settle))
	}
	t.held = time.Time{}
	return false
}

// isPartOfChange reports whether a file is still missing, and may be part of a change. One
// that was new itself was a temporary file.
func (l *Loop) isPartOfChange(p manifest.Path) bool {
	w := l.works.get(p)
	if w == nil || w.missingSince.IsZero() || !l.view.Manifest.Entry(p).IsLeaf() {
		return false
	}
	came, lately := l.deletions.arrivals[p]
	return !lately || w.missingSince.Sub(came.at) > l.cfg.Settle
}

// foundDir notes a new directory, which may be listed only in part yet.
func (g *groupWaits) foundDir(p manifest.Path, now time.Time) {
	if now.Sub(g.swept) >= g.settle {
		g.swept = now
		maps.DeleteFunc(g.dirs, func(_ manifest.Path, at time.Time) bool { return now.Sub(at) >= g.settle })
	}
	g.dirs[p] = now
	g.timers.add(now.Add(g.settle), "")
}

// leadsToNewDir reports whether a link leads into a directory that was found less than
// Config.Settle ago.
func (g *groupWaits) leadsToNewDir(p manifest.Path, target string, now time.Time) bool {
	for dir := manifest.LeadsTo(p, target); dir != ""; dir = dir.Dir() {
		if at, ok := g.dirs[dir]; ok && now.Before(at.Add(g.settle)) {
			return true
		}
	}
	return false
}

// awaitContent notes that other steps wait for the content of w.
func (g *groupWaits) awaitContent(w *work) {
	if w.liveNews {
		w.step.gathers = true
		g.coming[w.step.New.Revision]++
	}
}

// contentArrived ends the wait for the content of w, also if it could not be fetched.
func (g *groupWaits) contentArrived(w *work) {
	if !w.step.gathers {
		return
	}
	w.step.gathers = false
	coming, in := g.coming, w.step.New.Revision
	if coming[in]--; coming[in] == 0 {
		delete(coming, in)
	}
}

// awaitsContent reports whether the staged steps wait for the content of others that were
// committed before.
func (g *groupWaits) awaitsContent(view manifest.Revision, staged int, now time.Time) bool {
	if g.until == 0 {
		g.until, g.deadline = view, now.Add(contentWaitTimeout)
		if len(g.coming) > 0 {
			g.timers.add(g.deadline, "")
		}
	}
	if staged < ApplyMost && now.Before(g.deadline) {
		for rev := range g.coming {
			if rev <= g.until {
				return true
			}
		}
	}
	g.until = 0
	return false
}
