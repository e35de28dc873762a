package loop

import (
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/repair"
)

// This file has the exceptions to the comparison in decide, in the order in which they apply.
// Each says what would go wrong without it.

// releaseReplacedRevisions ends the wait of a path's earlier revisions once the log has accepted an edit that replaces them.
// Otherwise their trial would wait for this path, while the edit is queued behind that trial, and no change would move any more.
func (l *Loop) releaseReplacedRevisions(w *work) {
	accepted := w.proposal.answered && w.proposal.refused == 0
	queued := accepted && w.proposal.revision > l.view.Revision
	if queued && !w.otherRoot {
		w.news.pending = 0
	}
}

// letRestoreReplaceLink makes a link that cannot be replicated count as seen, if an operator wants the committed entry back.
// Otherwise the guard against such links would hold the path again, and the restore would do nothing.
// A link into another tree stays, because the gateway would lose all files of that tree.
func (l *Loop) letRestoreReplaceLink(w *work) {
	isRestored := l.rulings[w.path] == Restore && !l.view.Manifest.Entry(w.path).Absent()
	if isRestored && w.obs.OtherTree == "" {
		w.treatUnfitLinkAsSeen()
	}
}

// skipComparison handles a path whose three sides must not be compared, and reports whether w is one.
func (l *Loop) skipComparison(w *work, f *pathFacts) bool {
	switch {
	case l.skipIgnored(w, f.sides): // the log would change a file that belongs to this node
	case l.leaveUnpacked(w, f.sides): // the log would change an application that the gateway has from elsewhere
	case l.awaitsUnpacked(w, f.sides): // the gateway would delete the file with the folder of a WAR
	case l.awaitsCode(w, f.sides): // the gateway would reload an application without its new libraries
	case l.keepUntracked(w, f.sides): // a path that only new ignore rules have taken from the log would be deleted
	case l.skipCovered(w, f): // what a mount or a link only covers would count as the path's content
	default:
		return l.applyGuards(beforeComparison, w, f)
	}
	return true
}

// applyExceptions corrects the result of the comparison. If handled is set, an exception has done all that the path needs.
func (l *Loop) applyExceptions(w *work, f *pathFacts, compared manifest.Verdict) (verdict manifest.Verdict, handled bool) {
	verdict = compared

	// A node that has missed the outage of a file server would propose the old files of its backup as edits.
	differsOnDisk := verdict == manifest.Offer || verdict == manifest.Collide
	if differsOnDisk && l.isFromBackup(w, f) {
		l.replaceBackup(w, f.sides)
		return verdict, true
	}

	// After a crash, this node's last commit would undo what a user has done since, such as the rename of a new folder.
	if l.hadCommittedBefore(w, f.sides) {
		l.recordOwnCommit(w, f.committed)
		return verdict, true
	}

	// A write of equal bytes makes no revision, so a deletion would win although it came first.
	if verdict == manifest.Materialize && l.outlivesDeletion(w, f) {
		l.offerAgain(w)
		return verdict, true
	}

	// A chmod on one node and an edit on another would be a conflict, although one file can have both.
	if merged, ok := f.merge(w); ok {
		verdict = manifest.Offer
		if !f.disk.Satisfies(merged) { // the disk gets the merged file, which is then an ordinary edit
			f.merged = new(merged)
			l.follow(w, f.sides, repair.CopyReason{})
			return verdict, true
		}
	}

	// A stale cache of a shared disk would make another node's write look like an edit here.
	if l.location.sharedAt(w.path) && l.handleSharedDifference(w, verdict, f.sides) {
		return verdict, true
	}

	if l.diskFollowsCommit(w, f, compared, verdict) {
		l.recordOwnCommit(w, f.committed)
		return verdict, true
	}

	// The comparison ignores accounts, masks and touches, so a change of only these would stay on its node.
	verdict = l.compareAttributes(w, f, verdict)

	// An operator's approval of what was hidden would lose against the commit that the operator has seen.
	if f.approvedHidden() && !f.disk.Same(f.committed.Entry) {
		verdict = manifest.Offer
	}
	return verdict, false
}

// diskFollowsCommit reports whether the disk has an edit of the committed entry, although the ancestor is older than that entry.
// compared is the verdict before a merge.
func (l *Loop) diskFollowsCommit(w *work, f *pathFacts, compared, verdict manifest.Verdict) bool {
	switch {
	case compared == manifest.Offer && l.buildsOnPendingCommit(w, f):
		// The edit would keep its base pending. If its own commit queued behind the trial of that base, the trial would never end.
		return true
	case l.hadCommitted(w, f.sides):
		// After the restore of a data directory, the log would undo an edit of a file that this run has already seen.
		return true
	case verdict != manifest.Materialize:
		return false
	case l.ownCommitReverted(w, f.sides):
		// A commit whose answer was lost would overwrite the edit that has taken it back.
		return true
	}
	// During an upgrade of the product, a file that a program has deleted would come back, such as a retired API.
	return l.deletedKeptFile(w, f)
}

// buildsOnPendingCommit reports whether a file or link on the disk is an edit of a revision that still counts as pending.
func (l *Loop) buildsOnPendingCommit(w *work, f *pathFacts) bool {
	isPending := w.news.pending > 0 && len(w.news.chain) > 0
	return isPending && f.disk.IsLeaf() && l.isSameDisk(w, f.ancestor)
}
