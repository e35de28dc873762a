package loop

import "github.com/gatesync/gatesync/manifest"

// decideReady decides all marked paths. Then it starts what follows from that: judged
// deletions, proposals and steps.
func (l *Loop) decideReady() {
	if !l.mayAct() {
		clear(l.ready)
		return
	}
	l.root.compareWith(l.view.Revision)
	for len(l.ready) > 0 {
		// Directories come before their content. Paths that a decision marks are
		// decided in the next round.
		round := l.ready.sorted()
		l.ready = l.ready.emptied()
		for _, p := range round {
			if w := l.works.get(p); w != nil {
				l.decide(w)
			}
		}
	}
	l.stageRemovals()
	l.judgeDeletes()
	l.offerBatches()
	l.recheckRefused()
	l.applySteps()
}

// disk returns what exists at w's path, as far as the loop knows.
func (l *Loop) disk(w *work, a Ancestor) (manifest.Entry, Stamp) {
	if w.assumed() {
		return a.Entry, a.Stamp
	}
	if w.obs.Result == Seen {
		return w.obs.Entry, w.obs.Stamp
	}
	return manifest.Entry{}, Stamp{}
}

// decide compares ancestor, disk and log for one path and starts what makes them
// equal.
func (l *Loop) decide(w *work) {
	w.repair = false
	switch w.state {
	case proposed:
		if !w.proposal.answered || l.view.Revision < w.proposal.awaits || !l.conclude(w) {
			return
		}
	case known:
		if _, noted := l.notes.get(w.path); noted && w.assumed() {
			l.lookNow(w) // the disk is known to differ from the ancestor
			return
		}
	case waiting, staged:
		l.enter(w, known)
	default:
		return
	}
	if w.seen() && w.obs.Result == Unfit && !l.overrules(w) {
		l.note(w.path, Note{Guard: GuardUnfit, Why: w.obs.Why, Entry: w.obs.Entry})
		l.finish(w)
		return
	}
	a, _ := l.anc.Get(w.path)
	c, _ := l.view.Manifest.Get(w.path)
	d, stamp := l.disk(w, a)
	if l.holdHidden(w, d, c) || l.holdVolume(w, a, d, c, stamp) || l.holdMount(w, a, d, c, stamp) {
		return
	}
	verdict := manifest.Reconcile(manifest.Views{
		Ancestor: a.Node(), Disk: d, Committed: c, Since: w.since(), Own: w.own(a, c) || w.ownOnMount(c), Undone: w.undone(a),
	})
	if l.location.shared() && l.believe(w, verdict, a, d, c) {
		return
	}
	if verdict == manifest.Materialize && l.ownCommitReverted(w, a, c) {
		l.recordOwnCommit(w, c)
		return
	}
	if l.approvedHidden(w, c) && !d.Same(c.Entry) {
		verdict = manifest.Offer
	}
	switch verdict {
	case manifest.Nothing:
		w.news.pending = 0
		_, noted := l.notes.get(w.path)
		switch {
		case !w.seen():
		case !d.Absent() && stamp != a.Stamp:
			// It was written again, perhaps with the same content, which may not be
			// flushed.
			a.Stamp = stamp
			l.agree(w, a, true)
		case d.Absent() && noted:
			l.agree(w, a, true) // or a power cut brings back what was held, without its note
		}
		l.forgetUnless(w.path, d)
		l.finish(w)
	case manifest.Agree:
		w.news.pending = 0
		l.agree(w, Ancestor{Entry: c.Entry, Revision: c.Revision, Author: c.Author, Stamp: stamp}, w.seen() && (!l.location.shared() || w.witness.here))
		l.forgetUnless(w.path, manifest.Entry{})
		l.finish(w)
	case manifest.Materialize:
		l.follow(w, a, d, c, "")
	case manifest.Collide:
		if l.undecided(w, a, d, c) {
			l.finish(w)
			return
		}
		if n := l.notes.at(w.path); n.Guard == GuardRecords && l.rulings[w.path] == Approve {
			l.offer(w, a, d, c)
			return
		}
		if l.isEarlierRevision(w, a, d) {
			l.follow(w, a, d, c, "")
			return
		}
		l.follow(w, a, d, c, l.lostUnlessRejected(w, d, "another node's change was committed first"))
	case manifest.Offer:
		l.offer(w, a, d, c)
	}
}

