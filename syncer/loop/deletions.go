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
// left, and then judged together. Each deletion by this disk counts once. It is in
// hand while the file is still committed: as a candidate, held, or proposed. It is
// recent once the log has it. Only the log makes a deletion recent, so lost answers
// and restarts hide none.
//
// A file with a successor (moves.go) does not count as deleted.
type deletionGuard struct {
	candidates pathSet
	first      time.Time // first missing file of the current series
	last       time.Time // last one
	recent     []contentMoved
	arrivals   map[manifest.Path]contentMoved // where content has appeared within the window
	moves      moves
	uncounted  []manifest.Commit // commits that wait until the nodes with this disk are known
	swept      time.Time         // when old arrivals were last dropped
	sweepAt    time.Time         // for which a timer is set to do that again
	came       bool              // there was an arrival since held deletions were last compared
	released   time.Time         // when they were compared
	unsent     unsent
	above      pathSet // directories above the candidates that were looked at for this series
}

// contentMoved is a file or link that appeared or went.
type contentMoved struct {
	at   time.Time
	what content
	used bool // it has succeeded a file
}

// content is what stays the same in a move. The digest of a link is that of its target.
type content struct {
	kind   manifest.Kind
	digest manifest.Digest
}

func whatOf(e manifest.Entry) content { return content{e.Kind, e.Digest} }

func newDeletionGuard() deletionGuard {
	return deletionGuard{
		candidates: pathSet{}, above: pathSet{}, arrivals: map[manifest.Path]contentMoved{}, moves: newMoves(),
	}
}

// saw records that a file was first found missing.
func (b *deletionGuard) saw(now time.Time, quiet time.Duration) {
	if b.first.IsZero() || len(b.candidates) == 0 && now.Sub(b.last) > quiet {
		b.first = now
	}
	b.last = now
}

// add makes a confirmed missing file a candidate. An earlier judgement about it is
// void.
func (b *deletionGuard) add(p manifest.Path, now time.Time) {
	b.candidates.add(p)
	b.moves.drop(p)
	if b.first.IsZero() {
		b.saw(now, 0)
	}
}

func (b *deletionGuard) drop(p manifest.Path) { b.candidates.drop(p) }

// void drops what was seen in a root that is lost. Its committed deletions still
// count.
func (b *deletionGuard) void() {
	b.candidates, b.above = pathSet{}, pathSet{}
	b.first, b.last = time.Time{}, time.Time{}
}

// arrived records that a file or link has appeared at p.
func (b *deletionGuard) arrived(p manifest.Path, e manifest.Entry, now time.Time) {
	if !e.IsLeaf() {
		return
	}
	was := b.arrivals[p]
	b.arrivals[p] = contentMoved{at: now, what: whatOf(e), used: was.used && was.what == whatOf(e)}
	b.came = true
}

// expire drops everything older than the window.
func (b *deletionGuard) expire(now time.Time, window time.Duration) {
	old := func(s contentMoved) bool { return s.at.Add(window).Before(now) }
	b.recent = slices.DeleteFunc(b.recent, old)
	left := map[manifest.Path]contentMoved{} // a new one, because a map keeps its memory when paths are deleted
	for p, s := range b.arrivals {
		if !old(s) {
			left[p] = s
		}
	}
	b.arrivals, b.swept = left, now
}

