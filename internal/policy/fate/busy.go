package fate

import (
	"math"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// A file is busy if it was saved more than maxSaves times in savePeriod, or if the rule `busy` names it.
const (
	maxSaves   = 3
	savePeriod = time.Minute
)

// Busy tells the files that programs write all the time. A trial cannot wait for their last version.
// The zero value has none.
type Busy struct {
	named *manifest.Ignore
	saves map[manifest.Path]int
}

// BusyOn returns the files that are busy on one node. recent is a result of Recent, and named may be nil.
func BusyOn(node string, recent []manifest.Commit, named *manifest.Ignore) Busy {
	return countSaves(recent, named, func(c manifest.Commit) bool { return c.ID.Node == node && c.Origin.Kind != manifest.FromAPI })
}

// BusyAnywhere counts the saves of all nodes and commands, because a gateway may also try the changes of others.
func BusyAnywhere(recent []manifest.Commit, named *manifest.Ignore) Busy {
	return countSaves(recent, named, func(manifest.Commit) bool { return true })
}

func countSaves(recent []manifest.Commit, named *manifest.Ignore, counts func(manifest.Commit) bool) Busy {
	b := Busy{named: named, saves: map[manifest.Path]int{}}
	for _, c := range recent {
		isSave := c.TakesBack == 0 && Repeats(c) == 0
		if !isSave || !counts(c) || !isLately(c, recent) {
			continue
		}
		for _, ch := range c.Changes {
			b.saves[ch.Path]++
		}
	}
	return b
}

// isLately reports whether a commit is at most savePeriod older than the last of some.
func isLately(c manifest.Commit, recent []manifest.Commit) bool {
	return time.Duration(recent[len(recent)-1].Time-c.Time) <= savePeriod
}

// Has reports whether a file is busy.
func (b Busy) Has(p manifest.Path) bool { return b.saves[p] > maxSaves || b.isNamed(p) }

func (b Busy) isNamed(p manifest.Path) bool { return b.named != nil && b.named.Match(p, false) }

// Rank says how late a group of files is suspected. It is 0 for ordinary files, and grows with the saves. It counts a file that
// is one save short of being busy, because a failed trial keeps the next save from the log.
func (b Busy) Rank(paths ...manifest.Path) (rank int) {
	if lists.Count(paths, b.isNamed) == len(paths) {
		return math.MaxInt
	}
	for _, p := range paths {
		rank = max(rank, b.saves[p]/maxSaves)
	}
	return rank
}

// HasAll reports whether a commit changes only busy files.
func (b Busy) HasAll(c manifest.Commit) bool {
	for _, ch := range c.Changes {
		if !b.Has(ch.Path) && !ch.New.IsDir() {
			return false
		}
	}
	return true
}
