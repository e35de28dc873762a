package fate

import (
	"math"
	"time"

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
	return countSaves(recent, named, func(c manifest.Commit) bool { return c.ID.Node == node })
}

// BusyAnywhere counts the saves of all nodes, because a gateway may also try the changes of others.
func BusyAnywhere(recent []manifest.Commit, named *manifest.Ignore) Busy {
	return countSaves(recent, named, func(manifest.Commit) bool { return true })
}

func countSaves(recent []manifest.Commit, named *manifest.Ignore, counts func(manifest.Commit) bool) Busy {
	b := Busy{named: named, saves: map[manifest.Path]int{}}
	for _, c := range recent {
		isSave := c.Origin.Kind != manifest.FromAPI // unlike a command, a take-back or a retry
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

// Rank says how late a file is suspected. It is 0 for an ordinary file, and grows with the saves. It counts a file that
// is one save short of being busy, because a failed trial keeps the next save from the log.
func (b Busy) Rank(p manifest.Path) int {
	if b.isNamed(p) {
		return math.MaxInt
	}
	return b.saves[p] / maxSaves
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