// use records that a committed move ended at this path.
func (b *deletionGuard) use(place manifest.Path) {
	if s, ok := b.arrivals[place]; ok {
		s.used = true
		b.arrivals[place] = s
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
	b := &l.deletions
	var went []manifest.Committed
	var came []manifest.Path
	for _, ch := range c.Changes {
		was, is := ch.Old.Entry.IsLeaf(), ch.New.IsLeaf()
		if is && len(b.recent) > 0 {
			came = append(came, ch.Path)
		}
		switch {
		case is && !was:
			if s := b.arrivals[ch.Path]; s.what != whatOf(ch.New) {
				b.arrived(ch.Path, ch.New, l.now)
			}
		case was && !is:
			went = append(went, ch)
			delete(b.arrivals, ch.Path)
		}
	}
	before := len(b.recent)
	for _, ch := range went {
		to, moved := b.moves.to[ch.Path]
		b.moves.drop(ch.Path)
		switch {
		case moved:
			b.use(to.path)
		case l.rulings[ch.Path] == Approve, l.root.takenOver: // an operator has said so
		default:
			b.recent = append(b.recent, contentMoved{at: l.now, what: whatOf(ch.Old.Entry)})
		}
	}
	if len(b.recent) > before {
		b.findLateMoves(maps.Keys(b.arrivals), l.view.Manifest)
	} else { // earlier arrivals have been compared with these deletions
		b.findLateMoves(slices.Values(came), l.view.Manifest)
	}
}

// findLateMoves takes back recent deletions whose content is committed at one of these paths. They
// were moves: by another node, or with a new path that was committed later.
func (b *deletionGuard) findLateMoves(among iter.Seq[manifest.Path], committed *manifest.Manifest) {
	if len(b.recent) == 0 || len(b.arrivals) == 0 {
		return
	}
	missed := map[content]bool{}
	for _, s := range b.recent {
		missed[s.what] = true
	}
	unused := b.unused(among, func(what content) bool { return missed[what] })
	free := byContent(slices.DeleteFunc(unused, func(to place) bool { return whatOf(committed.Entry(to.path)) != to.what }))
	b.recent = slices.DeleteFunc(b.recent, func(s contentMoved) bool {
		to, moved := free.take(s.what, anywhere)
		if moved {
			b.use(to.path)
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
	b := &l.deletions
	if len(b.candidates) == 0 {
		return
	}
	if at := l.judgeAt(); l.now.Before(at) {
		l.timers.add(at, "")
		return
	}
	if l.lookAbove() {
		return
	}
	b.expire(l.now, l.cfg.Window)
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
				b.moves.add(p, to)
			}
		}
		count.Pending += len(replaced)
	}
	why := describe(count.Pending+count.Recent, count.Present+count.Recent)
	b.unsent.counted, b.unsent.sure = pathSet{}, true
	for _, p := range b.candidates.sorted() {
		if mass && !b.moves.has(p) {
			l.holdBack(l.works.get(p), GuardMassDelete, why, manifest.Entry{})
			continue
		}
		if !b.moves.has(p) && l.view.Manifest.Entry(p).IsLeaf() {
			b.unsent.counted.add(p)
		}
		l.proposals.removals.add(p)
		l.together.missing.drop(p)
	}
	b.void()
}

// manyArrivals is the number from which their memory is worth waking a tree in which nothing happens.
const manyArrivals = 1000

// sweepArrivals drops old arrivals once in a window.
func (b *deletionGuard) sweepArrivals(now time.Time, window time.Duration, timers *timerHeap) {
	if len(b.arrivals) > 0 && now.Sub(b.swept) > window {
		b.expire(now, window)
	}
	if at := b.swept.Add(window + time.Second); len(b.arrivals) >= manyArrivals && !at.Equal(b.sweepAt) {
		b.sweepAt = at
		timers.add(at, "")
	}
}

// judgeAt returns when the current series is judged: after the settle time without a
// further missing file, when no look is left, and at the latest after Config.Burst.
// Judged one by one, the first deletions would pass before the series is known to be
// too long.
func (l *Loop) judgeAt() time.Time {
	quietAt, mostAt := l.deletions.last.Add(l.cfg.Settle), l.deletions.first.Add(l.cfg.Burst)
	switch {
	case l.now.Before(quietAt) && quietAt.Before(mostAt):
		return quietAt
	case l.now.Before(quietAt), l.works.stillLooking():
		return mostAt
	}
	return l.now
}

// countDeletes returns the numbers that the guard judges by, and marks the candidates
// that are moves.
func (l *Loop) countDeletes() manifest.Deletions {
	inHand := l.inHand()
	for p := range l.deletions.moves.to {
		if inHand[p] != underWay {
			l.deletions.moves.drop(p) // the deletion was cancelled
		}
	}
	fresh := l.moveFinder().findMoves(inHand)
	leaving, counted, candidates := 0, 0, 0
	for p, how := range inHand {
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

// hand says how far a deletion is that the log does not have yet.
type hand uint8

const (
	candidate hand = iota + 1
	heldBack
	underWay
)

// inHand lists the committed files and links that are missing on this disk or have
// become directories.
func (l *Loop) inHand() map[manifest.Path]hand {
	in := map[manifest.Path]hand{}
	add := func(p manifest.Path, how hand) {
		if l.view.Manifest.Entry(p).IsLeaf() {
			in[p] = how
		}
	}
	for p, n := range l.notes.byPath {
		if n.Guard == GuardMassDelete && n.Entry.Absent() {
			add(p, heldBack)
		}
	}
	l.works.each(func(w *work) bool {
		sent := w.proposal.entry != nil && !w.proposal.entry.IsLeaf() && w.state == proposed
		open := w.proposal.failed && w.proposal.entry != nil && !w.proposal.entry.IsLeaf() && (!w.missingSince.IsZero() || w.obs.Entry.IsDir()) // the result of the proposal is unknown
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
		return l.now.Sub(l.deletions.arrivals[p].at) <= unseenSettle*l.cfg.Settle
	}
	for p := range fresh {
		if !l.view.Manifest.Entry(p).IsLeaf() && (!l.location.shared() || lately(p)) {
			n++
		}
	}
	l.works.each(func(w *work) bool {
		queued := l.proposals.small.has(w.path) || l.proposals.big.has(w.path) || l.proposals.links.has(w.path) && !l.together.leadsToNewDir(w.path, w.obs.Entry.Target, l.now)
		sent := !l.location.shared() && w.state == proposed
		if (queued || sent) && lately(w.path) && !w.again && !fresh.has(w.path) && w.obs.Entry.IsLeaf() && !l.view.Manifest.Entry(w.path).IsLeaf() {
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

// describe returns the numbers as a text for operators.
func describe(pending, present int) string {
	return fmt.Sprintf("%d of %d files disappeared within a minute", pending, present)
}
