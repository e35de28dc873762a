package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"time"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/base/versioned"
	"github.com/gatesync/gatesync/internal/kinds/bypath"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/deletions"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
	"github.com/gatesync/gatesync/syncer/tempname"
)

// This file finds the part of a mass deletion that was committed before the guard held the rest. A restore brings that back too.
// It is read from the log, so it is known however late the operator decides, and after any restart.

// Accident has the files that all nodes have lost by a mass deletion in one tree.
type Accident struct {
	Tree string
	Span history.Span // the first and the last revision that have deleted one of them
	// Lost brings them back, with the directories that they need.
	Lost []manifest.Committed
}

// Files returns the changes of the files and links.
func (a Accident) Files() []manifest.Committed {
	return lists.Filter(a.Lost, func(ch manifest.Committed) bool { return ch.New.IsLeaf() })
}

// Revisions names the revisions for messages.
func (a Accident) Revisions() string {
	return text.Revisions(uint64(a.Span.First), uint64(a.Span.Last))
}

// FindAccidents returns those behind some held changes of a node, whose daemon is holder.
// With paths, it has only the files at and below these.
func (c Client) FindAccidents(ctx context.Context, holder Client, held []*pb.HeldItem, paths []manifest.Path) ([]Accident, error) {
	heldSince := firstHolds(held)
	if len(heldSince) == 0 {
		return nil, nil
	}
	s, err := Status(ctx, holder)
	if err != nil {
		return nil, err
	}

	var found []Accident
	for _, tree := range slices.Sorted(maps.Keys(heldSince)) {
		since := heldSince[tree] - int64(loop.DefaultConfig("", "").Window)
		commits, err := c.listCommits(ctx, &pb.LogRequest{Tree: tree, SinceNs: since, Limit: math.MaxInt32, Paths: true})
		if err != nil {
			return nil, err
		}
		slices.Reverse(commits)

		if accident := accidentIn(commits, authorsOf(s, tree), heldSince[tree], paths); len(accident.Lost) > 0 {
			accident.Tree = tree
			found = append(found, accident)
		}
	}
	return found, nil
}

// authorsOf returns the nodes that commit the edits in a node's directory. On a shared mount, its steward does so too.
func authorsOf(s status.Status, tree string) []string {
	t, _ := lists.Find(s.Trees, func(t status.TreeStatus) bool { return t.Name == tree })
	stewards := lists.Collect(s.Members, func(m status.MemberStatus) (string, bool) { return m.ID, m.Name == t.Steward })
	return append(stewards, s.Node.ID)
}

// firstHolds returns when the guard began to hold too many deletions, by tree.
func firstHolds(held []*pb.HeldItem) map[string]int64 {
	first := map[string]int64{}
	for _, it := range held {
		if loop.Guard(it.GetGuard()) != loop.GuardMassDelete {
			continue
		}
		cause := repair.ParseReason(it.GetWhy()).Cause
		if cause == repair.RetiresService || cause == repair.WithRetirement {
			continue
		}

		if known, isKnown := first[it.GetTree()]; !isKnown || it.GetTimeNs() < known {
			first[it.GetTree()] = it.GetTimeNs()
		}
	}
	return first
}

// recentChanges has the net effect of some commits.
type recentChanges struct {
	gone      *manifest.Manifest // what the node has deleted, and nothing has replaced
	deletedIn map[manifest.Path]manifest.Revision
	beside    *manifest.Manifest     // the new files that it has committed together with deletions
	arrived   map[manifest.Path]bool // the new files of all nodes
}

// add takes the next commit. isOfAccident is set if its deletions may be part of the accident.
func (r recentChanges) add(c manifest.Commit, isOfAccident bool) {
	deletes := isOfAccident && slices.ContainsFunc(c.Changes, func(ch manifest.Committed) bool { return ch.New.Absent() })
	for _, ch := range c.Changes {
		r.gone.Delete(ch.Path)
		switch {
		case ch.New.Absent():
			r.beside.Delete(ch.Path)
			delete(r.arrived, ch.Path)
			if isOfAccident {
				r.gone.Set(ch.Path, ch.Old)
				r.deletedIn[ch.Path] = c.Revision
			}
		case ch.New.IsLeaf() && ch.Old.Entry.Absent():
			r.arrived[ch.Path] = true
			if deletes {
				r.beside.Set(ch.Path, manifest.Node{Entry: ch.New})
			}
		}
	}
}

