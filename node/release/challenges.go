package release

import (
	"slices"

	"github.com/gatesync/gatesync/internal/policy/tempname"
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

// isChallenge reports whether onlyChallenges holds for a commit.
func isChallenge(c manifest.Commit) bool {
	changes := make([]manifest.Change, len(c.Changes))
	for i, ch := range c.Changes {
		changes[i] = manifest.Change{Path: ch.Path, Expect: ch.Old.Revision, New: ch.New}
	}
	return onlyChallenges(changes)
}

// challengesSince reports whether a tree with hooks.shared_with has got nothing but challenges after a revision.
func (g *Gate) challengesSince(rev manifest.Revision) bool {
	if g.cfg.Hooks.SharedWith == "" {
		return false
	}
	commits, whole := g.Log.Since(g.cfg.Tree, rev)
	return whole && !slices.ContainsFunc(commits, func(c manifest.Commit) bool { return !isChallenge(c) })
}
