package loop

import (
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/outbox"
	"github.com/gatesync/gatesync/syncer/repair"
	"github.com/gatesync/gatesync/syncer/tempname"
)

// changeOverhead is the size of a change in the log without its path and target.
const changeOverhead = 80

func logBytes(c manifest.Change) int { return changeOverhead + len(c.Path) + len(c.New.Target) }

// IsLarge reports whether some changes may need several log entries.
func (c Config) IsLarge(changes []manifest.Change) bool {
	size := lists.Sum(changes, logBytes)
	return size > c.BatchBytes+c.BatchBytes/4 // an ordinary batch exceeds its bound by one change
}

// batchBuilder turns queued changes into batches. It lives for one call of offerBatches.
type batchBuilder struct {
	l     *Loop
	over  []manifest.Path // they take the place of directories
	ledTo pathSet         // by links that are to be replaced, and wait
	unit  *outbox.Unit    // that it is taking, or nil
}

func (bb *batchBuilder) bigFiles() {
	l := bb.l
	for _, p := range l.proposals.big.sorted() {
		bb.folderWithBigFile(p)

		var b batch
		w := l.works.get(p)
		if l.proposals.big.has(p) && !bb.waits(w, &b) && bb.parentExists(p, &b) && (!bb.replacesDir(w) || bb.cleared(p, &b)) {
			bb.add(p, &b)
			l.send(b)
		}
	}
}

// challenges proposes the queued ACME challenges alone, so that they wait for no other change. It reports whether there were any.
func (bb *batchBuilder) challenges() bool {
	q := &bb.l.proposals
	if !q.hasChallenge {
		return false
	}
	var b batch
	for p := range q.small.all() {
		if tempname.IsChallenge(p) && !b.full(bb.l.cfg) && !bb.replacesDir(bb.l.works.get(p)) {
			bb.directories(p, &b)
			bb.take(p, &b)
		}
	}
	q.hasChallenge = b.full(bb.l.cfg)
	bb.l.sendInLane(b)
	return len(b.changes) > 0
}

func (bb *batchBuilder) smallChanges() {
	l := bb.l
	// Each batch is checked together with all refused edits, so many of these would make small batches cost quadratic time.
	bounds, factor := l.cfg, 1+2*len(l.refusals.seen)/max(1, l.cfg.BatchChanges)
	bounds.BatchChanges, bounds.BatchBytes = factor*bounds.BatchChanges, factor*bounds.BatchBytes
	bb.complete(batch{}, bounds)
}

// complete adds the small changes to b up to some bounds, and proposes it. If all of them fit, it also takes
// all judged deletions, so that one accident is one revision.
func (bb *batchBuilder) complete(b batch, bounds Config) {
	l := bb.l
	bb.units(&b, bounds)
	for p := range l.proposals.small.all() {
		if b.full(bounds) {
			break
		}
		bb.directories(p, &b)
		bb.take(p, &b)
	}
	for p := range l.proposals.links.all() {
		if b.full(bounds) {
			break // and no removal is added that a link could lead to
		}
		bb.take(p, &b)
		if l.works.get(p).waits().applies() {
			bb.keepFor(p)
		}
	}
	if !b.full(bounds) {
		bb.removals(&b)
	}
	bb.replaceDirs(&b)
	l.proposals.lane.full = false
	l.sendInLane(b)
}

// replaceDirs adds the paths that take the place of a directory which b empties.
func (bb *batchBuilder) replaceDirs(b *batch) {
	for _, p := range bb.over {
		if !b.in.has(p) && bb.cleared(p, b) {
			bb.add(p, b)
		}
	}
}

// directories adds the queued directories above p. By the order of the preset they may
// come later. A file that has taken the place of one has its own position.
func (bb *batchBuilder) directories(p manifest.Path, b *batch) {
	if dir := p.Dir(); dir != "" && bb.l.proposals.small.has(dir) && !b.in.has(dir) && !bb.replacesDir(bb.l.works.get(dir)) {
		bb.directories(dir, b)
		bb.take(dir, b)
	}
}

// take adds a queued path to b if its directory exists and its place is free. A new folder comes with its content.
func (bb *batchBuilder) take(p manifest.Path, b *batch) {
	w := bb.l.works.get(p)
	switch {
	case b.in.has(p), bb.waits(w, b):
	case !bb.parentExists(p, b):
		bb.l.lookAgain(w)
	case bb.replacesDir(w):
		bb.over = append(bb.over, p)
	case !bb.isNewFolder(w) || tempname.IsChallenge(p):
		bb.add(p, b)
	case !bb.l.parkFolderAgain(w):
		bb.add(p, b)
		bb.folder(p, b)
	}
}

// waits reports whether a queued path must wait for others that b does not have.
func (bb *batchBuilder) waits(w *work, b *batch) bool {
	return bb.l.ask(beforeOwnBatch, waitFacts{w: w, inBatch: b.in, ledTo: bb.ledTo, unit: bb.unit})
}

// add adds a path to b, and the old name of a moved file with it, unless that goes with its own unit.
func (bb *batchBuilder) add(p manifest.Path, b *batch) {
	l := bb.l
	b.add(bb.change(l.works.get(p)))

	old, moved := l.deletions.moves.from[p]
	isFree := moved && l.outbox.UnitOf(old) == nil && !b.in.has(old)
	if isFree && l.proposals.removals.has(old) && l.stillPasses(old) {
		b.add(bb.change(l.works.get(old)))
	}
}

// keepFor notes what must stay until the link at p is replaced.
func (bb *batchBuilder) keepFor(p manifest.Path) {
	if was := bb.l.view.Manifest.Entry(p); was.Kind == manifest.Symlink {
		bb.ledTo.add(manifest.LeadsTo(p, was.Target))
	}
}

