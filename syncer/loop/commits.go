package loop

import (
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
)

// committed takes new revisions and finds the paths that they changed.
func (l *Loop) committed(ev Committed) {
	if ev.View.Revision < max(l.view.Revision, l.progress.followed) || ev.View.Last() < max(l.view.Last(), l.progress.floor) {
		return // old, or from a log that has not reached what this disk agreed on
	}

	was := l.view
	first := was.Tree == ""
	live := !ev.Jump && !first // the commits lead from the last view to this one without a gap
	l.view = ev.View
	l.resumeImport()
	if ev.Jump || len(ev.Commits) > 0 {
		l.refusals.changed()
	}

	if first && l.root.takeoverDue() {
		l.takeOver()
		for p := range l.view.Manifest.All { // the scan began without these ancestors, so it reports no missing path
			l.hint(p)
		}
	}
	if !live {
		l.compareViews(was, ev)
	}
	if first {
		l.countCommits(ev.Lately)
	} else {
		l.countCommits(ev.Commits)
	}

	othersDeleted := l.takeCommits(ev, live)
	l.steps.replacements.take(ev, live, l.anc)
	if othersDeleted || ev.Jump { // a jump may hide deletions
		l.judgeAgain() // the waiting deletions may now be all that is left
	}

	l.reviewRetiring()
	l.proposals.releaseAnswered(l.works, l.view, l.ready)
	if first {
		l.readyAll()
	}
}

// takeCommits takes or postpones each change of the commits.
// It reports whether a live commit from elsewhere has deleted a file or a link.
func (l *Loop) takeCommits(ev Committed, live bool) (othersDeleted bool) {
	for _, c := range ev.Commits {
		fromHere := l.location.ours(c) && c.ID.Node == l.cfg.Self
		mayPostpone := live && l.usesBacklog(ev) && l.onlyCreates(c)

		for _, ch := range c.Changes {
			if mayPostpone && l.postponeCreation(c, ch) {
				continue
			}
			deletes := ch.Old.Entry.IsLeaf() && !ch.New.IsLeaf()
			if live && deletes && !fromHere {
				othersDeleted = true
			}
			l.takeChange(c, ch, live)
		}
		if live && !fromHere {
			l.steps.changing.take(c, l.cfg.BigFile, l.anc)
		}
	}
	return othersDeleted
}

// compareViews marks the paths that differ from the view before. It compares the first view with the ancestors.
func (l *Loop) compareViews(was manifest.View, ev Committed) {
	mayPostpone := l.usesBacklog(ev) && l.anc.Len() == 0 // without ancestors, no file is renamed
	changed := func(p manifest.Path, is manifest.Node) {
		rev := is.Revision
		if is.Entry.Absent() {
			rev = l.view.Revision
		}
		if l.root.joiner() { // followed is only the revision with which it was first compared
			rev = min(rev, was.Revision+1)
		} else if ev.Jump { // no commits say which earlier revisions changed p, too
			rev = min(rev, max(was.Revision, l.progress.followed)+1)
		}
		if !mayPostpone || !l.postpone(backlogFile{path: p, pending: rev}, is.Entry) {
			l.markRemoteChange(p, rev)
		}
	}
	if was.Tree == "" {
		l.anc = l.anc.compareWithLog(l.view.Manifest, changed)
	} else {
		manifest.Diff(was.Manifest, l.view.Manifest, func(p manifest.Path, _, is manifest.Node) { changed(p, is) })
	}
	l.notes.sum = nil
}

// isUsersCommand reports whether a commit comes from a command that places files, and not from a disk or a rollout.
func isUsersCommand(c manifest.Commit) bool {
	isOfRollout := takeback.FirstTakenBack(c) != 0 || takeback.Repeats(c) != 0
	return !takeback.InPlace(c) && !isOfRollout && c.Origin != manifest.UntrackOrigin()
}

// takeChange adds one change of a commit to the work on its path. live is true if this run followed the log at that time.
func (l *Loop) takeChange(c manifest.Commit, ch manifest.Committed, live bool) {
	l.notes.touch(ch.Path)
	a, agreed := l.anc.Get(ch.Path)
	if agreed && c.Revision <= a.Revision {
		return // the disk is past it, which was recorded after the last Follow
	}
	if !live && !l.works.has(ch.Path) {
		if _, committed := l.view.Manifest.Get(ch.Path); agreed || committed || c.Revision <= l.progress.followed {
			return // the comparison has found that it agrees
		}
		// The path was created and deleted while this node did not look. An old file there must not bring it back.
		l.lookNow(l.works.ensure(ch.Path))
	}
	w := l.works.ensure(ch.Path)
	w.liveNews = w.liveNews || live
	rev := pathRevision{
		entry: ch.New, revision: c.Revision, old: ch.Old.Revision,
		from: c.Origin.Mount(), self: c.ID.Node == l.cfg.Self, back: takeback.FirstTakenBack(c),
		untracks: c.Origin == manifest.UntrackOrigin(),
	}
	rev.setAside = takeback.IsSetAside(c)
	rev.repeats = rev.self && takeback.IsRepetition(c) && !l.progress.afterPowerLoss // the disk may have a part of it then
	if rev.self && isUsersCommand(c) {
		rev.ordered = c.Time
	}
	if ch.New.Absent() {
		rev.deleted = l.deletionTime(c, ch)
	}
	if rev.self {
		rev.sent = live && (w.proposal.entry != nil || l.proposals.unanswered.has(ch.Path))
		rev.sentBefore = c.IsEditOf(l.cfg.Self) && l.progress.sentBefore[c.Time]
		l.proposals.unanswered.drop(ch.Path)
	}
	if old := ch.Old.Entry; !old.Absent() {
		rev.was = &old
	}
	if l.location.oursAt(c, ch.Path) {
		rev.mount = c.Origin.Kind == manifest.FromMount && l.location.sharedAt(w.path)
		// After a loss of power only later proposals count as this disk's.
		rev.own = rev.mount || !l.progress.afterPowerLoss || w.proposal.entry != nil && w.proposal.entry.Same(ch.New) ||
			l.progress.refused[checksum(ch.Path, ch.New)]
	}
	w.extendChain(rev, c.Retry)
	l.markRemoteChange(ch.Path, c.Revision)
}

// extendChain adds a revision. One that keeps this disk's file cancels its take-back, so that a further edit is no conflict.
func (w *work) extendChain(rev pathRevision, retry manifest.Retry) {
	if last := len(w.news.chain) - 1; retry.Kept && rev.self && last >= 0 && w.news.chain[last].revision == retry.Of {
		back := w.news.chain[last]
		rev.old, rev.was, rev.own, rev.sent = back.old, back.was, true, false
		w.news.chain = w.news.chain[:last]
	}
	w.news.chain = append(w.news.chain, rev)
}

// markRemoteChange marks a path that the log has changed.
func (l *Loop) markRemoteChange(p manifest.Path, rev manifest.Revision) {
	w := l.works.ensure(p)
	if w.news.pending == 0 || rev < w.news.pending {
		w.news.pending = rev
	}
	if w.state == lookDue && w.doubtful() {
		w.shared.doubts = 0
		l.lookNow(w)
	}
	l.ready.add(p)
}