// accidentIn reads the commits since the guard's window began, the oldest first. heldAt is the end of that window.
func accidentIn(commits []manifest.Commit, authors []string, heldAt int64, paths []manifest.Path) (a Accident) {
	r := recentChanges{manifest.New(), map[manifest.Path]manifest.Revision{}, manifest.New(), map[manifest.Path]bool{}}
	for _, c := range commits {
		// An approval, a save through the gateway and an upgrade have a message. Somebody has meant those.
		r.add(c, slices.ContainsFunc(authors, c.IsEditOf) && c.Message == "" && c.Time <= heldAt+int64(commitLag))
	}

	back := map[manifest.Path]bool{}
	for _, p := range r.withoutSuccessor() {
		if len(paths) > 0 && !history.Within(p, paths) {
			continue
		}
		if a.Span.First == 0 || r.deletedIn[p] < a.Span.First {
			a.Span.First = r.deletedIn[p]
		}
		a.Span.Last = max(a.Span.Last, r.deletedIn[p])

		for ; !r.gone.Entry(p).Absent() && !back[p]; p = p.Dir() {
			back[p] = true
		}
	}

	for _, p := range slices.SortedFunc(maps.Keys(back), manifest.Compare) {
		a.Lost = append(a.Lost, manifest.Committed{Path: p, New: r.gone.Entry(p)})
	}
	return a
}

// commitLag is how long after the hold a deletion may be committed that had passed the guard before it.
const commitLag = time.Minute

// withoutSuccessor returns the deleted files that the guard counts as lost. It also leaves out a file whose next version
// has arrived from anywhere, because a gateway must not get both. Several deleted files of one such name are only numbered.
func (r recentChanges) withoutSuccessor() (lost []manifest.Path) {
	change := deletions.Between(r.gone, r.beside)
	change.Kept++ // the held files are still committed, so the tree is not empty
	loss := deletions.Judge(manifest.DefaultDeleteLimit(), change)

	deleted, arrived := map[unversioned]int{}, map[unversioned]int{}
	for _, f := range change.Missing {
		deleted[unversionedOf(f.Path)]++
	}
	for p := range r.arrived {
		arrived[unversionedOf(p)]++
	}

	for i, f := range change.Missing {
		_, isMoved := loss.Moved[i]
		_, isReplaced := loss.Replaced[i]
		isSuperseded := deleted[unversionedOf(f.Path)] == 1 && arrived[unversionedOf(f.Path)] == 1
		isRoutine := tempname.Is(f.Path) || tempname.IsChallenge(f.Path) || bypath.IsRuntimeState(string(f.Path))
		if hasSuccessor := isMoved || isReplaced || isSuperseded; !hasSuccessor && !isRoutine {
			lost = append(lost, f.Path)
		}
	}
	return lost
}

// unversioned is what all versions of a file share.
type unversioned struct{ dir, name, extension string }

func unversionedOf(p manifest.Path) unversioned {
	name, _ := versioned.Split(string(p))
	return unversioned{string(p.Dir()), name, path.Ext(string(p))}
}

// undo returns the edit that brings the files of an accident back. It leaves a path alone that has another entry by now.
func (c Client) undo(a Accident) Edit {
	plan := func(ctx context.Context) ([]manifest.Committed, error) {
		now, err := c.readReplicated(ctx, a.Tree, 0)
		if err != nil {
			return nil, err
		}

		changes := lists.Filter(a.Lost, func(ch manifest.Committed) bool { return now.Entry(ch.Path).Absent() })
		lost, err := c.fetchFor(ctx, changes)
		if err == nil && len(lost) > 0 {
			err = fmt.Errorf("%s: a backup may still have it", lostContent(lost, a.Span.First-1))
		}
		return changes, err
	}
	summary := "restored what a mass deletion had removed in " + a.Revisions()
	return Edit{Tree: a.Tree, Summary: summary, rollout: Rollout{AtOnce: true, undoes: true}, plan: plan}
}

// Recovery is the revision that has brought the files of an Accident back, and how far it has come.
type Recovery struct {
	Accident Accident
	Result
	Reached Replication
}

// Restore undoes some accidents, calls endHold for their held part, and waits for the gateways.
// The hold ends last, because only it leads to an accident: after a failure, another restore finds what is left.
// It also returns the recoveries that were committed before an error.
func (c Client) Restore(ctx context.Context, accidents []Accident, how CommitOptions, endHold func() error) (done []Recovery, err error) {
	how.OnlyChanged = true
	for _, a := range accidents {
		res, err := c.Commit(ctx, c.undo(a), how)
		if err != nil {
			return done, fmt.Errorf("%s that all nodes have lost in %s cannot be brought back, so the hold stays: %w",
				text.Plural(len(a.Files()), "file"), a.Revisions(), err)
		}
		if res.Revision != 0 { // otherwise another writer has brought them back
			done = append(done, Recovery{Accident: a, Result: res})
		}
	}

	if err := endHold(); err != nil {
		return done, err
	}

	for i := range done {
		r := &done[i]
		if r.Reached, err = c.AwaitNodes(ctx, r.Accident.Tree, r.Revision, how); err != nil {
			return done, err
		}
		if err := r.Reached.Err(r.Revision, how); err != nil && !errors.Is(err, ErrHeld) { // a restore may leave other changes held
			return done, errors.Join(append([]error{err}, lists.Map(r.Reached.Why, errors.New)...)...)
		}
	}
	return done, nil
}
