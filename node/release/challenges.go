package release

import (
	"github.com/gatesync/gatesync/internal/tempname"
	"github.com/gatesync/gatesync/manifest"
)

// onlyChallenges reports whether changes add or remove nothing but ACME challenges, which need no check and no rollout.
func onlyChallenges(changes []manifest.Change) (found bool) {
	for _, c := range changes {
		challenge := tempname.IsChallenge(c.Path)
		if found = found || challenge; !challenge && (!c.New.IsDir() || c.Expect != 0) {
			return false
		}
	}
	return found
}
