package ready

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// maxVoteWait bounds how long a node that has all files stays unready because votes are about to move.
const maxVoteWait = time.Minute

// State is what Decide remembers. The zero value is the state of a daemon that has just started.
type State struct {
	// Served is set once the node was ready. Until then it waits for votes that are due, because an
	// orchestrator stops the next machine as soon as this one is ready.
	Served bool

	serves     bool      // the last verdict
	waitsSince time.Time // when votes first were the only reason to be unready
	closedAt   time.Time // when a tree was last found not open
	lastResort LastResort
	arrival    arrival
}

// Verdict is the answer of /readyz.
type Verdict struct {
	Unready []string // why the gateway should get no traffic
	Despite []string // the holds despite which it should, because no better gateway is ready
	Lacks   int      // entries that it lacks because of holds
	At      time.Time
	// LacksArtifacts is set if the gateway serves no version of some file.
	LacksArtifacts bool
}

// Decide returns the next state, and whether the gateway should get traffic.
func Decide(now time.Time, s State, f Facts) (State, Verdict) {
	if len(f.Closed) > 0 {
		s.closedAt = now
	}
	if s.mayBeOverlooked(now, f) {
		f.Trees = lists.Map(f.Trees, Tree.withoutExcuseOfTurn)
	}

	s.arrival = s.arrival.next(now, f)
	f.arrival = s.arrival
	f.starts = !s.Served
	f.listens = !s.serves && f.Others != NoMajority && now.Sub(s.arrival.since) < handoverDelay

	v := Verdict{Unready: f.Reasons(), Lacks: f.Shortfall().Entries, At: now}
	v.LacksArtifacts = slices.ContainsFunc(f.Trees, func(t Tree) bool { return t.LacksArtifacts })
	s.lastResort = s.lastResort.Next(now, f, f.Gateways)
	switch {
	case s.lastResort.Keeps():
		v.Unready, v.Despite = nil, v.Unready
	case len(v.Unready) == 0 && f.VotesDue && !s.Served && !f.AloneInPair:
		if s.waitsSince = cmp.Or(s.waitsSince, now); now.Sub(s.waitsSince) < maxVoteWait {
			v.Unready = []string{"this node has the files, and waits up to a minute for the leader to move votes"}
		}
	}

	s.serves = len(v.Unready) == 0
	s.Served = s.Served || s.serves
	return s, v
}

// ComparesGateways reports whether the node has a fault that counts only if a better gateway is ready.
func (f Facts) ComparesGateways() bool {
	return f.CannotCommit || slices.ContainsFunc(f.Trees, func(t Tree) bool {
		lacks := t.Missing > 0 || t.LostEntries > 0 || t.LacksArtifacts
		return lacks || t.OwnFault || !t.BrokenSince.IsZero()
	})
}

func (t Tree) olderThan(g Gateway) bool { return t.Applied < g.Applied[t.Name] }

// servedBetterBy leaves out a gateway that is ready only as the last resort.
func (t Tree) servedBetterBy(g Gateway) bool {
	return g.Lacks == 0 && slices.Contains(g.ServesMore, t.Name)
}

// healthyOn reports whether a gateway was still healthy after the tree had broken this one.
func (t Tree) healthyOn(g Gateway) bool {
	return slices.Contains(g.Trees, t.Name) && g.At.Sub(t.BrokenSince) > noticeDelay
}
