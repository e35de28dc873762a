package recommit

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/manifest"
)

// History is a log's committed state.
type History interface {
	Revision() manifest.Revision
	Oldest() manifest.Revision
	History(tree string, from manifest.Revision, limit int) []manifest.Commit
	Since(tree string, after manifest.Revision) ([]manifest.Commit, bool)
	View(tree string) (manifest.View, bool)
}

// Origin is that of the revisions which this package commits.
func Origin() manifest.Origin { return manifest.Origin{Kind: manifest.FromAPI, ID: "an intact member"} }

// fork is one tree in two logs that have parted.
type fork struct {
	shared manifest.Revision // the last revision of both; 0 if that is unknown
	now    manifest.View
	lost   []*lostRevision   // only the old log has them, the oldest first
	later  []manifest.Commit // only the present log has them
}

// lostRevision is a revision of the old log, or all those that it has trimmed.
type lostRevision struct {
	time    int64 // 0 for the trimmed ones
	number  manifest.Revision
	changes []manifest.Committed
	isUndo  bool     // it only brings back what its paths had before earlier lost revisions, as a take-back and a revert do
	stays   Obstacle // why it does not return; zero if it does
}

// findFork reports false if one of the logs lacks the tree.
func findFork(old, present History, tree string) (f fork, ok bool) {
	was, isInOld := old.View(tree)
	now, isInPresent := present.View(tree)
	if !isInOld || !isInPresent {
		return f, false
	}

	shared, isSharedKnown := lastShared(old, present)
	later, isLaterKnown := present.Since(tree, shared)
	if !isSharedKnown || !isLaterKnown {
		kept := lists.Filter(differences(now.Manifest, was.Manifest), func(ch manifest.Committed) bool { return !ch.New.Absent() })
		later, _ = present.Since(tree, max(present.Oldest(), 1)-1)
		return fork{now: now, later: later, lost: []*lostRevision{{changes: kept, stays: HistoryIsShort}}}, true
	}

	f = fork{shared: shared, now: now, later: later}
	trimmed := max(old.Oldest(), 1) - 1
	commits, _ := old.Since(tree, max(shared, trimmed))

	base := now.Before(shared, later)
	if changes := differences(base.Manifest, was.Before(max(shared, trimmed), commits).Manifest); len(changes) > 0 {
		first := &lostRevision{changes: changes}
		if trimmed <= shared { // the same revisions have led to other files
			first.stays = StateWasWrong
		}
		f.lost = append(f.lost, first)
	}

	for _, c := range commits {
		f.add(c, was.Rollout)
	}
	f.markUndos()
	return f, true
}

// add appends a commit of the old log. open is the rollout that was under way there, or nil.
func (f *fork) add(c manifest.Commit, open *manifest.Rollout) {
	if c.Origin == manifest.UntrackOrigin() { // its paths are ignored, and were not deleted
		untracked := lists.SetOf(c.Changes, func(ch manifest.Committed) manifest.Path { return ch.Path })
		for _, r := range f.lost {
			r.changes = lists.Filter(r.changes, func(ch manifest.Committed) bool { return !untracked[ch.Path] })
		}
		return
	}

	r := &lostRevision{time: c.Time, number: c.Revision, changes: c.Changes}
	if isInRollout := open != nil && c.Revision > open.Base && !c.IsBystander; isInRollout {
		r.stays = NotConfirmed
	}
	f.lost = append(f.lost, r)
}

func (f *fork) markUndos() {
	had := map[manifest.Path][]manifest.Entry{}
	isNew := func(ch manifest.Committed) bool { return !slices.ContainsFunc(had[ch.Path], ch.New.Same) }

	for _, r := range f.lost {
		r.isUndo = !slices.ContainsFunc(r.changes, isNew)
		for _, ch := range r.changes {
			had[ch.Path] = append(had[ch.Path], ch.Old.Entry)
		}
	}
}

func differences(from, to *manifest.Manifest) (changes []manifest.Committed) {
	manifest.Diff(from, to, func(p manifest.Path, was, is manifest.Node) {
		if !was.Entry.Satisfies(is.Entry) {
			changes = append(changes, manifest.Committed{Path: p, Old: was, New: is.Entry})
		}
	})
	return changes
}

// lastShared returns the revision after which two logs differ. It reports false if the present log has trimmed that revision.
func lastShared(old, present History) (rev manifest.Revision, isKnown bool) {
	for rev = min(old.Revision(), present.Revision()); rev > 0; rev-- {
		commits := present.History("", rev, 1)
		if len(commits) == 0 {
			return 0, false
		}
		if hasCommit(old, commits[0]) {
			break
		}
	}
	return rev, true
}

// hasCommit reports whether the old log has had a commit. It also compares the times, because a restored node uses the
// numbers of its proposals again. For a revision that the old log has trimmed, only the time tells.
func hasCommit(old History, c manifest.Commit) bool {
	own := old.History("", max(c.Revision, old.Oldest()), 1)
	if len(own) == 0 {
		return false
	}
	if c.Revision < old.Oldest() {
		return c.Time <= own[0].Time
	}
	return c.ID == own[0].ID && c.Time == own[0].Time
}

// laterWork is what people have changed since the restore.
type laterWork struct {
	paths    map[manifest.Path]bool
	claims   map[unit.Claim]bool // of the files that it has added or removed
	claimsOf unit.Reader
}

// laterWork leaves out the changes that only repeat a lost one.
func (f *fork) laterWork(claimsOf unit.Reader) laterWork {
	if len(f.lost) == 0 {
		return laterWork{}
	}

	versions := map[manifest.Path][]manifest.Entry{}
	for _, r := range f.lost {
		for _, ch := range r.changes {
			versions[ch.Path] = append(versions[ch.Path], ch.New)
		}
	}

	work := laterWork{paths: map[manifest.Path]bool{}, claims: map[unit.Claim]bool{}, claimsOf: claimsOf}
	for _, c := range f.later {
		for _, ch := range c.Changes {
			if repeats(c, ch.New, versions[ch.Path]) {
				continue
			}
			work.add(ch)
		}
	}
	return work
}

func (w laterWork) add(ch manifest.Committed) {
	w.paths[ch.Path] = true
	if ch.Old.Entry.Absent() == ch.New.Absent() {
		return
	}

	for _, claim := range w.claimsOf(ch.Path, cmp.Or(ch.New, ch.Old.Entry)) {
		w.claims[claim] = true
	}
}

// repeats reports whether a later commit gives a path one of its lost versions. An earlier one counts only with its old
// time, with which another returning member commits it. Any other commit of it is a person's way back.
func repeats(c manifest.Commit, e manifest.Entry, lost []manifest.Entry) bool {
	switch {
	case len(lost) == 0:
		return false
	case e.Absent():
		return c.Origin == Origin() && slices.ContainsFunc(lost, manifest.Entry.Absent)
	case e.Same(lost[len(lost)-1]):
		return true
	}
	return slices.ContainsFunc(lost, func(was manifest.Entry) bool { return was.Same(e) && was.MTime == e.MTime })
}

// replaces reports whether the work has taken the place of a lost change.
func (w laterWork) replaces(ch manifest.Committed) bool {
	if w.paths[ch.Path] {
		return true
	}

	mayBeVersion := ch.Old.Entry.Absent() && len(w.claims) > 0
	return mayBeVersion && slices.ContainsFunc(w.claimsOf(ch.Path, ch.New), func(claim unit.Claim) bool { return w.claims[claim] })
}
