package loop

import (
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// The deletion guard holds deletions that are too many within a minute, or that leave
// the tree empty, until an operator decides (manifest.MassDeletion).
//
// A confirmed missing file is a candidate. Candidates are collected until no look is
// left, and then judged together. Each deletion by this disk counts once. It is
// pending while the file is still committed: as a candidate, held, or proposed. It is
// recent once the log has it. Only the log makes a deletion recent, so lost answers
// and restarts hide none.
//
// A file with a successor (moves.go) does not count as deleted.
type deletionGuard struct {
	candidates pathSet
	first      time.Time // first missing file of the current series
	last       time.Time // last one
	recent     []contentEvent
	arrivals   map[manifest.Path]contentEvent // where content has appeared within the window
	moves      moves
	uncounted  []manifest.Commit // commits that wait until the nodes with this disk are known
	swept      time.Time         // when old arrivals were last dropped
	sweepAt    time.Time         // for which a timer is set to do that again
	came       bool              // there was an arrival since held deletions were last compared
	released   time.Time         // when they were compared
	unsent     unsentDeletions
	above      pathSet // directories above the candidates that were looked at for this series
}

// contentEvent is a file or link that appeared or went.
type contentEvent struct {
	at   time.Time
	what content
	used bool // it has succeeded a file
}

// content is what stays the same in a move. The digest of a link is that of its target.
type content struct {
	kind   manifest.Kind
	digest manifest.Digest
}

func contentOf(e manifest.Entry) content { return content{e.Kind, e.Digest} }

func newDeletionGuard() deletionGuard {
	return deletionGuard{
		candidates: pathSet{}, above: pathSet{}, arrivals: map[manifest.Path]contentEvent{}, moves: newMoves(),
	}
}

// saw records that a file was first found missing.
func (g *deletionGuard) saw(now time.Time, quiet time.Duration) {
	if g.first.IsZero() || len(g.candidates) == 0 && now.Sub(g.last) > quiet {
		g.first = now
	}
	g.last = now
}

// add makes a confirmed missing file a candidate. An earlier judgement about it is
// void.
func (g *deletionGuard) add(p manifest.Path, now time.Time) {
	g.candidates.add(p)
	g.moves.drop(p)
	if g.first.IsZero() {
		g.saw(now, 0)
	}
}

func (g *deletionGuard) drop(p manifest.Path) { g.candidates.drop(p) }

// void drops what was seen in a root that is lost. Its committed deletions still
// count.
func (g *deletionGuard) void() {
	g.candidates, g.above = pathSet{}, pathSet{}
	g.first, g.last = time.Time{}, time.Time{}
}

// arrived records that a file or link has appeared at p.
func (g *deletionGuard) arrived(p manifest.Path, e manifest.Entry, now time.Time) {
	if !e.IsLeaf() {
		return
	}
	was := g.arrivals[p]
	g.arrivals[p] = contentEvent{at: now, what: contentOf(e), used: was.used && was.what == contentOf(e)}
	g.came = true
}

// expire drops everything older than the window.
func (g *deletionGuard) expire(now time.Time, window time.Duration) {
	old := func(s contentEvent) bool { return s.at.Add(window).Before(now) }
	g.recent = slices.DeleteFunc(g.recent, old)
	left := map[manifest.Path]contentEvent{} // a new one, because a map keeps its memory when paths are deleted
	for p, s := range g.arrivals {
		if !old(s) {
			left[p] = s
		}
	}
	g.arrivals, g.swept = left, now
}

// use records that a committed move ended at this path.
func (g *deletionGuard) use(place manifest.Path) {
	if s, ok := g.arrivals[place]; ok {
		s.used = true
		g.arrivals[place] = s
	}
}

// countCommits counts commits as soon as it is known which nodes have this disk.
func (l *Loop) countCommits(commits []manifest.Commit) {
	if l.location.Unknown {
		l.deletions.uncounted = append(l.deletions.uncounted, commits...)
		return
	}
	for _, c := range commits {
		l.countCommit(c)
	}
}

// countCommit counts the files that a commit took from this disk or added to it. On a
// mount these are the commits of all its nodes.
func (l *Loop) countCommit(c manifest.Commit) {
	if !l.location.ours(c) {
		return
	}
	g := &l.deletions
	var went []manifest.Committed
	var came []manifest.Path
	for _, ch := range c.Changes {
		was, is := ch.Old.Entry.IsLeaf(), ch.New.IsLeaf()
		if is && len(g.recent) > 0 {
			came = append(came, ch.Path)
		}
		switch {
		case is && !was:
			if s := g.arrivals[ch.Path]; s.what != contentOf(ch.New) {
				g.arrived(ch.Path, ch.New, l.now)
			}
		case was && !is:
			went = append(went, ch)
			delete(g.arrivals, ch.Path)
		}
	}
	before := len(g.recent)
	for _, ch := range went {
		to, moved := g.moves.to[ch.Path]
		g.moves.drop(ch.Path)
		switch {
		case moved:
			g.use(to.path)
		case l.rulings[ch.Path] == Approve, l.root.takenOver: // an operator has said so
		default:
			g.recent = append(g.recent, contentEvent{at: l.now, what: contentOf(ch.Old.Entry)})
		}
	}
	if len(g.recent) > before {
		g.findLateMoves(maps.Keys(g.arrivals), l.view.Manifest)
	} else { // earlier arrivals have been compared with these deletions
		g.findLateMoves(slices.Values(came), l.view.Manifest)
	}
}

// findLateMoves takes back recent deletions whose content is committed at one of these paths. They
// were moves: by another node, or with a new path that was committed later.
func (g *deletionGuard) findLateMoves(among iter.Seq[manifest.Path], committed *manifest.Manifest) {
	if len(g.recent) == 0 || len(g.arrivals) == 0 {
		return
	}
	missed := map[content]bool{}
	for _, s := range g.recent {
		missed[s.what] = true
	}
	unused := g.unused(among, func(what content) bool { return missed[what] })
	free := byContent(slices.DeleteFunc(unused, func(to place) bool { return contentOf(committed.Entry(to.path)) != to.what }))
	g.recent = slices.DeleteFunc(g.recent, func(s contentEvent) bool {
		to, moved := free.take(s.what, anywhere)
		if moved {
			g.use(to.path)
		}
		return moved
	})
}

// judgeDeletes lets a series of deletions pass or holds it, once it is complete. Moves
// always pass.
func (l *Loop) judgeDeletes() {
	l.releaseMoves()
	l.judgeUnsentAgain()
	l.deletions.sweepArrivals(l.now, l.cfg.Window, l.timers)
	g := &l.deletions
	if len(g.candidates) == 0 {
		return
	}
	if at := l.judgeAt(); l.now.Before(at) {
		l.timers.add(at, "")
		return
	}
	if l.lookAbove() {
		return
	}
	g.expire(l.now, l.cfg.Window)
	l.judgeAgain()
	count := l.countDeletes()
	limit := l.cfg.MaxDelete
	if l.root.takenOver { // the operator wants them, unless nothing is left
		limit.Count = math.MaxInt
	}
	mass := manifest.MassDeletion(limit, count)
	if mass && count.Pending < count.Present { // something is left
		replaced := l.moveFinder().replaced()
		count.Pending -= len(replaced)
		if mass = manifest.MassDeletion(limit, count); !mass {
			for p, to := range replaced {
				g.moves.add(p, to)
			}
		}
		count.Pending += len(replaced)
	}
	why := describeDeletions(count.Pending+count.Recent, count.Present+count.Recent)
	g.unsent.counted, g.unsent.sure = pathSet{}, true
	for _, p := range g.candidates.sorted() {
		if mass && !g.moves.has(p) {
			l.holdBack(l.works.get(p), GuardMassDelete, why, manifest.Entry{})
			continue
		}
		if !g.moves.has(p) && l.view.Manifest.Entry(p).IsLeaf() {
			g.unsent.counted.add(p)
		}
		l.proposals.removals.add(p)
		l.groups.missing.drop(p)
	}
	g.void()
}

// manyArrivals is the number from which their memory is worth waking a tree in which nothing happens.
const manyArrivals = 1000

// sweepArrivals drops old arrivals once in a window.
func (g *deletionGuard) sweepArrivals(now time.Time, window time.Duration, timers *timerHeap) {
	if len(g.arrivals) > 0 && now.Sub(g.swept) > window {
		g.expire(now, window)
	}
	if at := g.swept.Add(window + time.Second); len(g.arrivals) >= manyArrivals && !at.Equal(g.sweepAt) {
		g.sweepAt = at
		timers.add(at, "")
	}
}

// judgeAt returns when the current series is judged: after the settle time without a
// further missing file, when no look is left, and at the latest after Config.Burst.
// Judged one by one, the first deletions would pass before the series is known to be
// too long.
func (l *Loop) judgeAt() time.Time {
	quietAt, deadline := l.deletions.last.Add(l.cfg.Settle), l.deletions.first.Add(l.cfg.Burst)
	switch {
	case l.now.Before(quietAt) && quietAt.Before(deadline):
		return quietAt
	case l.now.Before(quietAt), l.works.stillLooking():
		return deadline
	}
	return l.now
}

// countDeletes returns the numbers that the guard judges by, and marks the candidates
// that are moves.
func (l *Loop) countDeletes() manifest.Deletions {
	pending := l.pendingDeletions()
	for p := range l.deletions.moves.to {
		if pending[p] != underWay {
			l.deletions.moves.drop(p) // the deletion was cancelled
		}
	}
	fresh := l.moveFinder().findMoves(pending)
	leaving, counted, candidates := 0, 0, 0
	for p, how := range pending {
		leaving++
		if l.deletions.moves.has(p) || l.rulings[p] == Approve {
			continue
		}
		counted++
		if how == candidate {
			candidates++
		}
	}
	if candidates == 0 {
		return manifest.Deletions{}
	}
	left := countLeaves(l.view.Manifest) - leaving + l.incoming(fresh)
	return manifest.Deletions{Pending: counted, Recent: len(l.deletions.recent), Present: left + counted}
}

// deletionStage is the progress of a local deletion that is not committed yet.
type deletionStage uint8

const (
	candidate deletionStage = iota + 1
	heldBack
	underWay
)

// pendingDeletions lists the committed files and links that are missing on this disk or have
// become directories.
func (l *Loop) pendingDeletions() map[manifest.Path]deletionStage {
	in := map[manifest.Path]deletionStage{}
	add := func(p manifest.Path, stage deletionStage) {
		if l.view.Manifest.Entry(p).IsLeaf() {
			in[p] = stage
		}
	}
	for p, n := range l.notes.byPath {
		if n.Guard == GuardMassDelete && n.Entry.Absent() {
			add(p, heldBack)
		}
	}
	l.works.each(func(w *work) bool {
		removes := w.proposal.entry != nil && !w.proposal.entry.IsLeaf()
		sent := removes && w.state == proposed
		open := removes && w.proposal.failed && (!w.missingSince.IsZero() || w.obs.Entry.IsDir()) // its result is unknown
		queued := l.proposals.removals.has(w.path) || l.proposals.small.has(w.path) && w.obs.Entry.IsDir()
		if sent || open || queued {
			add(w.path, underWay)
		}
		return true
	})
	for p := range l.deletions.candidates {
		add(p, candidate)
	}
	return in
}

// incoming counts new files that are about to be committed, including the new paths of
// moves. The guard adds them to the files that remain, so that replacing files is not
// taken for emptying the tree. Only recent looks count, because the event of a later
// deletion may be lost. On a disk that other machines write to, proposed files do not
// count, and the new path of a move counts only for a moment.
func (l *Loop) incoming(fresh pathSet) (n int) {
	lately := func(p manifest.Path) bool {
		return l.now.Sub(l.deletions.arrivals[p].at) <= unseenSettleFactor*l.cfg.Settle
	}
	for p := range fresh {
		if !l.view.Manifest.Entry(p).IsLeaf() && (!l.location.shared() || lately(p)) {
			n++
		}
	}
	l.works.each(func(w *work) bool {
		queued := l.proposals.small.has(w.path) || l.proposals.big.has(w.path) ||
			l.proposals.links.has(w.path) && !l.groups.leadsToNewDir(w.path, w.obs.Entry.Target, l.now)
		sent := !l.location.shared() && w.state == proposed
		if (queued || sent) && lately(w.path) && !w.again && !fresh.has(w.path) &&
			w.obs.Entry.IsLeaf() && !l.view.Manifest.Entry(w.path).IsLeaf() {
			n++
		}
		return true
	})
	return n
}

// countLeaves counts the committed files and links.
func countLeaves(committed *manifest.Manifest) (n int) {
	committed.All(func(_ manifest.Path, node manifest.Node) bool {
		if node.Entry.IsLeaf() {
			n++
		}
		return true
	})
	return n
}

// describeDeletions returns the numbers as a text for operators.
func describeDeletions(pending, present int) string {
	return fmt.Sprintf("%d of %d files disappeared within a minute", pending, present)
}
