package cluster

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// NodeID names one daemon. It survives a change of address and ends with the data
// directory.
type NodeID string

// NewNodeID makes a new id of a node: "n-" and 16 hex digits.
func NewNodeID() NodeID { return NodeID("n-" + random(8)) }

// NewClusterID makes a cluster's id: "c-" and 16 hex digits.
func NewClusterID() string { return "c-" + random(8) }

// NewTreeID makes a tree's id: "t-" and 16 hex digits.
func NewTreeID() string { return "t-" + random(8) }

// NewStoreID makes a blob store's id: "s-" and 32 hex digits.
func NewStoreID() string { return "s-" + random(16) }

func random(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails (crypto/rand)
	return hex.EncodeToString(b)
}

// Role is a member's part in the cluster.
type Role string

const (
	// Voter takes part in elections and counts for majorities.
	Voter Role = "voter"
	// NonVoter receives the log and waits for promotion.
	NonVoter Role = "nonvoter"
	// Follower is the role of an observer. It takes no part in Raft. It receives the log
	// over a stream from its parent, which is a Raft member or another observer.
	Follower Role = "follower"
)

// Member is one node of the cluster.
type Member struct {
	ID      NodeID
	Name    string
	Address string // host:port, a hint
	Store   string // uuid of its blob store
	Role    Role
	Wish    Role   // the role that an operator has chosen; "" if the cluster decides
	Witness bool   // it has no tree, but holds the log and all content
	Joined  int64  // Unix nanoseconds
	Epoch   uint64 // of the announcement of Address; the greater wins
	Format  uint32 // newest format of the log that the node understands; 0 means the first
	// Standby is set for an observer that is one only because Raft had no free seat.
	Standby bool
	// SucceedsVoter is set if the node took the place of a voter when it joined.
	SucceedsVoter bool
	// Key is the digest of its public key. It is "" with an own PKI, and until the member has announced it.
	Key string
}

// Contains reports whether one of the members has this id.
func Contains(members []Member, id NodeID) bool {
	return slices.ContainsFunc(members, func(m Member) bool { return m.ID == id })
}

// ErrNoQuorum reports that no majority of the voters answers, so nothing can be
// committed now.
var ErrNoQuorum = errors.New("no quorum: a majority of the voters is not reachable")

// ErrNotMember reports that the node is not, or no longer, a member of this cluster.
var ErrNotMember = errors.New("not a member of this cluster")

// NotLeaderError reports that a command has to go to another node.
type NotLeaderError struct{ Leader NodeID } // "" where none is known

func (e *NotLeaderError) Error() string {
	if e.Leader == "" {
		return "not the leader, and no leader is known"
	}
	return fmt.Sprintf("not the leader; %s is", e.Leader)
}

// ErrNotCommitted reports that a proposal is not in the log, and that this attempt
// cannot add it later. Without ErrNotCommitted in the error of a proposal, the outcome
// is unknown.
var ErrNotCommitted = errors.New("nothing was committed")

// NotCommitted adds ErrNotCommitted to an error. Only a caller that knows where the
// proposal went may use it.
func NotCommitted(err error) error {
	if err == nil || errors.Is(err, ErrNotCommitted) {
		return err
	}
	return &notCommittedError{err}
}

type notCommittedError struct{ err error }

func (e *notCommittedError) Error() string {
	return e.err.Error() + " (" + ErrNotCommitted.Error() + ")"
}

func (e *notCommittedError) Unwrap() []error { return []error{e.err, ErrNotCommitted} }

// OutcomeUnknown marks an error of a proposal that may have been committed, or may
// still be. It hides an ErrNotCommitted that holds only for the last attempt.
func OutcomeUnknown(err error) error {
	if err == nil {
		return nil
	}
	return &unknownError{err}
}

type unknownError struct{ err error }

func (e *unknownError) Error() string {
	return e.err.Error() + " (the outcome is unknown: it may have been committed, or may yet be)"
}

// Is finds everything in the error but ErrNotCommitted.
func (e *unknownError) Is(target error) bool {
	return target != ErrNotCommitted && errors.Is(e.err, target)
}

// As lets errors.As search the wrapped error.
func (e *unknownError) As(target any) bool { return errors.As(e.err, target) }

// Find returns the member with an id, and reports whether there is one.
func Find(members []Member, id NodeID) (Member, bool) {
	return lists.Find(members, func(m Member) bool { return m.ID == id })
}

// Votes reports whether the member is a voter.
func (m Member) Votes() bool { return m.Role == Voter }
