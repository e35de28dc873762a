package loop

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// changeOverhead is the size of a change in the log without its path and target.
const changeOverhead = 80

// lane is the way of small changes to the log. It takes one batch at a time.
type lane struct {
	batch  uint64            // that is proposed, 0: none
	full   bool              // the last batch was full
	awaits manifest.Revision // the answer to a full batch
}

// laneFree reports whether the next batch may go. The rest of a series waits until the view has
// the part before. Otherwise files would not find their new directories, and removals would
// overtake them.
func (l *Loop) laneFree() bool { return l.lane.batch == 0 && l.view.Revision >= l.lane.awaits }

// offerBatches proposes what is queued. Small changes share a batch, and only one such
// batch is proposed at a time. A big file has a batch of its own. The old name of a file
// goes in the batch that has the new one.
func (l *Loop) offerBatches() {
	small := l.laneFree() && l.links.len()+l.queue.len()+l.removals.len() > 0
	if !small && len(l.bigQueue) == 0 || l.awaitsDeletions() {
		return
	}
	o := offering{l: l, ledTo: pathSet{}}
	o.bigFiles()
	if small {
		o.smallChanges()
	}
}

// offering is what offerBatches does in one call.
type offering struct {
	l     *Loop
	over  []manifest.Path // they take the place of directories
	ledTo pathSet         // by links that are to be replaced, and wait
}

func (o *offering) bigFiles() {
	l := o.l
	for _, p := range l.bigQueue.sorted() {
		var b batch
		if w := l.works.get(p); l.parentStands(p, &b) && (!l.replacesDir(w) || l.cleared(p, &b)) {
			o.add(p, &b)
			l.send(b)
		}
	}
}

func (o *offering) smallChanges() {
	l := o.l
	var b batch
	for p := range l.queue.all() {
		if b.full(l.cfg) {
			break
		}
		o.directories(p, &b)
		o.take(p, &b)
	}
	for p := range l.links.all() {
		if b.full(l.cfg) {
			break // and no removal is added that a link could lead to
		}
		switch w := l.works.get(p); {
		case l.leadsToNewDir(p, w.obs.Entry.Target),
			l.leads(p, w.obs.Entry.Target, func(w *work) bool { return l.unproposed(w, &b) }):
			o.keepFor(p)
		default:
			o.take(p, &b)
		}
	}
	o.removals(&b)
	for _, p := range o.over {
		if l.cleared(p, &b) {
			o.add(p, &b)
		}
	}
	if len(b.changes) > 0 {
		l.lane.batch = l.send(b)
	}
	l.lane.full = b.full(l.cfg)
}

// directories adds the queued directories above p. By the order of the preset they may
// come later. A file that has taken the place of one has its own turn.
func (o *offering) directories(p manifest.Path, b *batch) {
	if dir := p.Dir(); dir != "" && o.l.queue.has(dir) && !b.in.has(dir) && !o.l.replacesDir(o.l.works.get(dir)) {
		o.directories(dir, b)
		o.take(dir, b)
	}
}

// take adds a queued path to b if its directory stands and its place is free.
func (o *offering) take(p manifest.Path, b *batch) {
	w := o.l.works.get(p)
	switch {
	case b.in.has(p):
	case !o.l.parentStands(p, b):
		o.l.lookAgain(w)
	case o.l.replacesDir(w):
		o.over = append(o.over, p)
	default:
		o.add(p, b)
	}
}

// add adds a path to b, and the old name of a moved file with it.
func (o *offering) add(p manifest.Path, b *batch) {
	b.add(o.l.change(o.l.works.get(p)))
	if old, moved := o.l.deletions.moves.from[p]; moved && o.l.removals.has(old) && o.l.stillPasses(old) {
		b.add(o.l.change(o.l.works.get(old)))
	}
}

// keepFor notes what must stay until the link at p is replaced.
func (o *offering) keepFor(p manifest.Path) {
	if was := o.l.view.Manifest.Entry(p); was.Kind == manifest.Symlink {
		o.ledTo.add(manifest.LeadsTo(p, was.Target))
	}
}

type batch struct {
	changes []manifest.Change
	bytes   int
	content int64
	in      pathSet
}

func (b *batch) full(c Config) bool {
	return len(b.changes) >= c.BatchChanges || b.bytes >= c.BatchBytes || b.content >= c.BatchContent
}

