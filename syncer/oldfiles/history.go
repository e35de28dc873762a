package oldfiles

import (
	"math"
	"slices"

	"github.com/gatesync/gatesync/manifest"
)

// pathChange is what one revision has done to a path.
type pathChange struct {
	revision manifest.Revision
	time     int64
	before   manifest.Entry
}

// changesOf returns the changes of content of each path with a finding, the newest first.
func changesOf(f Facts) map[manifest.Path][]pathChange {
	changes := map[manifest.Path][]pathChange{}
	for _, commit := range slices.Backward(f.History) {
		if commit.Origin == manifest.UntrackOrigin() { // its files have stayed on the disks, so they undo nothing
			continue
		}
		for _, c := range commit.Changes {
			if _, found := f.Findings[c.Path]; found && !sameContent(c.Old.Entry, c.New) {
				changes[c.Path] = append(changes[c.Path], pathChange{commit.Revision, commit.Time, c.Old.Entry})
			}
		}
	}
	return changes
}

// undoneBy returns the changes since the path last was as it is now. It returns none if it never was.
func undoneBy(found Finding, changes []pathChange) []pathChange {
	last := slices.IndexFunc(changes, func(c pathChange) bool { return sameContent(c.before, found.Is) })
	return changes[:last+1]
}

// mayBeForgotten reports whether unknown content may be from a backup that is older than the kept history.
func mayBeForgotten(found Finding, changes []pathChange, history []manifest.Commit) bool {
	isCreationKept := len(changes) > 0 && changes[len(changes)-1].before.Absent()
	return len(history) > 0 && found.Modified < history[0].Time && !isCreationKept
}

// closestRevision returns the earlier revision that the disk is most like, or the largest number if none is closer than the last.
// exact is true if the disk has kept no change that was made after it.
func closestRevision(f Facts) (closest manifest.Revision, exact bool) {
	closest = math.MaxUint64
	untouched := map[manifest.Path]manifest.Entry{} // what the disk has at the paths without a difference
	explained := map[manifest.Path]bool{}           // differences that the revision has, too
	kept := map[manifest.Path]bool{}                // later changes that the disk still has
	best := 0

	for _, commit := range slices.Backward(f.History) {
		for _, c := range commit.Changes {
			if found, differs := f.Findings[c.Path]; differs && !found.Rewritten() {
				setMember(explained, c.Path, sameContent(c.Old.Entry, found.Is))
				continue
			}
			if _, known := untouched[c.Path]; !known {
				untouched[c.Path] = c.New
			}
			setMember(kept, c.Path, !sameContent(c.Old.Entry, untouched[c.Path]))
		}

		if score := len(explained) - len(kept); score > best {
			best = score
			closest = commit.Revision - 1
			exact = len(kept) == 0
		}
	}
	return closest, exact
}

// keepsLaterUpdate reports whether an untouched file had other content before the first of the undone revisions.
// Only directories with findings count, because a copy of one folder leaves the others alone.
func keepsLaterUpdate(f Facts, undone map[manifest.Revision]bool) bool {
	first := slices.IndexFunc(f.History, func(c manifest.Commit) bool { return undone[c.Revision] })
	if first < 0 {
		return false
	}

	written := map[manifest.Path]bool{}
	for p := range f.Findings {
		written[p.Dir()] = true
	}

	then := map[manifest.Path]manifest.Entry{}
	updated := map[manifest.Path]bool{}
	for _, commit := range f.History[first:] {
		for _, c := range commit.Changes {
			if _, found := f.Findings[c.Path]; found || !written[c.Path.Dir()] {
				continue
			}
			if _, known := then[c.Path]; !known {
				then[c.Path] = c.Old.Entry
			}
			was := then[c.Path]
			setMember(updated, c.Path, was.IsLeaf() && c.New.IsLeaf() && !was.SameContent(c.New))
		}
	}
	return len(updated) > 0
}

func setMember(set map[manifest.Path]bool, p manifest.Path, member bool) {
	if member {
		set[p] = true
	} else {
		delete(set, p)
	}
}
