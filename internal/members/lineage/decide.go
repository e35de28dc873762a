package lineage

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// meeting is the latest comparison with one node.
type meeting struct {
	ours, theirs side
	ranking      ranking
	place        cluster.NodeID // the voter at whose address this node has reached the other one, or ""
	silent       bool           // the other node has not been met for a while
}

// facts are all that decides a node's next step.
type facts struct {
	self     *summary
	meetings []*meeting // the newest incarnation first
	surveyed bool       // the other nodes have had time to answer since the start
}

// action is the kind of a step.
type action int

const (
	goOn     action = iota
	dispute         // go on, and ask for a person
	standBy         // neither lead nor be ready, until the better log can be followed
	follow          // give the log up for another incarnation
	rebuild         // give the log up for another one of this incarnation
	takeOver        // begin the next incarnation from this log
)

// step is what a node does next.
type step struct {
	action  action
	because *meeting         // nil for goOn and takeOver
	gone    []cluster.NodeID // the voters that a takeover deposes
}

// decide returns the next step.
func decide(f facts) step {
	if m := f.find(f.yieldsTo); m != nil && m.sameIncarnation() {
		return step{action: rebuild, because: m}
	} else if m != nil {
		return step{action: follow, because: m}
	}
	if m := f.find(func(m *meeting) bool { return m.ranking == loses || f.missedGrowth(m) }); m != nil {
		return step{action: standBy, because: m}
	}
	if gone := f.goneVoters(); f.takesOver(gone) {
		return step{action: takeOver, gone: gone}
	}
	if m := f.find(func(m *meeting) bool { return m.ranking == undecided }); m != nil {
		return step{action: dispute, because: m}
	}
	return step{}
}

func (f facts) find(is func(*meeting) bool) *meeting {
	m, _ := lists.Find(f.meetings, is)
	return m
}

func (m *meeting) sameIncarnation() bool { return m.ours.Incarnation == m.theirs.Incarnation }

// longer reports whether the other node has more of this node's log, and could continue it.
func (m *meeting) longer() bool {
	return m.ranking == agreed && compare(&m.ours, &m.theirs) == extension && !onlyObserves(&m.theirs, &m.ours)
}

// binding reports whether the meeting still counts when the other node has become silent.
func (m *meeting) binding() bool { return m.ranking == loses || m.longer() && m.ours.LacksFiles }

// yieldsTo reports whether this node gives its log up now. It keeps it while the winner has yet to take over.
func (f facts) yieldsTo(m *meeting) bool {
	switch {
	case m.ranking != loses || m.silent || m.theirs.onlyVoter() == f.self.Node:
		return false
	case m.sameIncarnation():
		return true
	}
	// The rest of this node's own log may say that the winner was removed, or has missed a change of the voters.
	mayLearnMore := !f.surveyed || f.self.follows() || f.find(func(o *meeting) bool { return !o.silent && o.longer() }) != nil
	goesOn := m.theirs.Incarnation > f.self.Incarnation || m.theirs.Leader != "" || hasLeft(&m.theirs, &m.ours)
	return goesOn && (m.ours.Confirmed || !mayLearnMore)
}

// isOperatorsChoice reports whether an operator has chosen the winner's files. A log of an earlier release does not record that,
// so it counts as chosen.
func (m *meeting) isOperatorsChoice() bool {
	ours, theirs := &m.ours, &m.theirs
	_, isRecorded := ours.branch(&theirs.summary)
	return !isRecorded || recovered(theirs, ours)
}

// missedGrowth reports whether a gateway that this node does not know serves newer files. A member's heartbeats would say so.
func (f facts) missedGrowth(m *meeting) bool {
	return f.self.Leader == "" && !m.silent && m.binding() && !m.ours.Lists && !m.theirs.Witness
}

// goneVoters lists the voters for which there is evidence that they have lost this log.
func (f facts) goneVoters() []cluster.NodeID {
	gone := []cluster.NodeID{f.self.Replaced.Voter}
	for _, m := range f.meetings {
		switch {
		case m.silent:
			continue
		case m.ranking == wins:
			gone = append(gone, departed(&m.theirs, &m.ours)...)
		case m.ranking == agreed:
			gone = append(gone, m.theirs.Replaced.Voter)
		}
		// Only this node's own call counts, because a copy can call while the link to its original is cut.
		restored := m.ranking == wins && m.theirs.Node == f.self.onlyVoter()
		predecessor := (m.ranking == wins || m.ranking == agreed && m.theirs.LacksLast) && m.place != m.theirs.Node &&
			(!m.ours.Lists || m.ours.Run.Address == checksum(m.theirs.Address) && !slices.Contains(m.theirs.Servers, m.place))
		if restored || predecessor {
			gone = append(gone, m.place)
		}
	}
	return slices.DeleteFunc(slices.Clone(f.self.Voters), func(id cluster.NodeID) bool {
		return id == f.self.Node || !slices.Contains(gone, id)
	})
}

// takesOver reports whether the log can get no leader without some voters, and no other node should continue it.
func (f facts) takesOver(gone []cluster.NodeID) bool {
	left, majority := f.self.votersWithout(gone)
	others := slices.ContainsFunc(left, func(id cluster.NodeID) bool { return id != f.self.Node })
	if len(gone) == 0 || majority || others || f.self.Leader != "" {
		return false
	}
	if f.self.Observer && f.find(func(m *meeting) bool { return !m.theirs.Observer && m.ranking <= wins }) == nil {
		return false // a member of Raft may have the same files
	}
	return f.find(func(m *meeting) bool { return f.defersTo(m, gone) }) == nil
}

// defersTo reports whether a meeting speaks against a takeover by this node.
func (f facts) defersTo(m *meeting, gone []cluster.NodeID) bool {
	ours, theirs := &m.ours, &m.theirs
	switch {
	case !m.sameIncarnation() || m.ranking == foreign:
		return false
	case theirs.Leader != "" && !slices.Contains(gone, theirs.Leader):
		return true
	case m.ranking != agreed:
		return false
	case ours.Observer && !theirs.Observer:
		return onlyObserves(ours, theirs)
	case compare(ours, theirs) == fork:
		return false
	case theirs.Leader != "" || slices.Contains(gone, theirs.Node) || m.longer():
		return true
	case slices.Contains(ours.Voters, ours.Node), theirs.Observer && (!ours.Observer || !theirs.Called):
		return false
	}
	return cmp.Or(cmp.Compare(theirs.End, ours.End), cmp.Compare(ours.Node, theirs.Node)) > 0
}