func (b *batch) add(c manifest.Change) {
	if b.in == nil {
		b.in = pathSet{}
	}
	b.in.add(c.Path)
	b.changes = append(b.changes, c)
	b.bytes += changeOverhead + len(c.Path) + len(c.New.Target)
	b.content += c.New.Size
}

func (l *Loop) big(w *work) bool {
	return w.obs.Entry.Kind == manifest.File && w.obs.Entry.Size >= l.cfg.BigFile
}

// parentStands reports whether p's directory is committed or comes first in b.
func (l *Loop) parentStands(p manifest.Path, b *batch) bool {
	dir := p.Dir()
	return dir == "" || l.view.Manifest.Entry(dir).IsDir() || b.in.has(dir)
}

// replacesDir reports whether w takes the place of a committed directory.
func (l *Loop) replacesDir(w *work) bool {
	a, _ := l.anc.Get(w.path)
	d, _ := l.disk(w, a)
	return !d.IsDir() && l.view.Manifest.Entry(w.path).IsDir()
}

// cleared reports whether the committed directory at p can be replaced with or after
// b, because b deletes everything that is committed below it. If a file in the
// directory is held, the new entry is held, too.
func (l *Loop) cleared(p manifest.Path, b *batch) bool {
	if l.emptied(p, b) {
		return true
	}
	w := l.works.get(p)
	l.notEmptied(w, w.obs.Entry, "what stood in the directory before is held", b)
	return false
}

// notEmptied holds or postpones an edit that removes a committed directory, because b leaves
// something in it.
func (l *Loop) notEmptied(w *work, d manifest.Entry, whyHeld string, b *batch) {
	switch {
	case l.holdWithContent(w, d, whyHeld, b):
	case !l.steward() && l.doubtsBelow(w.path):
		c, _ := l.view.Manifest.Get(w.path)
		l.leave(w, c) // the steward holds or restores its content
	default:
		l.lookAgain(w)
	}
}

// removals adds deletions, deepest first. A directory comes with or after everything that
// is committed below it.
func (o *offering) removals(b *batch) {
	l := o.l
	for p := range l.removals.backwards() {
		if b.full(l.cfg) {
			return
		}
		w := l.works.get(p)
		was := l.view.Manifest.Entry(p)
		switch {
		case b.in.has(p), !l.stillPasses(p), manifest.AtOrUnderAny(p, o.ledTo), l.awaitsNewName(p):
		case was.IsDir() && !l.emptied(p, b):
			l.notEmptied(w, manifest.Entry{}, "what stood in it is held", b)
		default:
			b.add(l.change(w))
		}
	}
}

// awaitsNewName reports whether the file at p was moved, and its new name is still on its
// way to the log.
func (l *Loop) awaitsNewName(p manifest.Path) bool {
	to, moved := l.deletions.moves.to[p]
	return moved && whatOf(l.view.Manifest.Entry(to.path)) != to.what
}

// emptied reports whether b deletes everything that is committed below dir.
func (l *Loop) emptied(dir manifest.Path, b *batch) bool {
	all := true
	l.view.Manifest.Under(dir, func(p manifest.Path, _ manifest.Node) bool {
		all = b.in.has(p)
		return all
	})
	return all
}

// hasHeldDeletion reports whether a deletion below dir is held.
func (l *Loop) hasHeldDeletion(dir manifest.Path) (held bool) {
	l.view.Manifest.Under(dir, func(p manifest.Path, _ manifest.Node) bool {
		n, ok := l.notes[p]
		held = ok && n.Guard.mayHoldDeletion()
		return !held
	})
	return held
}

// change returns w's difference as a change for the log.
func (l *Loop) change(w *work) manifest.Change {
	c, _ := l.view.Manifest.Get(w.path)
	a, _ := l.anc.Get(w.path)
	d, _ := l.disk(w, a)
	return manifest.Change{Path: w.path, Expect: c.Revision, New: d}
}

