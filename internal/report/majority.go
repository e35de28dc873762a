package report

import (
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/ready"
)

// claimTTL is how long another node's conclusion that no majority is left stays valid. It covers the way to an observer.
const claimTTL = 8 * time.Second

// contact is what this node has seen of another member.
type contact int

const (
	contactSilent     contact = iota // it may be running, and may have a leader
	contactRefuses                   // no daemon listens, but it may have passed its vote on before it stopped
	contactStopped                   // no daemon listens, and this node heard it until it stopped
	contactLeaderless                // it answers, and has no leader
	contactLed                       // it answers, and has a leader
)

// membership is the voters as one node knew them at an index of the log.
type membership struct {
	index  uint64
	voters []string // sorted; empty if they are not known
}

// sighting is the evidence about one other member.
type sighting struct {
	contact    contact
	membership membership    // from its last hello
	noMajority bool          // it has seen for itself that no majority of that membership is left
	age        time.Duration // of its last hello
	unwritable bool          // it answers, and its data disk is full or failing
}

// evidence is all that a node knows about the majority of its cluster.
type evidence struct {
	self       string
	membership membership
	others     map[string]sighting
	unwritable bool // this node's data disk is full or failing
}

// cannotCommit reports whether so many voters have said that they cannot write that no majority is left.
// They may still elect one leader after the other.
func (e evidence) cannotCommit() bool {
	voters := e.membership.voters
	unwritable := lists.Count(voters, func(id string) bool { return e.others[id].unwritable || id == e.self && e.unwritable })
	stopped := lists.Count(voters, func(id string) bool { return e.others[id].contact == contactStopped })

	knowsOtherVoters := slices.ContainsFunc(slices.Collect(maps.Values(e.others)), func(s sighting) bool {
		return s.membership.index > e.membership.index && !slices.Equal(s.membership.voters, voters)
	})
	return unwritable > 0 && !knowsOtherVoters && len(voters)-unwritable-stopped <= len(voters)/2
}

// judge says whether a majority may be committing without this node. firstHand reports whether this
// node has seen for itself that none is left. Only that may be passed on, because nodes would otherwise
// confirm each other for ever.
func (e evidence) judge() (others ready.Others, firstHand bool) {
	return e.judgeGiven(e.cannotCommit())
}

// judgeGiven is judge for a caller that has the result of cannotCommit.
func (e evidence) judgeGiven(cannotCommit bool) (others ready.Others, firstHand bool) {
	if cannotCommit {
		return ready.NoMajority, false // each node hears that from the voters themselves
	}

	newest := []membership{e.membership}
	for _, s := range e.others {
		switch {
		case s.contact == contactLed:
			return ready.LeaderElsewhere, false
		case len(s.membership.voters) == 0:
		case s.membership.index > newest[0].index:
			newest = []membership{s.membership}
		case s.membership.index == newest[0].index: // a change may be uncommitted, so both count
			newest = append(newest, s.membership)
		}
	}
	firstHand = true
	for _, m := range newest {
		seen := e.excludesMajority(m)
		if !seen && !e.claimed(m) {
			return ready.MajorityPossible, false
		}
		firstHand = firstHand && seen
	}
	return ready.NoMajority, firstHand
}

// excludesMajority reports whether too few of the voters can be running with a leader.
func (e evidence) excludesMajority(m membership) bool {
	anySilent := slices.ContainsFunc(m.voters, func(id string) bool { return id != e.self && e.others[id].contact == contactSilent })
	for _, s := range e.others {
		anySilent = anySilent || s.contact == contactSilent
	}
	possible := 0
	for _, id := range m.voters {
		// A silent member may have got the vote of one that stopped unobserved.
		if c := e.others[id].contact; id != e.self && (c == contactSilent || c == contactRefuses && anySilent) {
			possible++
		}
	}
	return len(m.voters) > 0 && possible <= len(m.voters)/2
}

// claimed reports whether another node has just seen that no majority of these voters is left.
func (e evidence) claimed(m membership) bool {
	for _, s := range e.others {
		if s.contact == contactLeaderless && s.noMajority && s.age <= claimTTL &&
			len(m.voters) > 0 && slices.Equal(s.membership.voters, m.voters) {
			return true
		}
	}
	return false
}