type batch struct {
	changes []manifest.Change
	bytes   int
	content int64
	in      pathSet
	whole   bool // it has all refused edits or a first import, whatever their size
}

func (b *batch) full(c Config) bool {
	return len(b.changes) >= c.BatchChanges || b.bytes >= c.BatchBytes || b.content >= c.BatchContent
}

func (b *batch) add(c manifest.Change) {
	b.in.add(c.Path)
	b.changes = append(b.changes, c)
	b.bytes += logBytes(c)
	b.content += c.New.Size
}

// removals adds deletions, deepest first.
func (bb *batchBuilder) removals(b *batch) {
	for p := range bb.l.proposals.removals.backwards() {
		if b.hasLargestFolder(bb.l.cfg) {
			return
		}
		bb.removal(p, b)
	}
}

// removal adds a deletion unless it must wait. A directory comes with or after everything that is committed below it.
func (bb *batchBuilder) removal(p manifest.Path, b *batch) {
	l := bb.l
	w := l.works.get(p)
	switch {
	case b.in.has(p), !l.stillPasses(p), bb.waits(w, b):
	case l.view.Manifest.Entry(p).IsDir() && !bb.emptied(p, b):
		bb.notEmptied(w, manifest.Entry{}, "what stood in it is held", b)
	default:
		b.add(bb.change(w))
	}
}

// parentExists reports whether p's directory is committed or comes first in b.
func (bb *batchBuilder) parentExists(p manifest.Path, b *batch) bool {
	dir := p.Dir()
	return dir == "" || bb.l.view.Manifest.Entry(dir).IsDir() || b.in.has(dir)
}

// replacesDir reports whether w takes the place of a committed directory.
func (bb *batchBuilder) replacesDir(w *work) bool {
	s := bb.l.sides(w)
	return !s.disk.IsDir() && s.committed.Entry.IsDir()
}

// cleared reports whether the committed directory at p can be replaced with or after
// b, because b deletes everything that is committed below it. If a file in the
// directory is held, the new entry is held, too.
func (bb *batchBuilder) cleared(p manifest.Path, b *batch) bool {
	if bb.emptied(p, b) {
		return true
	}
	w := bb.l.works.get(p)
	bb.notEmptied(w, w.obs.Entry, "what stood in the directory before is held", b)
	return false
}

// notEmptied holds or postpones an edit that removes a committed directory, because b leaves
// something in it.
func (bb *batchBuilder) notEmptied(w *work, d manifest.Entry, whyHeld string, b *batch) {
	switch {
	case bb.holdWithContent(w, d, whyHeld, b):
	case !bb.l.location.steward(w.path) && (bb.l.works.anyUnder(w.path, (*work).longDoubtful) || bb.idleBelow(w.path)):
		c, _ := bb.l.view.Manifest.Get(w.path)
		bb.l.leaveToSteward(w, c) // the steward holds or restores its content
	case bb.l.cfg.Ignore.MatchBelow(bb.l.view.Manifest, w.path):
		bb.l.keepDirOfIgnored(w, d)
	default:
		bb.l.lookAgain(w)
	}
}

// idleBelow reports whether a committed path below dir has neither a work nor a note, so that this node
// will not propose its deletion.
func (bb *batchBuilder) idleBelow(dir manifest.Path) bool {
	return anyPathUnder(bb.l.view.Manifest, dir, func(p manifest.Path) bool { return !bb.l.works.has(p) && bb.l.notes.at(p).Guard == "" })
}

// anyPathUnder reports whether m has a path below dir that passes a test.
func anyPathUnder(m *manifest.Manifest, dir manifest.Path, is func(manifest.Path) bool) (found bool) {
	m.Under(dir, func(p manifest.Path, _ manifest.Node) bool {
		found = is(p)
		return !found
	})
	return found
}

// holdWithContent holds the removal or replacement of the committed directory at w, if deletions
// in it are held. It reports whether it did. If the check alone keeps the directory from being
// empty after b, the edit joins the refused ones, because they may pass only together.
func (bb *batchBuilder) holdWithContent(w *work, d manifest.Entry, why string, b *batch) bool {
	held, refused, pending := false, repair.Reason{}, false
	bb.l.view.Manifest.Under(w.path, func(p manifest.Path, _ manifest.Node) bool {
		switch n := bb.l.notes.at(p); {
		case n.isRechecked() && n.Entry.Absent():
			refused = n.Reason
		case n.Guard.mayHoldDeletion() && n.Guard != GuardCheck, n.leftByRestore() && n.Entry.Absent():
			held = true
		case !b.in.has(p):
			pending = true
		}
		return !held
	})
	switch {
	case held:
		bb.l.holdBack(w, GuardMassDelete, why, d)
	case refused != repair.Reason{} && !pending:
		bb.l.refusals.keepApproval(w.path, bb.l.rulings)
		bb.l.holdWith(w, Note{Guard: GuardCheck, Reason: refused, Entry: d})
		bb.l.refusals.changed()
	default:
		return false
	}
	return true
}

// emptied reports whether b deletes everything that is committed below dir.
func (bb *batchBuilder) emptied(dir manifest.Path, b *batch) bool {
	return !anyPathUnder(bb.l.view.Manifest, dir, func(p manifest.Path) bool { return !b.in.has(p) })
}

// change returns w's difference as a change for the log.
func (bb *batchBuilder) change(w *work) manifest.Change {
	s := bb.l.sides(w)
	c := manifest.Change{Path: w.path, Expect: s.committed.Revision, New: s.disk}
	if s.disk.Absent() {
		c.MissingSince = netEffect{bb.l}.went(w.path).UnixNano()
	} else if w.proposal.isBack {
		c.MissingSince = w.obs.since
	}
	return c
}