// ownCommitReverted reports whether the disk has gone back to the ancestor after its
// edit was proposed, and that edit was committed although its answer was lost. Then
// the way back is the newer edit. It is false for commits from before this run or from
// another root, because that disk may have been restored together with its records. But a
// file that was deleted in this run was there before.
func (l *Loop) ownCommitReverted(w *work, a Ancestor, c manifest.Node) bool {
	deleted := w.seenPresent && w.obs.Result == Gone
	return !l.location.shared() && !l.root.joiner() && !l.root.replaced && l.rulings[w.path] != Restore && w.own(a, c) && (w.news.chain[0].live || deleted)
}

// recordOwnCommit makes this node's own commit the ancestor, as its answer would have
// done. If the disk has other content by now, that is the next edit.
func (l *Loop) recordOwnCommit(w *work, c manifest.Node) {
	l.agree(w, Ancestor{Entry: c.Entry, Revision: c.Revision, Author: c.Author, Stamp: Stamp{Racy: true}}, true)
	w.news.pending = 0
	l.lookNow(w)
}

// isEarlierRevision reports whether a joiner, or a root that is a copy, has content
// that the history has for this path. Such a file is outdated and not edited. This
// also holds for a while after the joiner's time is over.
func (l *Loop) isEarlierRevision(w *work, a Ancestor, d manifest.Entry) bool {
	return l.root.phase != member && !l.root.recovering() && !w.witness.here && a.Entry.Absent() && l.former(w, d)
}

// former reports whether the path held this file or link in an earlier revision.
func (l *Loop) former(w *work, d manifest.Entry) bool {
	return l.cfg.Former != nil && d.IsLeaf() && l.cfg.Former(w.path, d)
}

// agree moves the ancestor forward. An absent entry deletes it.
func (l *Loop) agree(w *work, a Ancestor, flush bool) {
	u := Update{Path: w.path, Flush: flush, News: w.liveNews && l.location.shared() && !w.witness.here}
	if !a.Entry.Absent() {
		u.Ancestor = &a
	}
	l.emit(Record{Updates: []Update{u}})
	l.setAncestor(w, u.Ancestor)
}

// setAncestor changes the ancestor in memory and drops the revisions that it has
// caught up with.
func (l *Loop) setAncestor(w *work, a *Ancestor) {
	l.notes.touch(w.path)
	was, _ := l.anc.Get(w.path)
	l.changedDirs.entry(w.path, was.Entry.IsDir() || a != nil && a.Entry.IsDir())
	if a == nil && !was.Entry.Absent() || a != nil && !a.Entry.Same(was.Entry) {
		l.changedDirs.changes++
	}
	var rev manifest.Revision
	if a == nil {
		l.anc.Delete(w.path)
		l.volumes.drop(w.path)
		for _, k := range w.news.chain {
			if k.entry.Absent() {
				rev = k.revision
			}
		}
	} else {
		p, committed := l.view.Manifest.Shared(w.path)
		l.anc.set(p, *a, committed)
		if l.volumes.drop(w.path); a.Stamp.Volume != 0 {
			l.volumes.add(w.path)
		}
		rev = a.Revision
	}
	for len(w.news.chain) > 0 && w.news.chain[0].revision <= rev {
		w.news.chain = w.news.chain[1:]
	}
}

// finish ends the work on a path that agrees or is held, and wakes the paths that
// waited for it.
func (l *Loop) finish(w *work) {
	delete(l.rulings, w.path)
	l.unqueue(w)
	l.wakeAround(w)
	if w.again {
		w.rested()
		fresh := work{path: w.path, news: news{pending: w.news.pending, chain: w.news.chain}, unsettledSince: w.unsettledSince, obs: &unseen, counted: w.counted, touched: w.touched}
		fresh.witness.here = w.witness.here && !w.witness.offered && !w.witness.looked
		fresh.witness.missed = w.witness.missed
		*w = fresh
		l.lookNow(w)
		return
	}
	delete(l.troubled, w.path)
	l.works.drop(w.path)
}

