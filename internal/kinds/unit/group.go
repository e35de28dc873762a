package unit

import (
	"path"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

const (
	// TogetherTime is how far apart the files of one change are written at most.
	TogetherTime = 2 * time.Second
	// SuccessorTime is how far apart a deletion and the copy of the next version may be.
	SuccessorTime = time.Minute
)

// Unit has the edits that pass or fall together.
type Unit struct {
	// Paths are in the order of the edits.
	Paths []manifest.Path
	// Successors leads from each deleted path to the edit that takes its place, if there is one.
	Successors map[manifest.Path]manifest.Path
}

// Units leads from each edited path to its unit.
type Units map[manifest.Path]*Unit

// Group puts each of some edits, which have different paths, into exactly one unit:
//
//  1. Edits share a unit if the gateway loads them as one whole, or if they came with one swapped folder.
//     A page belongs to its whole only if it was written with the code.
//  2. Edits share a unit if their old or new versions have a claim in common.
//  3. A held edit stays with the one because of which it is held.
//  4. A deletion without a successor joins the new file that has its content, or else its name with another version,
//     or else one in its folder that MayReplaceAny and replaces nothing else. This is the only guess, and it only keeps a file.
//
// A refused new file takes no part in this if another edit has one of its claims, because that one is its correction.
func Group(edits []Edit) Units {
	g := grouping{edits: edits, sets: newSets(len(edits)), successors: map[int]int{}}
	g.setCorrectedAside()

	g.joinWholes()
	g.joinClaims()
	g.joinHeld()
	g.joinGuesses()
	return g.units()
}

// grouping is one call of Group. It names edits by their indexes.
type grouping struct {
	edits      []Edit
	taking     []int // the edits that take part
	sets       sets
	successors map[int]int
}

func (g *grouping) setCorrectedAside() {
	isCorrected := map[Claim]bool{}
	for _, e := range g.edits {
		for _, claim := range e.Has {
			isCorrected[claim] = isCorrected[claim] || !e.IsRefused && e.Path == e.Whole
		}
	}

	for i, e := range g.edits {
		isRefusedFile := e.IsRefused && e.IsAddition() && e.New.IsLeaf()
		if !isRefusedFile || !slices.ContainsFunc(e.Has, func(c Claim) bool { return isCorrected[c] }) {
			g.taking = append(g.taking, i)
		}
	}
}

func (g *grouping) joinWholes() {
	type code struct{ first, last time.Time }
	written, isEdited := map[manifest.Path]code{}, map[manifest.Path]bool{}
	wholes, folders := map[manifest.Path]int{}, map[manifest.Path]int{}

	for _, i := range g.taking {
		e := g.edits[i]
		if e.SwappedIn != "" {
			joinBy(g.sets, folders, e.SwappedIn, i)
		}
		if e.IsPage {
			continue
		}

		joinBy(g.sets, wholes, e.Whole, i)
		isEdited[e.Whole] = isEdited[e.Whole] || e.Path == e.Whole
		span, isKnown := written[e.Whole]
		if !isKnown || e.Since.Before(span.first) {
			span.first = e.Since
		}
		if e.Since.After(span.last) {
			span.last = e.Since
		}
		written[e.Whole] = span
	}

	for _, i := range g.taking {
		e := g.edits[i]
		span, hasCode := written[e.Whole]
		isWithCode := hasCode && span.first.Sub(e.Since) <= TogetherTime && e.Since.Sub(span.last) <= TogetherTime
		if e.IsPage && (isWithCode || isEdited[e.Whole]) {
			joinBy(g.sets, wholes, e.Whole, i)
		}
	}
}

func (g *grouping) joinClaims() {
	claimants, owners := map[Claim]int{}, map[Claim]int{}
	for _, i := range g.taking {
		for _, claim := range g.edits[i].Had {
			joinBy(g.sets, claimants, claim, i)
		}
		for _, claim := range g.edits[i].Has {
			joinBy(g.sets, claimants, claim, i)
			owners[claim] = i
		}
	}

	for _, i := range g.taking {
		for _, claim := range g.edits[i].Had {
			if owner, isOwned := owners[claim]; isOwned && g.edits[i].IsDeletion() {
				g.successors[i] = owner
			}
		}
	}
}

func (g *grouping) joinHeld() {
	indexOf := map[manifest.Path]int{}
	for _, i := range g.taking {
		indexOf[g.edits[i].Path] = i
	}

	for _, i := range g.taking {
		if holder, isThere := indexOf[g.edits[i].HeldWith]; isThere {
			g.sets.join(i, holder)
		}
	}
}

func (g *grouping) joinGuesses() {
	byContent, byName, bySort := map[manifest.Digest]int{}, map[Claim]int{}, map[string]int{}
	isSuccessor := map[int]bool{}
	for _, successor := range g.successors {
		isSuccessor[successor] = true
	}

	sortOf := func(p manifest.Path) string { return string(p.Dir()) + "/*" + path.Ext(p.Base()) }

	for _, i := range g.taking {
		e := g.edits[i]
		if e.Old.Absent() && e.New.HasContent() && e.New.Size > 0 {
			offer(g.edits, byContent, e.New.Digest, i)
		}
		if e.IsAddition() {
			offer(g.edits, byName, NameOf(e.Path), i)
		}
		if e.IsAddition() && e.MayReplaceAny && !isSuccessor[i] {
			offer(g.edits, bySort, sortOf(e.Path), i)
		}
	}

	isReplaced, isDeleted := map[manifest.Path]bool{}, map[manifest.Path]int{}
	for _, i := range g.taking {
		if e := g.edits[i]; e.IsDeletion() {
			isDeleted[e.Whole] = i
			_, isReplaced[e.Whole] = g.successors[i]
		}
	}

	for _, i := range g.taking {
		e := g.edits[i]
		whole, isOfDeletion := isDeleted[e.Whole]
		if !isOfDeletion || isReplaced[e.Whole] {
			continue
		}

		successor, isFound := byContent[e.Old.Digest]
		if !isFound && i == whole {
			successor, isFound = byName[NameOf(e.Path)]
		}
		if !isFound && i == whole {
			successor, isFound = bySort[sortOf(e.Path)]
			isFound = isFound && e.Since.Sub(g.edits[successor].Since) <= SuccessorTime // a forgotten file delays no removal
		}
		if isFound {
			g.sets.join(whole, successor)
			g.successors[whole], isReplaced[e.Whole] = successor, true
		}
	}
}

// offer makes an edit the candidate for a key, unless a better one has that. A sound file beats a refused one, and a later an earlier one.
func offer[K comparable](edits []Edit, candidates map[K]int, key K, i int) {
	other, isTaken := candidates[key]
	switch {
	case !isTaken:
	case edits[i].IsRefused != edits[other].IsRefused:
		if edits[i].IsRefused {
			return
		}
	case edits[i].Since.Before(edits[other].Since):
		return
	}
	candidates[key] = i
}

func (g *grouping) units() Units {
	byRoot, units := make([]Unit, len(g.edits)), make(Units, len(g.edits))
	for i, e := range g.edits {
		u := &byRoot[g.sets.root(i)]
		u.Paths = append(u.Paths, e.Path)
		units[e.Path] = u
	}

	for deletion, successor := range g.successors {
		u := units[g.edits[deletion].Path]
		if u.Successors == nil {
			u.Successors = map[manifest.Path]manifest.Path{}
		}
		u.Successors[g.edits[deletion].Path] = g.edits[successor].Path
	}
	return units
}

// SuccessorOf returns the edit that takes the place of a deleted path, or "".
func (units Units) SuccessorOf(p manifest.Path) manifest.Path {
	if u := units[p]; u != nil {
		return u.Successors[p]
	}
	return ""
}

// With returns some paths with the rest of their units, and with each unit to which needs leads. needs may be nil.
func (units Units) With(paths []manifest.Path, needs func(manifest.Path) []manifest.Path) (all []manifest.Path) {
	isListed, isWhole := map[manifest.Path]bool{}, map[*Unit]bool{}
	add := func(further []manifest.Path) {
		for _, p := range further {
			if !isListed[p] {
				isListed[p] = true
				all = append(all, p)
			}
		}
	}

	add(paths)
	for i := 0; i < len(all); i++ {
		if u := units[all[i]]; u != nil && !isWhole[u] {
			isWhole[u] = true
			add(u.Paths)
		}
		if needs != nil {
			add(needs(all[i]))
		}
	}
	return all
}
