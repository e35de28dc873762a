package loop

import (
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// ApplyMost is the largest number of steps in one Apply.
const ApplyMost = 2000

// lackMax is the longest pause before missing content is fetched again.
const lackMax = 30 * time.Second

// lack is a blob that could not be fetched.
type lack struct {
	tries int
	at    time.Time // the next try is not before this
	why   string
}

// fetch asks for w's blob. The step is staged when the blob is here.
func (l *Loop) fetch(w *work, ref manifest.BlobRef) {
	if k, ok := l.lacks[ref.Digest]; ok && l.now.Before(k.at) {
		l.waitForContent(w, ref.Digest, k)
		return
	}
	l.enter(w, fetching)
	l.awaitContent(w)
	if l.bigStep(w) {
		l.bigComing.add(w.path)
	}
	if _, asked := l.wants[ref.Digest]; !asked {
		l.asks = append(l.asks, ref)
		l.baseOf(w, ref)
	}
	l.wants[ref.Digest] = append(l.wants[ref.Digest], w.path)
}

// baseOf notes the version that the fetched blob replaces. The blob store has the
// content that was last seen and the agreed one.
func (l *Loop) baseOf(w *work, ref manifest.BlobRef) {
	base := w.obs.Entry
	if w.obs.Result != Seen {
		a, _ := l.anc.Get(w.path)
		base = a.Entry
	}
	if l.bases == nil {
		l.bases = manifest.Bases{}
	}
	l.bases.Note(manifest.Entry{Kind: manifest.File, Digest: ref.Digest}, base)
}

// waitForContent stops the work on a path whose content cannot be fetched now.
func (l *Loop) waitForContent(w *work, d manifest.Digest, k lack) {
	w.trouble.failing = fmt.Sprintf("its content (%s) cannot be fetched", d.Short())
	if k.why != "" {
		w.trouble.failing += ": " + k.why
	}
	l.enter(w, waiting)
	l.decideLater(w, k.at.Sub(l.now))
}

// peerBack retries all failed fetches at once, because a node can be reached again.
func (l *Loop) peerBack() {
	if len(l.lacks) == 0 {
		return
	}
	clear(l.lacks)
	l.works.each(func(w *work) bool {
		if w.state == waiting && w.trouble.failing != "" {
			l.ready.add(w.path)
		}
		return true
	})
}

func (l *Loop) sendFetch() {
	if len(l.asks) > 0 {
		l.emit(Fetch{Blobs: l.asks, Bases: l.bases})
		l.asks, l.bases = nil, nil
	}
}

func (l *Loop) fetched(ev Fetched) {
	for _, d := range ev.Have {
		delete(l.lacks, d)
		l.arrived(d, true)
	}
	for d, k := range l.lacks { // which no path needs any more
		if k.at.Add(lackMax).Before(l.now) && l.wants[d] == nil {
			delete(l.lacks, d)
		}
	}
	for _, d := range ev.Failed {
		k := l.lacks[d]
		k.at, k.why = l.now.Add(Backoff(failDelay, lackMax, k.tries)), ev.Why
		k.tries++
		l.lacks[d] = k
		l.arrived(d, false)
	}
	if len(l.wants) == 0 { // a map keeps its memory when it becomes empty
		l.wants = map[manifest.Digest][]manifest.Path{}
	}
}

func (l *Loop) arrived(d manifest.Digest, have bool) {
	paths := l.wants[d]
	delete(l.wants, d)
	for _, p := range paths {
		w := l.works.get(p)
		if w == nil || w.state != fetching || w.step.New.Entry.Digest != d {
			continue
		}
		c, _ := l.view.Manifest.Get(p)
		switch {
		case !have:
			l.waitForContent(w, d, l.lacks[d])
		case c != *w.step.New: // the log has moved on
			l.enter(w, known)
			l.ready.add(p)
		default:
			w.trouble.failing = ""
			l.stage(w)
		}
	}
}

// stageRemovals stages the removal of directories in which nothing is left to wait
// for.
func (l *Loop) stageRemovals() {
	paths := l.leaving.sorted()
	slices.Reverse(paths)
	for _, p := range paths {
		w := l.works.get(p)
		blocked := false
		l.works.under(p, func(below *work) bool {
			going := below.state == staged || below.state == applying
			blocked = !going || below.step.Op != Remove
			return !blocked
		})
		if blocked {
			continue
		}
		l.leaving.drop(p)
		if w.step.Op == PutFile {
			l.fetch(w, w.step.New.Entry.Blob())
			continue
		}
		l.stage(w)
	}
}

// applySteps starts the staged steps: each big file alone, and all others together.
// Only one Apply of small steps runs at a time.
func (l *Loop) applySteps() {
	for _, p := range l.bigToApply.sorted() {
		if w := l.works.get(p); l.onDisk(p.Dir()) {
			l.start(w)
			l.emit(Apply{Steps: []Step{w.step.full(p)}, Reached: l.view.Revision, Begun: l.begun})
		}
	}
	if l.applying > 0 {
		return
	}
	l.stageLater()
	if len(l.toApply) == 0 || l.gathering() {
		return
	}
	small := l.nextSteps()
	for _, s := range small {
		l.start(l.works.get(s.Path))
	}
	if len(l.toApply) == 0 && len(l.inOrder) == 0 { // after a join, both have memory for all paths
		l.toApply, l.inOrder = pathSet{}, nil
	}
	l.applying = len(small)
	l.emit(Apply{Steps: small, Reached: l.view.Revision, Begun: l.begun})
}

// nextSteps returns the steps of the next Apply. All staged steps are put in order
// once, and then used up, because there can be hundreds of thousands.
func (l *Loop) nextSteps() []Step {
	next := make([]Step, 0, min(len(l.toApply), ApplyMost))
	for len(next) == 0 { // toApply is not empty
		if len(l.inOrder) == 0 {
			l.inOrder = l.orderStaged()
		}
		n := min(len(l.inOrder), ApplyMost)
		if 1 < n && n < len(l.inOrder) && Renames(l.staged(l.inOrder[n-1]), l.staged(l.inOrder[n])) {
			n-- // both names belong into one Apply
		}
		for _, p := range l.inOrder[:n] {
			if l.toApply.has(p) {
				next = append(next, l.works.get(p).step.full(p))
			}
		}
		l.inOrder = l.inOrder[n:]
	}
	Arrange(next, l.cfg.Order) // some may have become other steps
	return next
}

// staged returns the step of a path, the zero Step if it has none by now.
func (l *Loop) staged(p manifest.Path) Step {
	if w := l.works.get(p); w != nil && w.step != nil {
		return w.step.full(p)
	}
	return Step{}
}

func (l *Loop) orderStaged() []manifest.Path {
	steps := make([]Step, 0, len(l.toApply))
	for _, p := range l.toApply.sorted() {
		steps = append(steps, l.works.get(p).step.full(p))
	}
	paths := make([]manifest.Path, len(steps))
	for i, p := range arrange(steps, l.cfg.Order) {
		paths[i] = steps[p.step].Path
	}
	return paths
}

func (l *Loop) start(w *work) {
	l.enter(w, applying)
	w.again = false
	l.toApply.drop(w.path)
	l.bigToApply.drop(w.path)
}

// stage marks w's step as ready.
func (l *Loop) stage(w *work) {
	l.enter(w, staged)
	switch {
	case l.bigStep(w):
		l.bigToApply.add(w.path)
	case w.step.Op == PutSymlink, l.removesBigFile(w):
		l.later.add(w.path)
	default:
		l.toApply.add(w.path)
	}
}

// bigStep reports whether w's step takes so long that other steps must not wait for
// it.
func (l *Loop) bigStep(w *work) bool {
	return w.step.Op == PutFile && w.step.New.Entry.Size >= l.cfg.BigFile
}

func (l *Loop) onDisk(dir manifest.Path) bool {
	if dir == "" {
		return true
	}
	a, _ := l.anc.Get(dir)
	return a.Entry.IsDir()
}

func (l *Loop) applied(ev Applied) {
	for _, r := range ev.Results {
		w := l.works.get(r.Path)
		if w == nil || w.state != applying {
			continue
		}
		if !l.bigStep(w) {
			l.applying--
		}
		l.stepped(w, r)
	}
}

func (l *Loop) stepped(w *work, r StepResult) {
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
		if w.step.Repair {
			l.repairs.did(w.path, l.now)
		}
		l.changedDirs.changes++ // also if the ancestor stays, as after a restore
		l.setAncestor(w, r.Ancestor)
		if c, _ := l.view.Manifest.Get(w.path); c.Entry.Same(w.step.New.Entry) {
			w.news.pending = 0
		} else if r.Ancestor != nil && len(w.news.chain) > 0 && w.news.chain[0].old == r.Ancestor.Revision {
			w.news.pending = max(w.news.pending, w.news.chain[0].revision) // it continues, but the disk has followed the log up to here
		}
		l.forget(w.path)
		w.trouble.tries, w.trouble.setbacks, w.trouble.why, w.dirToMake, w.afterPowerLoss, w.whileClosed = 0, 0, "", false, false, false
		w.rested()
		w.trouble.fails, w.trouble.failing, w.trouble.noRoom = 0, "", false
		l.enter(w, known)
		w.obs = &unseen
		delete(l.rulings, w.path)
		if w.again {
			l.lookNow(w)
		} else {
			l.ready.add(w.path)
		}
		l.wakeAround(w)
	case StepLeft:
		l.agree(w, Ancestor{}, false)
		l.holdBack(w, GuardLeft, "it still holds ignored files", w.step.Expect.Entry)
	case StepSurprise:
		w.trouble.setbacks++
		if r.Err != nil {
			w.trouble.why = r.Err.Error()
		}
		l.lookLater(w, Backoff(busyDelay, failMax, int(w.trouble.setbacks)))
	case StepBusy:
		w.trouble.why = "somebody is writing it"
		if r.Err != nil {
			w.trouble.why = r.Err.Error()
		}
		l.lookLater(w, Backoff(busyDelay, busyMax, int(w.trouble.setbacks)))
		w.trouble.setbacks++
	default:
		w.trouble.failing = "cannot be written"
		if r.Err != nil {
			w.trouble.failing = r.Err.Error()
		}
		first, most := failDelay, failMax
		if w.trouble.noRoom = r.Outcome == StepNoRoom; w.trouble.noRoom {
			first, most = noRoomDelay, noRoomDelay
		}
		l.lookLater(w, Backoff(first, most, int(w.trouble.fails)))
		w.trouble.fails++
	}
}
