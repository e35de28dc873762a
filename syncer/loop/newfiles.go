package loop

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
)

// This file keeps what the deletion guard knows about new files. Each of them can succeed one
// missing file, as long as it is there.

// arrival is a file or link that has appeared on this disk.
type arrival struct {
	since    time.Time // when it was first seen
	at       time.Time // when it was last seen as new
	accepted time.Time // when it was committed; zero: not yet
	used     bool      // it has succeeded a file whose deletion is committed
	reserved bool      // it replaces a file that still counts, so the move that has brought it does not use it
}

// place is the path and content of the successor of a file.
type place struct {
	path manifest.Path
	what deletions.Content
}

// moves has the pending deletions that have a successor. A new file succeeds one at most.
type moves struct {
	to   map[manifest.Path]place         // by the old name
	from map[manifest.Path]manifest.Path // the old name by the new one
}

func (m moves) add(from manifest.Path, to place) { m.to[from], m.from[to.path] = to, from }

func (m moves) has(from manifest.Path) bool { _, moved := m.to[from]; return moved }

func (m moves) drop(from manifest.Path) {
	if to, moved := m.to[from]; moved {
		delete(m.to, from)
		delete(m.from, to.path)
	}
}

// written records that the disk has the entry e at p, where it had the entry was.
func (g *deletionGuard) written(p manifest.Path, was, e manifest.Entry, now time.Time) {
	if !e.IsLeaf() {
		return
	}
	if was.IsLeaf() {
		if deletions.ContentOf(was) != deletions.ContentOf(e) {
			g.edits[p], g.holds.changed = now, true
		}
		return
	}
	a, known := g.arrivals[p]
	if !known || !a.accepted.IsZero() { // a proposal that is retried keeps its time
		a = arrival{since: now}
	}
	a.at = now
	g.arrivals[p] = a
	g.holds.changed = true
}

// accepted records that a new file is committed. The time of the commit counts for a file that
// this node has not seen.
func (g *deletionGuard) accepted(p manifest.Path, committed, now time.Time) {
	a, known := g.arrivals[p]
	if !known {
		a = arrival{since: committed, at: now}
	}
	a.accepted = now
	g.arrivals[p] = a
	g.holds.changed = true
}

// overwritten records that a change from elsewhere replaces the entry was at p. Its content is no arrival of this disk.
func (g *deletionGuard) overwritten(p manifest.Path, was, is manifest.Entry) {
	if !was.SameContent(is) {
		delete(g.arrivals, p)
	}
}

// use records that a committed move ended at this path.
func (g *deletionGuard) use(p manifest.Path) {
	if a, ok := g.arrivals[p]; ok {
		a.used, a.reserved = a.used || !a.reserved, false
		g.arrivals[p] = a
		g.holds.changed = g.holds.changed || !a.used
	}
}

// reserve keeps the end of a move free for a missing file that it replaces.
func (g *deletionGuard) reserve(p manifest.Path) {
	if a, ok := g.arrivals[p]; ok {
		a.reserved = true
		g.arrivals[p] = a
	}
}

// unused returns the arrivals at some paths that have replaced no file.
func (g *deletionGuard) unused(paths iter.Seq[manifest.Path]) iter.Seq2[manifest.Path, arrival] {
	return func(yield func(manifest.Path, arrival) bool) {
		for p := range paths {
			a, arrived := g.arrivals[p]
			if _, meant := g.moves.from[p]; arrived && !a.used && !meant && !yield(p, a) {
				return
			}
		}
	}
}

// expire drops the arrivals, edits and committed deletions that are older than the window. Nothing is dropped while
// held or overdue deletions wait for new files, because a deployment is judged as a whole, however long it takes.
func (g *deletionGuard) expire(now time.Time, window time.Duration) {
	g.swept = now
	g.others.expire(now, window)
	if len(g.holds.went) > 0 || g.isOverdue {
		return
	}
	old := func(at time.Time) bool { return at.Add(window).Before(now) }
	g.recent = slices.DeleteFunc(g.recent, func(d recentDeletion) bool { return old(d.at) })
	maps.DeleteFunc(g.arrivals, func(_ manifest.Path, a arrival) bool { return old(a.at) && !g.mayExcuse(a.at) })
	maps.DeleteFunc(g.edits, func(_ manifest.Path, at time.Time) bool { return old(at) && !g.mayExcuse(at) })
	// These are new ones, because maps and slices keep their memory.
	g.recent, g.arrivals, g.edits = slices.Clone(g.recent), maps.Collect(maps.All(g.arrivals)), maps.Collect(maps.All(g.edits))
}

// mayExcuse reports whether a file that came at some time may count for a deletion that waits for its gateway.
func (g *deletionGuard) mayExcuse(came time.Time) bool {
	return !g.onTrialFrom.IsZero() && !came.Before(g.onTrialFrom)
}

// manyArrivals is the number from which their memory is worth waking a tree in which nothing happens.
const manyArrivals = 1000

// sweepArrivals drops old arrivals once in a window.
func (g *deletionGuard) sweepArrivals(now time.Time, window time.Duration, timers *timerHeap) {
	if g.remembered() > 0 && now.Sub(g.swept) > window {
		g.expire(now, window)
	}
	if at := g.swept.Add(window + time.Second); g.remembered() >= manyArrivals && !at.Equal(g.sweepAt) {
		g.sweepAt = at
		timers.add(at, "")
	}
}

// remembered counts the changes that expire drops in the end.
func (g *deletionGuard) remembered() int { return len(g.arrivals) + len(g.edits) + g.others.changes }
