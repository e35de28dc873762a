package fate

import (
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// This file decides which changes are offered again after a take-back that has not shown them to be harmful.

// Offers returns the changesets that undo a take-back, for the changes of one author or ("") of all. It leaves out those whose
// files have changed since. commits has all of the tree's from back.TakesBack on, and now has its present files.
func Offers(back manifest.Commit, commits []manifest.Commit, now *manifest.Manifest, author string, why Reason) []manifest.Changeset {
	tried := lists.Filter(commits, func(c manifest.Commit) bool { return c.Revision < back.Revision })
	changedSince := changedAfter(back.Revision, commits)
	undone := ByPath(back)
	way := lists.Map(undone, func(ch manifest.Committed) manifest.Change {
		return manifest.Change{Path: ch.Path, Expect: ch.Old.Revision, New: ch.New}
	})
	offer := func(by string, positions []uint32) manifest.Changeset {
		return manifest.Changeset{
			Tree: back.Tree, Mode: manifest.Atomic, Origin: manifest.Origin{Kind: manifest.FromAPI, ID: by},
			Message: offerMessage(back.Revision, why), Changes: Redone(back, positions, now),
		}
	}

	var offers []manifest.Changeset
	var edits []uint32
	for _, g := range groupsOf(way, tried) {
		foreign := author != "" && g.last().ID.Node != author
		offeredBefore := isOffer(*g.last(), why)
		outdated := slices.ContainsFunc(g.changes, func(i uint32) bool { return changedSince[undone[i].Path] })
		switch {
		case foreign, offeredBefore, outdated:
		case g.isWhole():
			command := offer(commandsAuthor, g.changes)
			command.Approved = g.last().Approved
			offers = append(offers, command)
		default:
			edits = append(edits, g.changes...)
		}
	}
	if len(edits) > 0 {
		offers = append(offers, offer(editsAuthor, edits))
	}
	return offers
}

func changedAfter(rev manifest.Revision, commits []manifest.Commit) map[manifest.Path]bool {
	changed := map[manifest.Path]bool{}
	for _, c := range commits {
		for _, ch := range c.Changes {
			changed[ch.Path] = c.Revision > rev
		}
	}
	return changed
}

// BuildsOnPart reports whether changes replace some files of a take-back and not all. They may need the others.
func BuildsOnPart(changes []manifest.Change, back manifest.Commit) bool {
	replaced := lists.SetOf(changes, func(c manifest.Change) manifest.Path { return c.Path })
	count := lists.Count(back.Changes, func(ch manifest.Committed) bool { return replaced[ch.Path] })
	return count > 0 && count < len(back.Changes)
}

// Rebased returns changes as if they had been made after a take-back.
func Rebased(changes []manifest.Change, back manifest.Commit) []manifest.Change {
	undone := map[manifest.Path]manifest.Committed{}
	for _, ch := range back.Changes {
		undone[ch.Path] = ch
	}

	return lists.Map(changes, func(c manifest.Change) manifest.Change {
		switch ch, found := undone[c.Path]; {
		case !found || c.Expect != ch.Old.Revision:
		case ch.New.Absent():
			c.Expect = 0
		default:
			c.Expect = back.Revision
		}
		return c
	})
}

// Redone returns the changes that undo some of a take-back's, and bring back the directories that a tree lacks for them.
// The state machine calls it, so another result needs another log format.
func Redone(back manifest.Commit, positions []uint32, nodes *manifest.Manifest) (changes []manifest.Change) {
	undone, wanted := ByPath(back), map[manifest.Path]bool{}
	for _, i := range positions {
		if uint64(i) >= uint64(len(undone)) {
			return nil
		}
		wanted[undone[i].Path] = true
	}
	for _, ch := range slices.Backward(undone) {
		if !wanted[ch.Path] {
			continue
		}
		if nodes.Entry(ch.Path.Dir()).Absent() {
			wanted[ch.Path.Dir()] = true
		}
		again := manifest.Change{Path: ch.Path, New: ch.Old.Entry}
		if !ch.New.Absent() {
			again.Expect = back.Revision
		}
		changes = append(changes, again)
	}
	return changes
}
