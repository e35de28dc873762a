package loop

import "github.com/gatesync/gatesync/manifest"

// changeOverhead is the size of a change in the log without its path and target.
const changeOverhead = 80

// offering is what offerBatches does in one call.
type offering struct {
	l     *Loop
	over  []manifest.Path // they take the place of directories
	ledTo pathSet         // by links that are to be replaced, and wait
}

func (o *offering) bigFiles() {
	l := o.l
	for _, p := range l.proposals.big.sorted() {
		var b batch
		if w := l.works.get(p); o.parentStands(p, &b) && (!o.replacesDir(w) || o.cleared(p, &b)) {
			o.add(p, &b)
			l.send(b)
		}
	}
}

func (o *offering) smallChanges() {
	l := o.l
	var b batch
	for p := range l.proposals.small.all() {
		if b.full(l.cfg) {
			break
		}
		o.directories(p, &b)
		o.take(p, &b)
	}
	for p := range l.proposals.links.all() {
		if b.full(l.cfg) {
			break // and no removal is added that a link could lead to
		}
		switch w := l.works.get(p); {
		case l.together.leadsToNewDir(p, w.obs.Entry.Target, l.now),
			l.works.linkTargetHas(p, w.obs.Entry.Target, func(w *work) bool { return o.unproposed(w, &b) }):
			o.keepFor(p)
		default:
			o.take(p, &b)
		}
	}
	o.removals(&b)
	for _, p := range o.over {
		if o.cleared(p, &b) {
			o.add(p, &b)
		}
	}
	if len(b.changes) > 0 {
		l.proposals.lane.batch = l.send(b)
	}
	l.proposals.lane.full = b.full(l.cfg)
}

// directories adds the queued directories above p. By the order of the preset they may
// come later. A file that has taken the place of one has its own turn.
func (o *offering) directories(p manifest.Path, b *batch) {
	if dir := p.Dir(); dir != "" && o.l.proposals.small.has(dir) && !b.in.has(dir) && !o.replacesDir(o.l.works.get(dir)) {
		o.directories(dir, b)
		o.take(dir, b)
	}
}

// take adds a queued path to b if its directory stands and its place is free.
func (o *offering) take(p manifest.Path, b *batch) {
	w := o.l.works.get(p)
	switch {
	case b.in.has(p):
	case !o.parentStands(p, b):
		o.l.lookAgain(w)
	case o.replacesDir(w):
		o.over = append(o.over, p)
	default:
		o.add(p, b)
	}
}

// add adds a path to b, and the old name of a moved file with it.
func (o *offering) add(p manifest.Path, b *batch) {
	b.add(o.change(o.l.works.get(p)))
	if old, moved := o.l.deletions.moves.from[p]; moved && o.l.proposals.removals.has(old) && o.l.stillPasses(old) {
		b.add(o.change(o.l.works.get(old)))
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

// removals adds deletions, deepest first. A directory comes with or after everything that
// is committed below it.
func (o *offering) removals(b *batch) {
	l := o.l
	for p := range l.proposals.removals.backwards() {
		if b.full(l.cfg) {
			return
		}
		w := l.works.get(p)
		was := l.view.Manifest.Entry(p)
		switch {
		case b.in.has(p), !l.stillPasses(p), manifest.AtOrUnderAny(p, o.ledTo), o.awaitsNewName(p):
		case was.IsDir() && !o.emptied(p, b):
			o.notEmptied(w, manifest.Entry{}, "what stood in it is held", b)
		default:
			b.add(o.change(w))
		}
	}
}

// parentStands reports whether p's directory is committed or comes first in b.
func (o *offering) parentStands(p manifest.Path, b *batch) bool {
	dir := p.Dir()
	return dir == "" || o.l.view.Manifest.Entry(dir).IsDir() || b.in.has(dir)
}

// replacesDir reports whether w takes the place of a committed directory.
func (o *offering) replacesDir(w *work) bool {
	s := o.l.sides(w)
	return !s.disk.IsDir() && s.committed.Entry.IsDir()
}

// cleared reports whether the committed directory at p can be replaced with or after
// b, because b deletes everything that is committed below it. If a file in the
// directory is held, the new entry is held, too.
func (o *offering) cleared(p manifest.Path, b *batch) bool {
	if o.emptied(p, b) {
		return true
	}
	w := o.l.works.get(p)
	o.notEmptied(w, w.obs.Entry, "what stood in the directory before is held", b)
	return false
}

// notEmptied holds or postpones an edit that removes a committed directory, because b leaves
// something in it.
func (o *offering) notEmptied(w *work, d manifest.Entry, whyHeld string, b *batch) {
	switch {
	case o.holdWithContent(w, d, whyHeld, b):
	case !o.l.location.steward() && o.l.works.doubtsBelow(w.path):
		c, _ := o.l.view.Manifest.Get(w.path)
		o.l.leave(w, c) // the steward holds or restores its content
	default:
		o.l.lookAgain(w)
	}
}

// holdWithContent holds the removal or replacement of the committed directory at w, if deletions
// in it are held. It reports whether it did. If the check alone keeps the directory from being
// empty after b, the edit joins the refused ones, because they may pass only together.
func (o *offering) holdWithContent(w *work, d manifest.Entry, why string, b *batch) bool {
	held, refused, pending := false, "", false
	o.l.view.Manifest.Under(w.path, func(p manifest.Path, _ manifest.Node) bool {
		switch n := o.l.notes.at(p); {
		case n.Guard == GuardCheck && n.Entry.Absent():
			refused = n.Why
		case n.Guard.mayHoldDeletion() && n.Guard != GuardCheck:
			held = true
		case !b.in.has(p):
			pending = true
		}
		return !held
	})
	switch {
	case held:
		o.l.holdBack(w, GuardMassDelete, why, d)
	case refused != "" && !pending:
		o.l.holdBack(w, GuardCheck, refused, d)
		o.l.refusals.changed()
	default:
		return false
	}
	return true
}

// awaitsNewName reports whether the file at p was moved, and its new name is still on its
// way to the log.
func (o *offering) awaitsNewName(p manifest.Path) bool {
	to, moved := o.l.deletions.moves.to[p]
	return moved && whatOf(o.l.view.Manifest.Entry(to.path)) != to.what
}

// emptied reports whether b deletes everything that is committed below dir.
func (o *offering) emptied(dir manifest.Path, b *batch) bool {
	all := true
	o.l.view.Manifest.Under(dir, func(p manifest.Path, _ manifest.Node) bool {
		all = b.in.has(p)
		return all
	})
	return all
}

// unproposed reports whether a file is on its way to the log, and is not in b.
func (o *offering) unproposed(w *work, b *batch) bool {
	if b.in.has(w.path) || w.stuck() || w.obs.Entry.Kind == manifest.Symlink {
		return false
	}
	switch w.state {
	case lookDue, looking:
		return true
	case proposed:
		return !w.proposal.answered
	}
	return o.l.proposals.small.has(w.path) || o.l.proposals.big.has(w.path)
}

// change returns w's difference as a change for the log.
func (o *offering) change(w *work) manifest.Change {
	s := o.l.sides(w)
	return manifest.Change{Path: w.path, Expect: s.committed.Revision, New: s.disk}
}