// wakeAround decides again the paths that wait for w: directories above it that must
// become empty, and paths directly below it. If w is no directory, the paths below it
// cannot exist any more.
func (l *Loop) wakeAround(w *work) {
	for dir := w.path.Dir(); dir != ""; dir = dir.Dir() {
		if above := l.works.get(dir); above != nil && above.state == waiting {
			l.ready.add(dir)
		}
	}
	noDir := w.seen() && !w.obs.Entry.IsDir()
	l.works.under(w.path, func(below *work) bool {
		switch {
		case below.state != waiting || below.path.Dir() != w.path:
		case noDir:
			l.lookNow(below)
		default:
			l.ready.add(below.path)
		}
		return true
	})
}

// wakeBelow decides again about what waits for a directory.
func (l *Loop) wakeBelow(dir *work) {
	l.works.under(dir.path, func(w *work) bool {
		if w.state == waiting && w.path.Dir() == dir.path {
			l.ready.add(w.path)
		}
		return true
	})
}

// wait stops the work on a path until another path wakes it. The timer is a safety
// net.
func (l *Loop) wait(w *work) {
	l.enter(w, waiting)
	l.decideLater(w, waitingDelay)
}

// offer prepares the disk's entry for a proposal, unless a guard holds it.
func (l *Loop) offer(w *work, a Ancestor, d manifest.Entry, c manifest.Node) {
	if w.seen() && w.obs.Ignored {
		l.finish(w)
		return
	}
	if l.root.refilling() && l.root.joiner() && a.Entry.Absent() {
		l.rulings[w.path] = Restore // kept until it succeeds, for this path alone
	}
	if l.rulings[w.path] == Restore {
		l.follow(w, a, d, c, l.lostUnlessRejected(w, d, "restored to what is committed"))
		return
	}
	if l.replacedAbove(w.path) {
		l.follow(w, a, d, c, "its directory was replaced by another node")
		return
	}
	if w.dirToMake && !d.IsDir() {
		// The log has something below it, so the directory comes back.
		l.follow(w, a, d, c, "another node's change was committed below it")
		return
	}
	if l.rulings[w.path] != Approve {
		if l.rejects(w, a, d, c) || l.isHeldBack(w, a, d, c) {
			l.finish(w)
			return
		}
		if l.refuses(w, a, d, c) {
			return
		}
	}
	if d.Absent() {
		switch {
		case l.proposals.removals.has(w.path): // already judged
		case l.rulings[w.path] == Approve:
			l.proposals.removals.add(w.path)
		default:
			l.deletions.add(w.path, l.now)
		}
		return
	}
	l.unqueue(w)
	if l.enqueue(w, d, c) && (a.Entry.Absent() || a.Entry.IsDir()) {
		l.deletions.arrived(w.path, d, l.now)
	}
}

// enqueue adds d to the next batch, after the directories that it needs. It reports
// false if d must wait for one of them or is held with it.
func (l *Loop) enqueue(w *work, d manifest.Entry, c manifest.Node) bool {
	if parent := w.path.Dir(); parent != "" && !l.view.Manifest.Entry(parent).IsDir() {
		if !l.wantDir(parent) {
			l.note(w.path, Note{Guard: l.notes.at(parent).Guard, Why: "its directory is held", Entry: d, Base: c.Revision})
			l.finish(w)
			return false
		}
		if !l.proposals.small.has(parent) {
			l.wait(w)
			return false
		}
	}
	if d.IsDir() && c.Entry.Absent() {
		l.together.foundDir(w.path, l.now)
		l.wakeBelow(w) // they go in the same batch
	}
	switch {
	case d.Kind == manifest.Symlink:
		l.proposals.links.add(w.path)
	case w.obs.Entry.Kind == manifest.File && w.obs.Entry.Size >= l.cfg.BigFile:
		l.proposals.big.add(w.path)
	default:
		l.proposals.small.add(w.path)
	}
	return true
}

// wantDir asks for a directory to be proposed, because a path below it is to be. It
// reports false if the directory is held.
func (l *Loop) wantDir(dir manifest.Path) bool {
	if n, held := l.notes.get(dir); held && n.Guard.asks() && l.rulings[dir] != Approve {
		return false
	}
	w := l.works.get(dir)
	if w == nil {
		w = l.works.ensure(dir)
		w.dirToPropose = true
		l.lookNow(w)
		return true
	}
	if !w.dirToPropose {
		w.dirToPropose = true
		l.ready.add(dir)
	}
	return true
}
