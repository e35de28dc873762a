package planner

import (
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/tempname"
)

// OnlyChallenges reports whether changes add or remove nothing but ACME challenges, which need no check and no rollout.
func OnlyChallenges(changes []manifest.Change) (found bool) {
	for _, c := range changes {
		challenge := tempname.IsChallenge(c.Path)
		found = found || challenge
		if !challenge && (!c.New.IsDir() || c.Expect != 0) {
			return false
		}
	}
	return found
}

// IsChallenge reports whether OnlyChallenges holds for a commit.
func IsChallenge(c manifest.Commit) bool {
	return OnlyChallenges(lists.Map(c.Changes, func(ch manifest.Committed) manifest.Change {
		return manifest.Change{Path: ch.Path, Expect: ch.Old.Revision, New: ch.New}
	}))
}
