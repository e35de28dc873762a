package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file models the planner that tells the loop when a writer has finished, and has the oracle for unfinished edits.

const (
	quietAfterWrite   = 700 * time.Millisecond
	quietAfterRemoval = 2 * time.Second
	busyAfter         = 5 * time.Second
	busyWrites        = 4
	// busyFile is written by a program that does not finish.
	busyFile manifest.Path = "counter"
)

// writerWatch is what a node's planner and its oracle know about the writers of the tree.
type writerWatch struct {
	planned int // the run of the daemon in which a look at the draft is scheduled, or 0
	// unfinished has the new content whose write has begun since the loop was last told that a writer has finished.
	unfinished map[manifest.Digest]bool
	// awaited has the paths that differed when `gatesync wait` began. They go on as soon as they can be read.
	awaited map[manifest.Path]bool
	// series has the times at which each path was written since its last long pause.
	series   map[manifest.Path][]time.Time
	finished time.Time // when the loop was last told
}

func newWriterWatch() writerWatch {
	return writerWatch{unfinished: map[manifest.Digest]bool{}, awaited: map[manifest.Path]bool{}, series: map[manifest.Path][]time.Time{}}
}

// watchWriter ends the draft of the loop when its writer has been quiet for long enough.
func (n *node) watchWriter() {
	if !n.w.opt.drafts || n.writers.planned == n.life || n.loop.Outlook().Draft.Path == "" {
		return
	}

	n.writers.planned = n.life
	n.w.after(100*time.Millisecond, n.whileRunning(func() {
		n.writers.planned = 0
		draft := n.loop.Outlook().Draft
		quiet := quietAfterWrite
		if draft.Lacks {
			quiet = quietAfterRemoval
		}

		if draft.Path == "" || n.w.now.Sub(draft.Last) < quiet {
			n.watchWriter()
			return
		}
		n.finishWrites(loop.Finished{UpTo: draft.Last.Add(time.Nanosecond)})
	}))
}

// runWait models the start of `gatesync wait`. The paths that differ now wait for no writer, no backup and no rename.
func (n *node) runWait() {
	if !n.alive {
		return
	}

	for _, p := range n.knownPaths() {
		if n.loop.Explain(p).Working {
			n.writers.awaited[p] = true
		}
	}
	for p := range n.w.oracle.temporary {
		if n.writers.awaited[p] {
			n.w.oracle.temporary[p] = time.Time{}
		}
	}
	n.finishWrites(loop.Recheck{})
}

// knownPaths returns each path that a writer or a daemon has ever left on the disk, and each committed one.
func (n *node) knownPaths() []manifest.Path {
	paths := slices.Concat(n.disk.below(""), slices.Collect(maps.Keys(n.rules.by)), slices.Collect(maps.Keys(n.disk.placed)))
	return slices.AppendSeq(paths, maps.Keys(n.w.oracle.held))
}

// endAwaited forgets the awaited paths for which the loop has no work left.
func (n *node) endAwaited() {
	maps.DeleteFunc(n.writers.awaited, func(p manifest.Path, _ bool) bool { return !n.loop.Explain(p).Working })
}

func (n *node) finishWrites(ev loop.Event) {
	n.w.trace("node %d: its writers have finished (%T)", n.index, ev)
	clear(n.writers.unfinished)
	n.writers.finished = n.w.now
	n.post(ev)
}

// writeConstantly lets a program replace a file twice a second for some time.
func (n *node) writeConstantly() {
	for at := time.Duration(0); at < 2*busyAfter; at += 500 * time.Millisecond {
		n.w.after(at, func() {
			if !n.stopped && !n.gone && !n.w.faultsEnded {
				n.replace(busyFile, n.w.text())
			}
		})
	}
}

// beginWrite records that a writer begins a file. The planner may declare that write finished while the file is still open.
func (n *node) beginWrite(text string) {
	if !slices.Contains(n.w.ledger.texts, text) {
		n.writers.unfinished[manifest.DigestOf([]byte(text))] = true
	}
}

// changed adds a write to the series of a path. A long pause begins another series, unless an edit has been waiting all that time.
func (ww *writerWatch) changed(p manifest.Path, now time.Time) {
	times := ww.series[p]
	if len(times) > 0 {
		last := times[len(times)-1]
		if now.Sub(last) >= 2*busyAfter && ww.finished.After(last) {
			times = nil
		}
	}
	ww.series[p] = append(times, now)
}

// isConstant reports whether a path has kept changing for so long that loop.Config.BusyAfter lets it go on.
func (ww *writerWatch) isConstant(p manifest.Path, now time.Time) bool {
	times := ww.series[p]
	return len(times) >= busyWrites && now.Sub(times[0]) >= busyAfter
}

// isUnfinished reports whether a change has content whose writer has not finished.
// A first import does not wait for its writer, and neither does a file that changes constantly.
func (n *node) isUnfinished(c manifest.Change) bool {
	waits := n.w.opt.drafts && !n.isFirstImport() && !n.writers.isConstant(c.Path, n.w.now) && !n.writers.awaited[c.Path]
	return waits && n.writers.unfinished[c.New.Digest]
}
