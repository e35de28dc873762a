package leader

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
)

// Reseating moves members between Raft and the observers. One of the two ids may be empty.
type Reseating struct {
	In  cluster.NodeID // an observer that becomes a non-voter, if the leader can reach it
	Out cluster.NodeID // a non-voter that becomes an observer
	Why string
}

// NextReseating returns the next change of who takes part in Raft, and false if none is due. It
// moves only members whose role no operator chose, and never a voter:
//
//   - An observer takes a free seat. Dead members hold none. Members that stop or have just
//     fallen silent keep theirs, unless a voter needs a replacement and no non-voter is left.
//   - If Raft has too many members, a dead non-voter becomes an observer.
//   - A non-voter and an observer change places if the observer's zone has at least two seats fewer.
func NextReseating(members []Standing, p Policy) (Reseating, bool) {
	full := p.Seats > 0 && len(members) > p.Seats
	hasStandby := slices.ContainsFunc(members, func(m Standing) bool { return m.Standby })
	nothingToMove := !full && !hasStandby
	if !count(members).safe() || nothingToMove {
		return Reseating{}, false
	}

	raft := pick(members, func(m Standing) bool { return m.Role != cluster.Follower })
	waiting := pick(members, func(m Standing) bool { return m.Role == cluster.Follower && m.Standby && m.stays() && !m.Unreachable })
	movable := pick(raft, func(m Standing) bool { return m.Role != cluster.Voter && m.Wish == "" })
	spare := pick(movable, func(m Standing) bool { return m.stays() })
	voterLacksReplacement := len(spare) == 0 && len(newElectorate(members, p).gone) > 0
	keepsSeat := func(m Standing) bool { return !p.dead(m) && (m.stays() || !voterLacksReplacement) }
	seated := pick(raft, keepsSeat)

	seatIsFree := p.Seats == 0 || len(seated) < p.Seats
	if seatIsFree && len(waiting) > 0 {
		return Reseating{In: leastCrowded(waiting, seated).ID, Why: "a seat in Raft is free"}, true
	}

	overfull := full && len(raft) > p.Seats
	if dead := pick(movable, p.dead); overfull && len(dead) > 0 {
		return Reseating{Out: dead[0].ID, Why: "it does not answer, and another member has its seat"}, true
	}
	return spreadSeats(waiting, seated, spare)
}

// spreadSeats exchanges a spare non-voter for a waiting observer whose zone has at least two seats fewer.
// It waits while a seated member is leaving, because that changes the counts.
func spreadSeats(waiting, seated, spare []Standing) (Reseating, bool) {
	waiting = slices.DeleteFunc(waiting, func(m Standing) bool { return m.Zone == "" })
	leaving := slices.ContainsFunc(seated, func(m Standing) bool { return !m.stays() })
	if len(waiting) == 0 || leaving {
		return Reseating{}, false
	}

	in := leastCrowded(waiting, seated)
	for _, out := range slices.Backward(spare) {
		if inZone(seated, in)+1 < inZone(seated, out) {
			return Reseating{In: in.ID, Out: out.ID, Why: "the seats in Raft are spread over the zones"}, true
		}
	}
	return Reseating{}, false
}
