package report

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/rollout/ready"
)

// place is a node's part of the network, and whether its daemon runs. Part 0 means that it has no power.
type place struct {
	part int
	runs bool
}

// eachFailure visits all partitions, stops and power-offs of n nodes.
func eachFailure(n, parts int, places []place, visit func([]place)) {
	if len(places) == n {
		visit(places)
		return
	}
	eachFailure(n, parts, append(places, place{}), visit)
	for part := 1; part <= parts+1; part++ {
		for _, runs := range []bool{false, true} {
			eachFailure(n, max(parts, part), append(places, place{part, runs}), visit)
		}
	}
}

func votersOf(set int, index uint64) membership {
	m := membership{index: index}
	for i := range 5 {
		if set>>i&1 == 1 {
			m.voters = append(m.voters, strconv.Itoa(i))
		}
	}
	return m
}

// majorityAmong reports whether most voters are in places that match.
func majorityAmong(places []place, m membership, match func(place) bool) bool {
	count := 0
	for i, p := range places {
		if match(p) && slices.Contains(m.voters, strconv.Itoa(i)) {
			count++
		}
	}
	return count > len(m.voters)/2
}

// verdictAt lets the nodes of a part without a leader exchange hellos, and returns the verdict of one of them.
// All begin with the claim that no majority is left, as they do in the first seconds of a cut.
func verdictAt(self int, places []place, known membership, stopped contact) ready.Others {
	view := func(of int, claims func(int) bool) evidence {
		e := evidence{self: strconv.Itoa(of), membership: known, others: map[string]sighting{}}
		for i, p := range places {
			s := sighting{membership: known, noMajority: true}
			switch {
			case i == of:
				continue
			case p == places[of]:
				s.contact, s.noMajority = contactLeaderless, claims(i)
			case p.part == places[of].part:
				s.contact = stopped
			}
			e.others[strconv.Itoa(i)] = s
		}
		return e
	}
	others, _ := view(self, func(i int) bool {
		_, firstHand := view(i, func(int) bool { return true }).judge()
		return firstHand
	}).judge()
	return others
}

func servesWithoutLeader(others ready.Others) bool {
	f := ready.Facts{Policy: config.WithoutQuorumServe, Told: true, Silence: time.Hour, Others: others}
	return len(f.Reasons()) == 0
}

func TestMajorityInAllFailures(t *testing.T) {
	for n := 1; n <= 5; n++ {
		for voters := 1; voters <= n; voters++ { // which nodes vote does not matter, because each gets every place
			known := votersOf(1<<voters-1, 1)
			eachFailure(n, 0, nil, func(places []place) {
				for self, here := range places {
					if here.runs && !majorityAmong(places, known, func(p place) bool { return p == here }) {
						checkLeaderless(t, self, places, known)
					}
				}
			})
		}
	}
}

func checkLeaderless(t *testing.T, self int, places []place, known membership) {
	here := places[self]
	// Nodes out of sight may all be running together.
	mayCommit := majorityAmong(places, known, func(p place) bool { return p.part != here.part })
	if serves := servesWithoutLeader(verdictAt(self, places, known, contactStopped)); serves == mayCommit {
		t.Fatalf("node %d of %v, voters %v: ready is %v", self, places, known.voters, serves)
	}
	// A majority may have moved the votes to any node, before some of its daemons stopped unobserved.
	moved := majorityAmong(places, known, func(p place) bool { return p != here }) &&
		slices.ContainsFunc(places, func(p place) bool { return p.part != here.part })
	if serves := servesWithoutLeader(verdictAt(self, places, known, contactRefuses)); serves == moved {
		t.Fatalf("node %d of %v, earlier voters %v: ready is %v", self, places, known.voters, serves)
	}
}

func TestMajorityFromReports(t *testing.T) {
	known := votersOf(0b111, 5)
	for name, c := range map[string]struct {
		from sighting
		want ready.Others
	}{
		"fresh":          {sighting{contactLeaderless, known, true, time.Second, false}, ready.NoMajority},
		"expired":        {sighting{contactLeaderless, known, true, claimTTL + 1, false}, ready.MajorityPossible},
		"earlier voters": {sighting{contactLeaderless, votersOf(0b11, 4), true, 0, false}, ready.MajorityPossible},
		"later voters":   {sighting{contactLeaderless, votersOf(0b1110, 6), true, 0, false}, ready.NoMajority},
		"older version":  {sighting{contactLeaderless, membership{}, true, 0, false}, ready.MajorityPossible},
		"a leader":       {sighting{contactLed, known, false, 0, false}, ready.LeaderElsewhere},
	} {
		e := evidence{self: "observer", membership: known, others: map[string]sighting{"0": c.from}}
		if got, firstHand := e.judge(); got != c.want || firstHand {
			t.Errorf("%s: %v, passed on: %v", name, got, firstHand)
		}
	}
	moved := map[string]sighting{"1": {contact: contactStopped, membership: votersOf(0b11100, 6)}}
	for _, e := range []evidence{{self: "0"}, {self: "0", membership: known, others: moved}} {
		if got, _ := e.judge(); got != ready.MajorityPossible {
			t.Errorf("%+v concludes that unknown voters are gone", e)
		}
	}
}

func TestFullDisksLeaveNoMajorityWhateverLeaderIsClaimed(t *testing.T) {
	known := votersOf(0b111, 5)
	full := sighting{contact: contactLed, membership: known, unwritable: true}
	well := sighting{contact: contactLed, membership: known}

	for name, c := range map[string]struct {
		others map[string]sighting
		want   ready.Others
	}{
		"all are full":            {map[string]sighting{"1": full, "2": full}, ready.NoMajority},
		"one other is full":       {map[string]sighting{"1": full, "2": well}, ready.NoMajority},
		"the other two can write": {map[string]sighting{"1": well, "2": well}, ready.LeaderElsewhere},
		"the others are silent":   {map[string]sighting{"1": {}, "2": {}}, ready.MajorityPossible},
	} {
		e := evidence{self: "0", membership: known, others: c.others, unwritable: true}
		if got, _ := e.judge(); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
