package gateway

import (
	"github.com/gatesync/gatesync/internal/policy/tempname"
	"github.com/gatesync/gatesync/manifest"
)

// OnlyChallenges reports whether changes add or remove nothing but ACME challenges, which need no check and no rollout.
func OnlyChallenges(changes []manifest.Change) (found bool) {
	for _, c := range changes {
		challenge := tempname.IsChallenge(c.Path)
		if found = found || challenge; !challenge && (!c.New.IsDir() || c.Expect != 0) {
			return false
		}
	}
	return found
}

// IsChallenge reports whether OnlyChallenges holds for a commit.
func IsChallenge(c manifest.Commit) bool {
	changes := make([]manifest.Change, len(c.Changes))
	for i, ch := range c.Changes {
		changes[i] = manifest.Change{Path: ch.Path, Expect: ch.Old.Revision, New: ch.New}
	}
	return OnlyChallenges(changes)
}
