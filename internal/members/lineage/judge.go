package lineage

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// ranking says what becomes of this node's log after a meeting.
type ranking int

const (
	agreed    ranking = iota // Raft brings the two together
	wins                     // the other node yields
	loses                    // this node yields
	undecided                // both keep their logs until a side has a majority, or a person decides
	foreign                  // the other node is not of this cluster any more
)

// rule reports whether a has a reason to win against b.
type rule func(a, b *side) bool

// firstOf applies the first rule that holds for only one side.
func firstOf(ours, theirs *side, otherwise ranking, rules ...rule) ranking {
	for _, holds := range rules {
		switch we, they := holds(ours, theirs), holds(theirs, ours); {
		case we && !they:
			return wins
		case they && !we:
			return loses
		}
	}
	return otherwise
}

// judge decides which of two logs continues.
func judge(ours, theirs *side) ranking {
	either := func(holds rule) bool { return holds(ours, theirs) || holds(theirs, ours) }
	_, recorded := ours.branch(&theirs.summary)
	switch {
	case either(disowns):
		return foreign
	case either(hidesFork):
		return firstOf(ours, theirs, agreed, hasMajority, hasAppliedMore, newer)
	case leftToRaft(&ours.summary, &theirs.summary), either(onlyObserves):
		return agreed
	case either(hasLeft):
		return firstOf(ours, theirs, undecided, func(a, b *side) bool { return hasLeft(a, b) && b.mayReturn() })
	case !recorded:
		return judgeUnrecorded(ours, theirs)
	case compare(ours, theirs) != fork:
		return firstOf(ours, theirs, agreed, supersedes)
	case either(recovered):
		return firstOf(ours, theirs, undecided, recovered, newer)
	case either(hasMajority):
		return firstOf(ours, theirs, undecided, hasMajority)
	}
	return firstOf(ours, theirs, undecided, hasMovedOn, intact, hasMoreFiles, outlives, breaksTie)
}

func began(a, b *side, cause pb.IncarnationStart_Cause) bool {
	own, _ := a.branch(&b.summary)
	return slices.ContainsFunc(own, func(st start) bool { return st.Cause == cause })
}

// disowns also holds for a cluster from a backup, because that may be a test.
func disowns(a, b *side) bool { return a.Disowns || began(a, b, pb.IncarnationStart_BACKUP) }

// hidesFork holds for two logs that Raft would join. Observers lead no log, and the digests decide between the followers of one leader.
func hidesFork(a, b *side) bool {
	haveSameLeader := a.Leader != "" && a.Leader == b.Leader
	return a.HidesFork && !a.Observer && !b.Observer && !haveSameLeader
}

func hasAppliedMore(a, b *side) bool { return a.Last.Index > b.Last.Index }

// onlyObserves holds for an observer that need not, or cannot, continue the cluster. It rebuilds its state if its parent differs.
func onlyObserves(a, b *side) bool {
	return a.Incarnation == b.Incarnation && a.Observer && (!a.Called || !b.LacksFiles || a.LacksFiles)
}

// hasLeft lets a node that has returned from a takeover tell the others, which the winning side may not know.
func hasLeft(a, b *side) bool { return a.Left == b.Incarnation }

// supersedes holds for an extension that Raft would not deliver. An only voter has every committed entry, unless it went back.
func supersedes(a, b *side) bool {
	if compare(a, b) != prefix {
		return false
	}
	leads := a.onlyVoter() == b.Node || b.onlyVoter() == b.Node && !b.Rebuilding
	return a.Incarnation != b.Incarnation || leads && !b.follows()
}

func (s *summary) follows() bool { return s.Leader != "" && s.Leader != s.Node }

// The reasons to win a fork follow, the strongest first.

// recovered holds for an operator's decision.
func recovered(a, b *side) bool { return began(a, b, pb.IncarnationStart_RECOVER) }

// hasMajority does not hold for an only voter, because a restored one has a quorum, too.
func hasMajority(a, _ *side) bool { return a.Leader != "" && len(a.Voters) > 1 }

// hasMovedOn holds for the only voter of b, if it has given that log up for another leader's.
func hasMovedOn(a, b *side) bool { return b.onlyVoter() == a.Node && a.follows() }

// intact holds against a log that went back, and against a deposed voter.
func intact(a, b *side) bool {
	return b.WentBack || orphans(a, b) && slices.Contains(departed(a, b), b.Node)
}

// hasMoreFiles holds if b loses no revision by yielding, and a would.
func hasMoreFiles(a, b *side) bool {
	return !a.LacksFiles && b.LacksFiles && (!a.Observer || a.Called) && !mayBeNeeded(a, b)
}

// outlives holds against a log without voters, unless a member of Raft would lose revisions.
func outlives(a, b *side) bool { return orphans(a, b) && (b.Observer || !a.LacksFiles) }

// breaksTie decides between equal files, and between two takeovers by nodes that know each other.
func breaksTie(a, b *side) bool {
	rivals := began(a, b, pb.IncarnationStart_TAKEOVER) && began(b, a, pb.IncarnationStart_TAKEOVER) && a.Lists && b.Lists
	return (rivals || !a.LacksFiles && !b.LacksFiles) && !mayBeNeeded(a, b) && newer(a, b)
}

func newer(a, b *side) bool {
	return cmp.Or(cmp.Compare(a.Incarnation, b.Incarnation), cmp.Compare(a.Last.Hash, b.Last.Hash)) > 0
}

// departed lists the nodes that no longer have b's log, by the evidence of a's takeovers.
func departed(a, b *side) (ids []cluster.NodeID) {
	own, _ := a.branch(&b.summary)
	for _, st := range own {
		ids = append(ids, st.Founder)
		for _, id := range st.Deposed {
			ids = append(ids, cluster.NodeID(id))
		}
	}
	return ids
}

// votersWithout returns the other voters, and reports whether they are a majority.
func (s *summary) votersWithout(gone []cluster.NodeID) ([]cluster.NodeID, bool) {
	left := slices.DeleteFunc(slices.Clone(s.Voters), func(id cluster.NodeID) bool { return slices.Contains(gone, id) })
	return left, len(left) >= machine.Majority(len(s.Voters))
}

// orphans reports whether a's takeovers prove that b's incarnation can get no leader.
func orphans(a, b *side) bool {
	_, majority := b.votersWithout(departed(a, b))
	later, _ := a.since(b.Incarnation)
	return len(later) > 0 && !majority
}

// mayBeNeeded reports whether b may belong to a majority that is offline.
func mayBeNeeded(a, b *side) bool { return len(b.Voters) > 1 && !orphans(a, b) }
