package ready

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// handoverDelay is how long a better gateway must have been ready before one that was needed
// leaves the balancer. It exceeds the age of a heartbeat, and gives the balancer time to notice.
const handoverDelay = 5 * time.Second

// noticeDelay is how much later than this node another one may notice a loss of the same moment.
const noticeDelay = time.Second

// Shortfall is what a gateway lacks because of held paths and roots.
type Shortfall struct {
	Entries int      // committed entries, in all trees
	Trees   []string // the trees that lack them
	// Only is set if nothing else makes the node unready.
	Only bool
}

// Shortfall returns what this node's gateway lacks.
func (f Facts) Shortfall() (s Shortfall) {
	rest := f
	rest.Trees = nil
	for _, t := range f.Trees {
		lacks := max(t.Missing, t.LostEntries)
		if lacks > 0 {
			s.Entries, s.Trees = s.Entries+lacks, append(s.Trees, t.Name)
		}
		if t.LostEntries == 0 { // a tree without a root is behind for that reason alone
			t.Missing = 0
			rest.Trees = append(rest.Trees, t)
		}
	}

	rest.Gateways = lists.Map(f.Gateways, func(g Gateway) Gateway {
		g.ServesMore = lists.Without(g.ServesMore, s.Trees) // the gateway lacks the artifacts of the held paths, too
		return g
	})
	s.Only = len(rest.Reasons()) == 0
	return s
}

// Gateway is another node that answers, and whose /readyz answers 200.
type Gateway struct {
	Trees   []string
	Applied map[string]manifest.Revision // of those trees
	Loaded  map[string]manifest.Revision // what its gateway runs of them
	// ServesMore has those trees of which it runs an artifact that this node's gateway lacks, and lacks no other.
	ServesMore []string
	Lacks      int       // its Shortfall.Entries
	At         time.Time // when it found that, by this node's clock
}

// LastResort decides whether a node stays ready despite a hold, because no better gateway is
// ready. The zero value is the state of a daemon that has just started.
//
// A node gives way only to a gateway that is ready and lacks less, so the one that lacks the
// least never does. Heartbeats are late, so a node that serves also waits for a report that is
// newer than its own hold by noticeDelay. Otherwise it could give way to a node that has lost
// more, and does not know it yet.
type LastResort struct {
	serving     bool
	needed      bool // there was no better gateway at some time since the node began to serve with a hold
	lacks       int
	heldSince   time.Time
	betterSince time.Time // since when there is a better gateway; zero if there is none
}

// Next returns the state after these facts. gateways are the other nodes that are ready.
func (l LastResort) Next(now time.Time, f Facts, gateways []Gateway) LastResort {
	own := f.Shortfall()
	if own.Entries == 0 {
		return LastResort{serving: own.Only}
	}
	if !own.Only || f.mayBeCutOff() {
		return LastResort{}
	}

	grown := own.Entries > l.lacks
	if l.lacks == 0 {
		l.heldSince = now
	}
	l.lacks = own.Entries

	better, whole, confirmed := l.compare(own, gateways)
	restored := slices.ContainsFunc(f.Trees, func(t Tree) bool { return t.Restored })
	replaced := f.starts && slices.ContainsFunc(f.Trees, func(t Tree) bool { return t.LostEntries > 0 })

	// A node that returns with other files has not heard the others yet.
	mayHearOfBetter := (restored || replaced) && !l.serving && now.Sub(l.heldSince) < handoverDelay
	if !better && mayHearOfBetter {
		return l
	}
	if !better {
		l.serving = true
		l.needed = true
		l.betterSince = time.Time{}
		return l
	}

	if l.betterSince.IsZero() || grown && !whole { // the other node may have lost as much meanwhile
		l.betterSince = now
	}
	neverNeeded := confirmed && !l.needed
	handedOver := now.Sub(l.betterSince) >= handoverDelay
	// The gateway or the daemon of a restored tree was stopped, so the balancer needs no time.
	if neverNeeded || handedOver || restored && whole {
		l.serving = false
		l.needed = false
	}
	return l
}

// compare reports whether a gateway with the same trees lacks less than this node (better), lacks nothing (whole),
// and still lacked nothing when it would have noticed the same loss (confirmed).
func (l LastResort) compare(own Shortfall, gateways []Gateway) (better, whole, confirmed bool) {
	for _, g := range gateways {
		lacksTree := slices.ContainsFunc(own.Trees, func(t string) bool { return !slices.Contains(g.Trees, t) })
		if lacksTree || g.Lacks >= own.Entries {
			continue
		}

		better = true
		if g.Lacks == 0 {
			whole = true
			confirmed = confirmed || g.At.Sub(l.heldSince) > noticeDelay
		}
	}
	return better, whole, confirmed
}

// Keeps reports whether the node is ready although it has a hold.
func (l LastResort) Keeps() bool { return l.serving && l.lacks > 0 }