// send proposes a batch and returns its number.
func (l *Loop) send(b batch) uint64 {
	l.lastBatch++
	id := l.lastBatch
	for _, c := range b.changes {
		w := l.works.get(c.Path)
		a, _ := l.anc.Get(c.Path)
		if w.assumed() { // a directory that comes back for a new file in it
			w.obs = &Observation{Path: c.Path, Result: Seen, Entry: a.Entry, Stamp: a.Stamp}
		}
		l.unqueue(w)
		l.enter(w, proposed)
		w.again, w.proposal.entry, w.proposal.answered, w.witness.offered = false, &c.New, false, true
		l.batches[id] = append(l.batches[id], c.Path)
	}
	l.emit(Propose{Batch: id, Changes: b.changes, Origin: l.origin(), Begun: l.begun, AsOf: l.view.Revision})
	return id
}

// proposed takes the answer to a batch. Each path continues when the view shows that
// answer.
func (l *Loop) proposed(ev Proposed) {
	paths, ok := l.batches[ev.Batch]
	if !ok {
		return
	}
	delete(l.batches, ev.Batch)
	l.checkAnswered(ev, paths)
	if l.lane.batch == ev.Batch {
		if l.lane.batch = 0; l.lane.full {
			l.lane.awaits = max(ev.Result.Revision, ev.Result.AsOf)
		}
	}
	refused := map[manifest.Path]manifest.Refusal{}
	for _, r := range ev.Result.Refused {
		refused[r.Path] = r
	}
	for _, p := range paths {
		w := l.works.get(p)
		if w == nil || w.state != proposed || w.proposal.answered {
			continue
		}
		if ev.Unchecked != "" {
			l.refusedByCheck(w, ev.Unchecked)
			continue
		}
		if ev.Err != nil {
			w.trouble.why = ev.Err.Error()
			w.proposal.failed = true
			l.lookLater(w, Backoff(failDelay, unsentMax, max(0, int(w.proposal.fails)-unsentSoon)))
			w.proposal.fails = min(w.proposal.fails+1, 100)
			w.trouble.tries++
			continue
		}
		r := refused[p]
		w.proposal.answered, w.proposal.failed, w.proposal.fails = true, false, 0
		w.proposal.awaits = max(ev.Result.Revision, r.Current, ev.Result.AsOf)
		w.proposal.revision, w.proposal.refused = ev.Result.Revision, r.Reason
		l.answered.add(p)
		l.ready.add(p)
	}
}

// conclude ends the proposal of one path. The committed entry becomes the ancestor,
// even if the disk has changed again. It reports whether the path can be decided at
// once.
func (l *Loop) conclude(w *work) bool {
	if w.otherRoot {
		w.otherRoot = false
		l.lookNow(w)
		return false
	}
	switch w.proposal.refused {
	case 0:
	case manifest.Malformed:
		l.holdBack(w, GuardRefused, "the cluster cannot take it: "+w.proposal.refused.String(), *w.proposal.entry)
		return false
	default:
		w.trouble.why = "refused: " + w.proposal.refused.String()
		if l.shared() && w.proposal.refused != manifest.Aborted {
			w.onMount().beaten = *w.proposal.entry
		}
		if w.proposal.refused == manifest.NoParent {
			if dir := w.path.Dir(); dir != "" {
				l.hint(dir)
			}
		}
		l.lookLater(w, Backoff(refusedDelay, refusedMax, int(w.trouble.setbacks)))
		w.trouble.setbacks++
		return false
	}
	w.trouble.tries, w.trouble.setbacks, w.trouble.why, w.afterPowerLoss, w.whileClosed = 0, 0, "", false, false
	w.rested()
	c, _ := l.view.Manifest.Get(w.path)
	if w.proposal.entry.Absent() {
		l.agree(w, Ancestor{}, true)
	} else {
		a := Ancestor{Entry: *w.proposal.entry, Revision: w.proposal.revision, Author: l.cfg.Self, Stamp: w.obs.Stamp}
		if c.Entry.Same(*w.proposal.entry) {
			a.Revision, a.Author = c.Revision, c.Author
		}
		l.agree(w, a, true)
	}
	w.missingSince = time.Time{}
	l.forget(w.path)
	delete(l.rulings, w.path)
	if w.news.pending != 0 && c.Entry.Same(*w.proposal.entry) {
		w.news.pending = 0
	}
	if w.again {
		l.lookNow(w)
		return false
	}
	if w.obs.Result == Unfit { // it still exists, and is reported again
		l.lookNow(w)
		return false
	}
	l.enter(w, known)
	w.obs = &unseen
	return true
}
