package loop

import (
	"errors"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// ApplyMost is the largest number of steps in one Apply, unless all of them only add paths.
const ApplyMost = 2000

// maxAdditions is the limit for those. The executor works on several groups of them at a time.
const maxAdditions = 4 * ApplyMost

// fetch asks for w's blob. The step is staged when the blob is here.
func (l *Loop) fetch(w *work, ref manifest.BlobRef) {
	if f, ok := l.fetches.failures[ref.Digest]; ok && l.now.Before(f.retryAt) {
		l.waitForContent(w, ref.Digest)
		return
	}
	l.enter(w, fetching)
	if !l.steps.isBig(w) {
		l.content.awaitContent(w)
	}
	base := w.obs.Entry // the blob store has the content that was seen last, and that of the ancestor
	if w.obs.Result != Seen {
		a, _ := l.anc.Get(w.path)
		base = a.Entry
	}
	l.fetches.add(w.path, ref, base)
}

// waitForContent stops the work on a path whose content cannot be fetched now.
func (l *Loop) waitForContent(w *work, d manifest.Digest) {
	failure := l.fetches.failures[d]
	w.trouble.failing = fmt.Sprintf("its content (%s) cannot be fetched", d.Short())
	if failure.why != "" {
		w.trouble.failing += ": " + failure.why
	}
	l.enter(w, waiting)
	l.decideLater(w, failure.retryAt.Sub(l.now))
}

// peerBack retries all failed fetches at once, because a node can be reached again.
func (l *Loop) peerBack() {
	if len(l.fetches.failures) == 0 {
		return
	}
	clear(l.fetches.failures)
	for w := range l.works.each {
		if w.state == waiting && w.trouble.failing != "" {
			l.ready.add(w.path)
		}
	}
}

func (l *Loop) fetched(ev Fetched) {
	for _, d := range ev.Have {
		delete(l.fetches.failures, d)
		l.fetchEnded(d, l.fetches.end(d), true)
	}
	l.fetches.expire(l.now)
	for _, d := range ev.Failed {
		l.fetchEnded(d, l.fetches.failed(d, ev.Why, l.now), false)
	}
}

// fetchEnded continues the paths that waited for a blob.
func (l *Loop) fetchEnded(d manifest.Digest, paths []manifest.Path, have bool) {
	for _, p := range paths {
		w := l.works.get(p)
		if w == nil || w.state != fetching || w.step.placed().Digest != d {
			continue
		}
		c, _ := l.view.Manifest.Get(p)
		switch {
		case c != *w.step.New: // the log has moved on
			l.enter(w, known)
			l.ready.add(p)
		case !have:
			l.waitForContent(w, d)
		default:
			w.trouble.failing = ""
			l.stage(w)
		}
	}
}

// stageRemovals stages the removal of directories in which nothing is left to wait
// for.
func (l *Loop) stageRemovals() {
	stays := func(w *work) bool { return w.state != staged && w.state != applying || w.step.Op != Remove }
	for _, p := range slices.Backward(l.steps.leaving.sorted()) {
		w := l.works.get(p)
		if l.works.anyUnder(p, stays) {
			continue
		}
		l.steps.leaving.drop(p)
		if w.step.Op == PutFile {
			l.fetch(w, w.step.placed().Blob())
			continue
		}
		l.stage(w)
	}
}

// applySteps starts the staged steps: each big file alone or with its new folder, and all others together.
// Only one Apply of small steps runs at a time.
func (l *Loop) applySteps() {
	l.releaseChanging()
	l.releaseFolders()
	for _, p := range l.steps.big.sorted() {
		if w := l.works.get(p); l.anc.hasDir(p.Dir()) && !l.isEarly(w) {
			l.startApply([]Step{w.step.full(p)}, true)
		}
	}
	if l.steps.running > 0 {
		return
	}
	l.arrangeWaits()
	if len(l.steps.small) == 0 || l.content.awaitsContent(l.view.Revision, len(l.steps.small), l.now) {
		return
	}
	small := l.steps.next(l.cfg.Order)
	l.steps.running = len(small)
	l.steps.runsFolder = l.steps.folders.of(small[len(small)-1].Path) != nil
	l.startApply(small, false)
}

func (l *Loop) startApply(steps []Step, isBig bool) {
	for _, s := range steps {
		w := l.works.get(s.Path)
		l.enter(w, applying)
		w.again, w.step.isApart = false, isBig
	}
	l.steps.started(steps)
	l.emit(Apply{Steps: steps, Reached: l.view.Revision, Begun: l.root.begun, IsBig: isBig})
}

// stage marks w's step as ready.
func (l *Loop) stage(w *work) {
	l.enter(w, staged)
	l.beginFolder(w)
	l.steps.add(w)
}

func (l *Loop) applied(ev Applied) {
	for _, r := range ev.Results {
		w := l.works.get(r.Path)
		if w == nil || w.state != applying {
			continue
		}
		if !w.step.isApart {
			l.steps.running--
		}
		l.steps.upset = l.steps.upset || r.Outcome != StepDone
		l.stepEnded(w, r)
	}
}

func (l *Loop) stepEnded(w *work, r StepResult) {
	if w.otherRoot {
		w.otherRoot = false
		if r.Outcome == StepDone {
			l.emit(Record{Updates: []Update{{Path: w.path}}})
		}
		l.lookNow(w)
		return
	}
	switch r.Outcome {
	case StepDone:
		if was, is := w.step.Expect.Entry, w.step.New.Entry; !wasThereAlready(was, is) {
			l.steps.done.Add(was, is)
		}
		if w.step.Repair {
			l.repairs.add(w.path, l.now)
		}
		if l.location.sharedAt(w.path) && l.rulings[w.path] == Restore {
			l.location.restores.add(w.path, l.now.Add(l.cfg.Settle))
		}
		l.touches.add(w.path, l.now)
		l.drafts.forget(w.path)
		l.changedDirs.changes++                             // also if the ancestor stays, as after a restore
		if w.step.Merged != nil && w.step.Merged.Absent() { // the removal is an edit of this disk, so the ancestor stays
			agreed, _ := l.anc.Get(w.path)
			agreed.Stamp.Racy = true
			r.Ancestor = &agreed
			l.emit(Record{Updates: []Update{{Path: w.path, Ancestor: r.Ancestor}}})
		}
		l.setAncestor(w, r.Ancestor)
		delete(l.rewrites, w.path)
		if c, _ := l.view.Manifest.Get(w.path); w.step.New.Entry.Satisfies(c.Entry) {
			w.news.pending = 0
		} else if r.Ancestor != nil && len(w.news.chain) > 0 && w.news.chain[0].old == r.Ancestor.Revision {
			w.news.pending = max(w.news.pending, w.news.chain[0].revision) // it continues, but the disk has followed the log up to here
		}
		l.forget(w.path)
		w.trouble.tries, w.trouble.setbacks, w.trouble.why, w.dirToMake, w.afterPowerLoss, w.whileClosed = 0, 0, "", false, false, false
		if w.step.Merged == nil {
			w.lookHandled()
		}
		w.trouble.fails, w.trouble.failing, w.trouble.noRoom = 0, "", false
		l.enter(w, known)
		w.obs = &unseen
		delete(l.rulings, w.path)
		if w.again || w.step.Merged != nil {
			l.lookNow(w)
		} else {
			l.ready.add(w.path)
		}
		l.wakeAround(w)
	case StepLeft:
		l.agree(w, Ancestor{}, false)
		l.holdBack(w, GuardLeft, "it still contains ignored files", w.step.Expect.Entry)
	case StepKept:
		l.lookNow(w)
	case StepSurprise:
		w.trouble.noRoom = false
		w.trouble.setbacks++
		if r.Err != nil {
			w.trouble.why = r.Err.Error()
		}
		l.lookLater(w, backoff.Delay(busyDelay, maxFailDelay, int(w.trouble.setbacks)))
	case StepBusy:
		w.trouble.noRoom = false
		w.trouble.why = "a program is writing it"
		if r.Err != nil {
			w.trouble.why = r.Err.Error()
		}
		if errors.Is(r.Err, artifact.ErrKept) { // it ends with the gateway's next poll, so commands wait for it
			l.lookLater(w, waitingDelay)
			return
		}
		l.lookLater(w, backoff.Delay(busyDelay, maxBusyDelay, int(w.trouble.setbacks)))
		w.trouble.setbacks++
	default:
		w.trouble.failing = "cannot be written"
		if r.Err != nil {
			w.trouble.failing = r.Err.Error()
		}
		first, most := failDelay, maxFailDelay
		if w.trouble.noRoom = r.Outcome == StepNoRoom; w.trouble.noRoom {
			first, most = noRoomDelay, noRoomDelay
		}
		l.lookLater(w, backoff.Delay(first, most, int(w.trouble.fails)))
		w.trouble.fails++
	}
}

// wasThereAlready reports whether the disk had an entry before the step that applied it, as far as the loop knows.
func wasThereAlready(was, is manifest.Entry) bool {
	if owner, group := was.Accounts(); owner == "" && group == "" { // they were not recorded
		is = is.WithAccounts("", "")
	}
	return was.Satisfies(is)
}
