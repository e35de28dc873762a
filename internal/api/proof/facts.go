package proof

import "time"

// Facts is what a node knows about one revision at one moment.
type Facts struct {
	Now     time.Time
	Members []Member
	Rollout Rollout
	// NeedsAll is set if the command accepts no offline member.
	NeedsAll bool
	// LacksFiles is set if the revision is known to lack files that the command is about, so that running it proves nothing.
	LacksFiles bool
	// IsLast is set when the time is over, so that no more facts will come.
	IsLast bool
	// Outlook is nil until the facts have been read a second time, after Confirm.
	Outlook *Outlook
}

// Rollout is how the rollouts of a revision stand.
type Rollout uint8

// The states of the rollouts.
const (
	RolloutOpen      Rollout = iota
	RolloutComplete          // also if the revision has none
	RolloutTakenBack         // a later revision has undone a change
	RolloutBlocked           // only a person can let it go on
)

// Answer says what has become of the question to a member.
type Answer uint8

// The answers.
const (
	Awaited  Answer = iota
	Answered        // its trees have a result for the revision
	RootLost        // the directory of a tree cannot be used, so nothing is applied there
	Stuck           // it cannot get the revision, and waiting does not help
	Silent          // it has sent no heartbeat in the time that it had
)

// Member is one node of the cluster.
type Member struct {
	Answer     Answer
	AnsweredAt time.Time
	// IsRequired is set if the command is about this member's gateway, so that no other one can stand in for it.
	IsRequired bool
	// Trees has the trees that matter. Without an answer, they are from the last report.
	Trees []Tree
}

// Gateway is how the gateway of a tree stands.
type Gateway uint8

// The states of a gateway.
const (
	NotServing   Gateway = iota // it starts or fails, or nothing is known about it
	Serving                     // it gets traffic
	OutOfService                // it is drained or stopped, although nothing has failed
	NoGateway                   // no hook asks a gateway about this tree
)

// Tree is one tree of a member.
type Tree struct {
	Name    string
	Gateway Gateway
	IsEmpty bool // the cluster has no file in it, so its hooks may have no result although it has a gateway

	HasFailed  bool // a hook has failed, the gateway is stopped, or it has refused a file that the command is about
	IsHeld     bool // a guard keeps the revision from the disk or from the gateway
	HoldsOther bool // a guard holds another change, and the command is about all changes
}
