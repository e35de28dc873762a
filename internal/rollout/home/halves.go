package home

import (
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/manifest"
)

// This file makes one unit of a deletion on one node and the next version on another. The node of the new version deletes
// the old file too, so that its gateway can judge both, and commits them together. The first deletion waits for that.

// Half is an artifact.Half of another node, with the committed state of its path.
type Half struct {
	artifact.Half
	Old manifest.Entry
	Had []unit.Claim // of a deletion
}

// HalvesElsewhere returns Facts.Elsewhere.
func HalvesElsewhere(s Sources) (all []Half) {
	for _, said := range s.Others {
		for _, h := range said.Halves {
			half := Half{Half: h, Old: s.Committed.Entry(h.Path)}
			if h.IsDeletion {
				half.Had = s.Claims(h.Path, half.Old)
			}
			all = append(all, half)
		}
	}
	return all
}

// halves returns Outcome.Halves. A deletion is none if this node has a sound successor.
func (r *round) halves() (all []artifact.Half) {
	for _, m := range r.members {
		isAboutFile := m.Path == m.Whole.Path && !m.Old.IsDir() && !m.New.IsDir()
		if !isAboutFile || m.IsUnsettled || m.own == artifact.Discard {
			continue
		}

		switch {
		case !m.isDeletion() && (len(m.Has) > 0 || m.Fault != ""):
			all = append(all, artifact.Half{
				Path: m.Path, Claims: lists.Map(m.Has, func(c unit.Claim) string { return string(c) }),
				IsRefused: r.staysRefused(m), IsUnreadable: m.Fault != "", IsUnserved: m.isSuccessor || r.Gateway != Serving,
			})
		case m.isDeletion() && len(m.Had) > 0 && (m.successor == "" || r.staysRefused(r.byPath[m.successor])):
			all = append(all, artifact.Half{Path: m.Path, IsDeletion: true})
		}
	}
	return all
}

// staysRefused reports whether a new version would stay on this node even without the earlier one.
func (r *round) staysRefused(m *member) bool {
	if m.isSuccessor {
		return m.change.step == artifact.Hold
	}
	return m.Fault != "" || m.change.step == artifact.Hold && !r.mayBeBlocked(m)
}

// mayBeBlocked reports whether the deletion of another file may end the refusal of an edit.
func (r *round) mayBeBlocked(m *member) bool { return r.isBlocked(m.Edit) || r.items[m.Path].Clashes }

// isDeletedElsewhere reports whether another node has made the same deletion. Its gateway then lacks the service already.
func (r *round) isDeletedElsewhere(m *member) bool {
	return m.successor != "" && r.hasDeletionElsewhere(m.Path)
}

func (r *round) hasDeletionElsewhere(p manifest.Path) bool {
	return slices.ContainsFunc(r.Elsewhere, func(h Half) bool { return h.IsDeletion && h.Path == p })
}

// awaitSuccessorsElsewhere keeps each deletion back whose next version is on another node. If that is refused,
// the deletion is held. It is undone if that node's gateway lacks the service too.
func (r *round) awaitSuccessorsElsewhere() {
	deletions := lists.Filter(r.members, func(m *member) bool {
		return m.isDeletion() && m.Old.IsLeaf() && m.successor == "" && !m.IsUnsettled && !m.IsOnTrial && m.own != artifact.Discard
	})
	if len(deletions) == 0 || len(r.Elsewhere) == 0 {
		return
	}

	edits := lists.Map(deletions, func(m *member) unit.Edit { return r.unitEdit(m.Edit) })
	versions := map[manifest.Path]Half{}
	for _, h := range r.Elsewhere {
		if _, isListed := versions[h.Path]; !h.IsDeletion && !isListed && r.byPath[h.Path] == nil {
			versions[h.Path] = h
			edits = append(edits, r.versionElsewhere(h))
		}
	}

	units := unit.Group(edits)
	for _, m := range deletions {
		next, isFound := versions[units.SuccessorOf(m.Path)]
		isOverdue := r.Now.Sub(m.Since) > ReturnTime+unit.SuccessorTime
		switch {
		case !isFound:
		case next.IsRefused && next.IsUnserved && !next.isGuess(m):
			m.own = artifact.Discard
		case m.IsHeld():
		case next.IsRefused || isOverdue:
			m.own, m.why = artifact.Hold, fmt.Sprintf("its next version, %q, has not passed on another node", next.Path)
		case m.own.Sends():
			m.own = artifact.AwaitSuccessor
		}
	}
}

// isGuess reports whether only the folder links a new version to a deletion.
func (h Half) isGuess(deletion *member) bool {
	return h.IsUnreadable && unit.NameOf(h.Path) != unit.NameOf(deletion.Path)
}

func (r *round) versionElsewhere(h Half) unit.Edit {
	return unit.Edit{
		Path: h.Path, Whole: h.Path, Old: h.Old, New: manifest.Entry{Kind: manifest.File}, Since: r.Now,
		Has: lists.Map(h.Claims, func(c string) unit.Claim { return unit.Claim(c) }), IsRefused: h.IsRefused, MayReplaceAny: h.IsUnreadable,
	}
}

// adoptDeletions returns a decision for each file that another node has deleted, and whose next version is here.
// That version waits until the deletion is an edit of this node too, which it becomes only after a rollout.
func (r *round) adoptDeletions() (adoptions []artifact.Decision) {
	var edits []unit.Edit
	isListed := map[manifest.Path]bool{}
	for _, h := range r.Elsewhere {
		if h.IsDeletion && h.Old.IsLeaf() && r.byPath[h.Path] == nil && !isListed[h.Path] {
			isListed[h.Path] = true
			edits = append(edits, unit.Edit{Path: h.Path, Whole: h.Path, Old: h.Old, Since: r.Now, Had: h.Had})
		}
	}
	deletions := len(edits)
	if deletions == 0 {
		return nil
	}

	for _, m := range r.members {
		isFaulty := m.Fault != "" || m.own == artifact.Discard || m.own == artifact.Hold && !r.mayBeBlocked(m)
		if len(m.Has) > 0 && !isFaulty {
			edits = append(edits, r.unitEdit(m.Edit))
		}
	}

	units := unit.Group(edits)
	for _, e := range edits[:deletions] {
		next := r.byPath[units.SuccessorOf(e.Path)]
		if next == nil {
			continue
		}

		if !r.HasRollout {
			adoptions = append(adoptions, artifact.Decision{LocalEdit: artifact.LocalEdit{Path: e.Path, Old: e.Old}, Step: artifact.Adopt})
		}
		if next.own != artifact.AwaitStart && r.Now.Sub(next.Since) < ReturnTime {
			next.own = artifact.AwaitPoll
		}
	}
	return adoptions
}
