package turn

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// This file keeps the balancers about which nothing needs to be estimated: HAProxy tells its state, and others are declared.

const (
	// recentChecks is how many checks of such a balancer are kept.
	recentChecks = 8
	// maxFaults bounds the malformed checks that are remembered.
	maxFaults = 4
)

// Basis says how a node knows that a balancer has followed its answers. Members send these words to each other.
type Basis string

// The bases, the least certain first.
const (
	Estimated Basis = "estimated" // from the number of its checks
	Declared  Basis = "declared"  // in the URL of its check
	Told      Basis = "told"      // by HAProxy, in each check
)

// Check is one request of /serving or /readyz. All of its texts are a stranger's.
type Check struct {
	From  Source
	Query string
	State string // the value of StateHeader, or ""
}

// Checker describes a series of checks that counts as a balancer.
type Checker struct {
	Source
	Name     string // the back end, or else the User-Agent
	Basis    Basis
	Interval time.Duration // 0 if it is not known yet
	Needs    time.Duration // the longest wait that is declared for it

	// HAProxy tells these.
	IsAlone     bool // the back end has no other usable server
	IsDeaf      bool // it does not follow the answers
	Connections int
}

// Fault is a check whose header or URL cannot be used.
type Fault struct {
	Source
	Why string
}

// answers has the last times at which the node was known to take traffic, and to take none.
type answers struct{ readyAt, unreadyAt time.Time }

// known checker is a balancer that tells, or that is declared.
type knownChecker interface {
	hasDropped(answers, time.Time) bool
	mayNotUse(answers, time.Time) bool
	goesOn(time.Time) bool
	wasToldReady() bool
	describe(Source, time.Time) Checker
}

// knownCheckerKey tells known checkers apart.
type knownCheckerKey struct {
	from    Source
	backEnd string
	times   declaration
}

// series has the recent checks of a known checker. It is not empty after the first one.
type series struct{ checks []check }

func (s *series) add(now time.Time, ready bool) {
	older := s.checks[max(0, len(s.checks)-recentChecks+1):]
	s.checks = append(slices.Clone(older), check{now, ready})
}

func (s *series) wasToldReady() bool { return s.checks[len(s.checks)-1].ready }

func (s *series) lastAnswer(ready bool) time.Time { return checker{checks: s.checks}.lastTold(ready) }

// NoteCheck records a check with its answer. One that tells nothing, or that cannot be read, is left to the estimate.
func (b *Balancers) NoteCheck(c Check, now time.Time, ready bool) {
	isTold := b.noteState(c, now, ready)
	isDeclared := b.noteDeclaration(c, now, ready)
	if !isTold && !isDeclared {
		b.Note(c.From, now, ready)
	}
}

func (b *Balancers) noteState(c Check, now time.Time, ready bool) (isKnown bool) {
	if c.State == "" {
		return false
	}
	state, err := parseServerState(c.State)
	if err != nil {
		b.noteFault(Fault{c.From, "its header " + StateHeader + " cannot be used, because " + err.Error()}, now)
		return false
	}

	end, isKept := keep(b.backEnds, knownCheckerKey{from: c.From, backEnd: state.backEnd}, now)
	if isKept {
		end.note(state, now, ready)
	}
	return isKept
}

// noteDeclaration reports whether the check has both times. A single time that is right still lengthens the estimate.
func (b *Balancers) noteDeclaration(c Check, now time.Time, ready bool) (isKnown bool) {
	times, isMeant, err := parseDeclaration(c.Query)
	if err != nil {
		b.noteFault(Fault{c.From, err.Error()}, now)
	}
	if !isMeant || err != nil && times == (declaration{}) {
		return false
	}

	balancer, isKept := keep(b.declared, knownCheckerKey{from: c.From, times: times}, now)
	if isKept {
		balancer.declaration = times
		balancer.add(now, ready)
	}
	return isKept && err == nil
}

// keep returns the known checker with a key, which may be new. It reports false if there are too many.
func keep[T any, P interface {
	*T
	knownChecker
}](known map[knownCheckerKey]P, key knownCheckerKey, now time.Time) (P, bool) {
	if found, ok := known[key]; ok {
		return found, true
	}

	maps.DeleteFunc(known, func(_ knownCheckerKey, old P) bool { return !old.goesOn(now) })
	if len(known) >= maxSources {
		return nil, false
	}
	known[key] = new(T)
	return known[key], true
}

func (b *Balancers) noteFault(f Fault, now time.Time) {
	maps.DeleteFunc(b.faults, func(_ Fault, at time.Time) bool { return now.Sub(at) > slowestSchedule })
	if _, isKnown := b.faults[f]; isKnown || len(b.faults) < maxFaults {
		b.faults[f] = now
	}
}

// Faults returns the malformed checks of the last minute.
func (b *Balancers) Faults(now time.Time) (recent []Fault) {
	for f, at := range b.faults {
		if now.Sub(at) <= slowestSchedule {
			recent = append(recent, f)
		}
	}
	slices.SortFunc(recent, func(x, y Fault) int { return cmp.Or(cmp.Compare(x.Address, y.Address), cmp.Compare(x.Why, y.Why)) })
	return recent
}

// known checkers returns those that can be expected to go on.
func (b *Balancers) knownCheckers(now time.Time) map[knownCheckerKey]knownChecker {
	present := map[knownCheckerKey]knownChecker{}
	for key, end := range b.backEnds {
		present[key] = end
	}
	for key, balancer := range b.declared {
		present[key] = balancer
	}
	maps.DeleteFunc(present, func(_ knownCheckerKey, i knownChecker) bool { return !i.goesOn(now) })
	return present
}

func (b *Balancers) haveKnownCheckersDropped(now time.Time) bool {
	return !b.anyKnownChecker(now, func(i knownChecker) bool { return !i.hasDropped(b.answers, now) })
}

func (b *Balancers) mayKnownCheckerNotUse(now time.Time) bool {
	return b.anyKnownChecker(now, func(i knownChecker) bool { return i.mayNotUse(b.answers, now) })
}

func (b *Balancers) anyKnownChecker(now time.Time, matches func(knownChecker) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(b.knownCheckers(now))), matches)
}

// Checkers returns all that count as balancers, the least certain first.
func (b *Balancers) Checkers(now time.Time) []Checker {
	all := lists.Map(b.regularCheckers(now), func(a checker) Checker {
		return Checker{Source: a.from, Name: a.from.Agent, Basis: Estimated, Interval: a.usual}
	})
	for key, i := range b.knownCheckers(now) {
		all = append(all, i.describe(key.from, now))
	}

	certainty := func(a Checker) int {
		return slices.Index([]bool{a.IsDeaf, a.Basis == Estimated, a.IsAlone, a.Basis == Declared, true}, true)
	}
	slices.SortFunc(all, func(x, y Checker) int {
		byName := cmp.Or(cmp.Compare(x.Address, y.Address), cmp.Compare(x.Name, y.Name), cmp.Compare(x.Interval, y.Interval))
		return cmp.Or(cmp.Compare(certainty(x), certainty(y)), byName)
	})
	return all
}
