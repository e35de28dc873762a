package lineage

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// start says where an incarnation has branched off.
type start struct {
	Parent  cluster.Incarnation       `json:"parent"`
	Base    raftstore.Mark            `json:"base"` // the last entry of the parent
	Cause   pb.IncarnationStart_Cause `json:"cause,omitempty"`
	Founder cluster.NodeID            `json:"founder"`
	Deposed []string                  `json:"deposed,omitempty"`
}

// summary is what a node says about its log.
type summary struct {
	Cluster string         `json:"cluster"`
	Node    cluster.NodeID `json:"node"`
	Address string         `json:"address"`

	Incarnation cluster.Incarnation `json:"-"`                // the handshake has it
	Starts      []start             `json:"starts,omitempty"` // the last one is that of Incarnation
	Left        cluster.Incarnation `json:"left,omitempty"`   // a takeover that it has given up
	Last        raftstore.Mark      `json:"last"`             // the last entry that it knows to be committed
	End         uint64              `json:"end"`              // the index of its last entry
	Complete    manifest.Revision   `json:"complete"`         // it has all content up to here
	Format      uint32              `json:"format"`
	Servers     []cluster.NodeID    `json:"servers"` // of Raft
	Voters      []cluster.NodeID    `json:"voters"`

	Leader     cluster.NodeID `json:"leader,omitempty"`     // which it hears now
	Confirmed  bool           `json:"confirmed,omitempty"`  // it has caught up with a leader in this run
	Rebuilding bool           `json:"rebuilding,omitempty"` // it knows that its log went back
	Witness    bool           `json:"witness,omitempty"`
	Observer   bool           `json:"observer,omitempty"`
	Called     bool           `json:"called,omitempty"` // a member of Raft has reached its daemon
	Replaced   replacement    `json:"replaced,omitzero"`

	// What it remembers of the other node.
	Shared raftstore.Mark `json:"shared"` // an entry that the other node has had
	Run    lastRun        `json:"run"`
}

// replacement is the evidence that an empty machine has a voter's address.
type replacement struct {
	Voter cluster.NodeID `json:"voter"`
	Token *pb.PutToken   `json:"token,omitempty"` // with which that machine joins; it has only the digest of the secret
}

// lastRun is a member's memory of another node.
type lastRun struct {
	Start   uint64 `json:"s,omitempty"`
	Term    uint64 `json:"rt,omitempty"`
	Index   uint64 `json:"ri,omitempty"`
	Address uint32 `json:"a,omitempty"` // a checksum
}

// answer is what a node finds when it looks another's summary up in its own log.
type answer struct {
	LacksLast  bool `json:"lacks_last,omitempty"`  // the other's last entry in this node's incarnation
	LacksFiles bool `json:"lacks_files,omitempty"` // the other's last revision
	WentBack   bool `json:"went_back,omitempty"`   // it lacks an entry that it, or its only voter, has had
	Lists      bool `json:"lists,omitempty"`       // the other node is its member
	Disowns    bool `json:"disowns,omitempty"`     // it has removed the other node, or the founder of its incarnation
	HidesFork  bool `json:"hides_fork,omitempty"`  // it has applied another history with the same terms
	Outdated   bool `json:"outdated,omitempty"`    // its voters have changed since its summary
}

// side is one end of a meeting.
type side struct {
	summary
	answer
}

// searchable is a log in which a node looks a summary up.
type searchable interface {
	Lacks(raftstore.Mark) bool
	LacksFiles(raftstore.Mark) bool
	HidesFork(raftstore.Mark) bool
	Removed(cluster.NodeID) bool
	Lists(cluster.NodeID) bool
}

func (s *summary) onlyVoter() cluster.NodeID {
	if len(s.Voters) != 1 {
		return ""
	}
	return s.Voters[0]
}

// since returns the starts after an incarnation, and reports whether the log has passed through that one.
func (s *summary) since(in cluster.Incarnation) ([]start, bool) {
	if i := slices.IndexFunc(s.Starts, func(st start) bool { return st.Parent == in }); i >= 0 {
		return s.Starts[i:], true
	}
	return nil, in == s.Incarnation
}

// branch returns the starts after the last incarnation that both logs share, and reports whether one is recorded.
func (s *summary) branch(other *summary) ([]start, bool) {
	if _, shared := other.since(s.Incarnation); shared {
		return nil, true
	}
	for i, st := range slices.Backward(s.Starts) {
		if _, shared := other.since(st.Parent); shared {
			return s.Starts[i:], true
		}
	}
	return nil, false
}

// leftToRaft reports whether elections decide between two logs, because neither was committed on one disk alone.
func leftToRaft(a, b *summary) bool {
	return a.Incarnation == b.Incarnation && len(a.Voters) != 1 && len(b.Voters) != 1
}

// lookUp answers another node's summary.
func lookUp(log searchable, ours, theirs *summary) answer {
	a := answer{Lists: log.Lists(theirs.Node), Disowns: log.Removed(theirs.Node)}
	later, _ := theirs.branch(ours)
	passed := false // this log has the entry at which the other one has branched off
	switch {
	case leftToRaft(ours, theirs):
		a.LacksLast, a.HidesFork = ours.End < theirs.Last.Index, log.HidesFork(theirs.Last)
	case ours.Incarnation == theirs.Incarnation:
		a.LacksLast, a.WentBack = log.Lacks(theirs.Last), log.Lacks(theirs.Shared)
		a.LacksFiles = a.LacksLast && log.LacksFiles(theirs.Last)
	case len(later) > 0 && later[0].Parent == ours.Incarnation:
		first := later[0]
		a.LacksLast, a.LacksFiles = log.Lacks(first.Base) || log.LacksFiles(first.Base), log.LacksFiles(theirs.Last)
		a.WentBack = a.LacksLast && len(ours.Voters) == 1
		passed = !a.LacksLast
	default:
		a.LacksFiles = log.LacksFiles(theirs.Last)
		own, _ := ours.branch(theirs)
		passed = len(own) > 0 && len(later) > 0 && later[0].Base.Index < own[0].Base.Index
	}
	forgotten := passed && later[0].Cause == pb.IncarnationStart_RECOVER && !log.Lists(later[0].Founder)
	a.Disowns = a.Disowns || forgotten || slices.ContainsFunc(later, func(st start) bool { return log.Removed(st.Founder) })
	return a
}

// relation is what another log is to this node's.
type relation int

const (
	equal     relation = iota
	prefix             // this node has all of it, and more
	extension          // it has all of this node's, and more
	fork               // each has entries that the other lacks
)

// compare returns what their log is to ours. Only committed entries count.
func compare(ours, theirs *side) relation {
	switch weHave, theyHave := contains(ours, theirs), contains(theirs, ours); {
	case weHave && theyHave:
		return equal
	case weHave:
		return prefix
	case theyHave:
		return extension
	}
	return fork
}

// contains reports whether a has all entries of b. A new incarnation begins with a snapshot, so the files
// stand for the entries before it.
func contains(a, b *side) bool {
	later, descends := a.since(b.Incarnation)
	if len(later) == 0 {
		return descends && !a.LacksLast
	}
	base := later[0].Base.Index
	return !a.LacksFiles && (b.Last.Index < base || b.Last.Index == base && !b.LacksLast)
}
