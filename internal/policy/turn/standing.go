package turn

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// Standing is the place of a gateway in the balancers, as a release needs to know it. Members send these words to each other.
type Standing string

// The standings.
const (
	NotAsked  Standing = ""          // nobody asks its /readyz, or its version does not tell
	Serving   Standing = "serving"   // all balancers use it
	Leaving   Standing = "leaving"   // its /readyz answers 503 for a release, and a balancer may still use it
	Left      Standing = "left"      // all balancers have dropped it for a release
	Returning Standing = "returning" // its /readyz answers 200, and a balancer may not use it yet
	Arriving  Standing = "arriving"  // its /readyz answers 503, and its daemon has just started
	Absent    Standing = "absent"    // its /readyz answers 503 for another reason
)

// IsOut reports whether a release keeps the gateway out of the balancers.
func (s Standing) IsOut() bool { return s == Leaving || s == Left }

// IsReady reports whether somebody asks the gateway's /readyz, and gets 200.
func (s Standing) IsReady() bool { return s == Serving || s == Returning }

// leastLeaveTime is what HAProxy needs by default. It covers many back ends, whose checks together look like a faster balancer.
const leastLeaveTime = checksToLeave*stockRhythm + flightTime

// arrivalTime is how long a daemon may need from its start until it is ready, if nothing is wrong.
const arrivalTime = 10 * time.Second

// Position is what a node knows about its own /readyz.
type Position struct {
	Ready bool // it would answer 200 without a release
	Out   bool // a release makes it answer 503
	// Slowest is the longest interval at which the other members are asked. The same balancers will ask a daemon that has just started.
	Slowest time.Duration
}

// Standing returns the place of the gateway.
func (b *Balancers) Standing(p Position, now time.Time) Standing {
	askers, age := b.regularAskers(now), now.Sub(b.since)
	awaitsSlowest := age < 2*min(p.Slowest, slowestRhythm) // a balancer counts from its second check on
	if len(askers) == 0 && age >= noticeTime && !awaitsSlowest {
		return NotAsked
	}

	mayMissOne := len(askers) == 0 || awaitsSlowest

	switch {
	case p.Out && (mayMissOne || !b.haveDropped(askers, now)):
		return Leaving
	case p.Out:
		return Left
	case !p.Ready && age < arrivalTime:
		return Arriving
	case !p.Ready:
		return Absent
	case mayMissOne || slices.ContainsFunc(askers, func(a asker) bool { return b.mayNotUse(a, now) }):
		return Returning
	}
	return Serving
}

// IsNew reports whether Position.Slowest may still matter.
func (b *Balancers) IsNew(now time.Time) bool { return now.Sub(b.since) < 2*slowestRhythm }

// Slowest returns the longest interval of a regular asker, or 0 if there is none.
func (b *Balancers) Slowest(now time.Time) (slowest time.Duration) {
	for _, a := range b.regularAskers(now) {
		slowest = max(slowest, a.usual, time.Millisecond)
	}
	return slowest
}

// haveDropped reports whether no asker sends requests to the gateway any more.
func (b *Balancers) haveDropped(askers []asker, now time.Time) bool {
	return !slices.ContainsFunc(askers, func(a asker) bool {
		passed := lists.Latest(b.since, a.lastTold(true))
		return now.Sub(passed) < leastLeaveTime || !a.hasDropped(passed, now)
	})
}

// mayNotUse reports whether an asker may still lack the gateway when it drops the next one. That takes it two checks at least,
// so the last good check here may follow the first failed one there.
func (b *Balancers) mayNotUse(a asker, now time.Time) bool {
	failed := a.lastTold(false)
	if failed.IsZero() && !b.predatesDaemon(a.checks) { // no check of this asker has failed
		return false
	}

	failed = lists.Latest(b.since, failed)
	hasHeardEnough := a.told(true, failed, now) >= checksToReturn-1 && now.Sub(failed) >= BalancerTime
	return !hasHeardEnough && now.Sub(failed) < MaxReturnTime
}
