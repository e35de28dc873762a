package artifact

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// MaxLacks bounds the lacks that a node reports.
const MaxLacks = 256

// Lack is a file of which a gateway serves no version. It has refused the file, or has dropped the earlier version a while ago.
type Lack struct {
	Path       string
	Revision   manifest.Revision // as in Item
	Ran        bool              // the gateway served an earlier version until this one came, perhaps from another file
	LostBeside bool              // the gateway has an Outage for the file that IsBeside
	Since      time.Time         // see DateLacks; other nodes do not learn it

	// HasNoVersion is set if the gateway is known to run no other file of the application. Older nodes do not tell.
	HasNoVersion bool
}

// Successor is a file that is to replace another version of its application. A node that loses that version first lacks it.
type Successor struct {
	Path        manifest.Path
	Application string
	Revision    manifest.Revision // as in Item; other nodes do not learn it
}

// Unreleased returns the successors that are not committed, or that a rollout may keep from some node. r may be nil.
func Unreleased(all []Successor, r *manifest.Rollout) []Successor {
	return lists.Filter(all, func(s Successor) bool { return s.Revision == 0 || r != nil && s.Revision > r.Base })
}

func hasLack(lacks []Lack, path string) bool {
	return slices.ContainsFunc(lacks, func(l Lack) bool { return l.Path == path })
}

// DateLacks returns the lacks of a look, each with the time of the first look that has found it or its predecessor.
func DateLacks(lacks, earlier []Lack, now time.Time) []Lack {
	found := make(map[string]time.Time, len(earlier))
	firstThatRan := now
	for _, was := range earlier {
		found[was.Path] = lists.Earliest(cmp.Or(found[was.Path], now), was.Since)
		if was.Ran {
			firstThatRan = lists.Earliest(firstThatRan, was.Since)
		}
	}

	return lists.Map(lacks, func(l Lack) Lack {
		l.Since = cmp.Or(found[l.Path], now)
		if l.Ran {
			l.Since = lists.Earliest(l.Since, firstThatRan)
		}
		return l
	})
}

// IsWithout reports whether the gateway is known to refuse or to lack a file.
func (s Summary) IsWithout(path string) bool {
	refuses := slices.ContainsFunc(s.Items, func(it Item) bool { return it.Path == path && it.State == Refused })
	return refuses || hasLack(s.Lacks, path)
}

// Dropped has the files that a gateway has undeployed because of a removal that was held.
type Dropped map[manifest.Path]bool

// After returns the set after a further look. A file stays in it until the cluster has deleted it,
// or until it is back and the gateway is done with it. A restore alone does not make the gateway serve it.
func (d Dropped) After(r Report, isHeld func(manifest.Path) bool) Dropped {
	next := Dropped{}
	for _, p := range r.Removed {
		if d[p] || isHeld(p) {
			next[p] = true
		}
	}
	for _, p := range r.FirstAwaited {
		if d[p] {
			next[p] = true
		}
	}
	return next
}

// AddTo returns some lacks with one for each dropped file.
func (d Dropped) AddTo(others []Lack) []Lack {
	lacks := lists.Filter(others, func(l Lack) bool { return !d[manifest.Path(l.Path)] })
	for p := range d {
		lacks = append(lacks, Lack{Path: string(p), Ran: true})
	}
	slices.SortFunc(lacks, func(a, b Lack) int { return cmp.Compare(a.Path, b.Path) })
	return lacks
}

// ServesMore reports whether the gateway runs an artifact that another one has lacked since before some time, and lacks none
// that the other one has. A service that has never run has no clients yet, so it counts only if neither gateway has lost one.
// Both summaries are Briefs and one rule judges them, so two gateways never give way to each other.
func (s Summary) ServesMore(other Summary, before time.Time) bool {
	isKnown := s.TellsLacks && s.Silent == "" && len(s.Lacks) < MaxLacks
	if !isKnown {
		return false
	}

	ahead, behind := lists.Filter(other.Lacks, s.serves), lists.Filter(s.Lacks, other.serves)
	hasRun := func(l Lack) bool { return l.Ran }
	if slices.ContainsFunc(slices.Concat(ahead, behind), hasRun) {
		ahead, behind = lists.Filter(ahead, hasRun), lists.Filter(behind, hasRun)
	}
	return len(behind) == 0 && slices.ContainsFunc(ahead, func(l Lack) bool { return l.Since.Before(before) })
}

// serves reports whether the gateway runs some version of what another one lacks.
// A gateway that refuses the same file still runs the version beside it, unless it reports the loss of that too.
func (s Summary) serves(l Lack) bool {
	if same, isShared := lists.Find(s.Lacks, func(own Lack) bool { return own.Path == l.Path }); isShared {
		return l.LostBeside && !same.LostBeside && !same.HasNoVersion
	}
	if slices.Contains(s.FirstAwaited, manifest.Path(l.Path)) {
		return false
	}

	return l.Ran || s.Placed >= l.Revision && !s.mayHave(l, Pending) && !s.mayHave(l, NeedsRestart)
}

// mayHave reports whether a Brief has the file of a lack in some state, or has no room left to tell.
func (s Summary) mayHave(l Lack, state State) bool {
	inState := lists.Filter(s.Items, func(it Item) bool { return it.State == state })
	isListed := slices.ContainsFunc(inState, func(it Item) bool { return it.Path == l.Path })
	ofRevision := lists.Count(inState, func(it Item) bool { return it.Revision == l.Revision })
	return isListed || ofRevision >= maxOfRevision || len(inState) >= maxOfState
}
