package machine

import (
	"cmp"
	"fmt"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Code says how a command ended. Codes are part of the log's format: their
// meaning never changes, and new ones are only added.
type Code uint32

const (
	// Done means that the command was applied. For a changeset, Result has the details of
	// each path.
	Done Code = 0
	// CodeMalformed means that the command is invalid in every version.
	CodeMalformed Code = 1
	// CodeFormat means that this version or the active format does not have the command.
	CodeFormat Code = 2
	// CodeUnknownTree means that the cluster has no tree of that name.
	CodeUnknownTree Code = 3
	// CodeNotMember means that the proposer is no member, or was removed.
	CodeNotMember Code = 4
	// CodeReceipts means that too few voters have the content on their disks.
	CodeReceipts Code = 5
	// CodeStale means that the sequence is older than the outcomes that are remembered.
	CodeStale Code = 6
	// CodeParts means that a part came without the parts before it; send them again.
	CodeParts Code = 7
	// CodeTooLarge means that a changeset, all parts together, is over the limit.
	CodeTooLarge Code = 8
	// CodeTokenUnknown means that there is no such token. It may have expired long ago or
	// may have been revoked.
	CodeTokenUnknown Code = 9
	// CodeTokenExpired means that the token has expired, by the clock of the member that
	// the joiner asked.
	CodeTokenExpired Code = 10
	// CodeTokenUsedUp means that as many nodes have joined with the token as may.
	CodeTokenUsedUp Code = 11
	// CodeTokenSecret means that the secret is not the token's.
	CodeTokenSecret Code = 12
	// CodeNameTaken means that another member has that name.
	CodeNameTaken Code = 13
	// CodeRemoved means that the id belongs to a member that was removed; ids never come back.
	CodeRemoved Code = 14
	// CodeMemberExists means that a token cannot take over the id of a present member.
	CodeMemberExists Code = 15
	// CodeInitialized means that the log already belongs to another cluster.
	CodeInitialized Code = 16
	// CodeSecret means that a join secret is not the cluster's, or has ended.
	CodeSecret Code = 230
	// CodeAuthority means that the replacement of the CA has not reached this step, or is
	// past it.
	CodeAuthority Code = 40
	// CodeMount means that the mount has another epoch or other members than the command
	// expects.
	CodeMount Code = 50
	// CodeTarget means that the target has another epoch or pusher than the command
	// expects.
	CodeTarget Code = 80
	// CodeRollout means that the tree has no rollout, or it has gone on since the decision.
	CodeRollout Code = 120
	// CodePlaceTaken means that the member whose place a joiner wants is no member any more.
	CodePlaceTaken Code = 220
	// CodeRules means that the rules of a tree have changed since the author read them.
	CodeRules Code = 360
)

func (c Code) String() string {
	names := map[Code]string{
		Done:             "done",
		CodeMalformed:    "malformed command",
		CodeFormat:       "unknown command format",
		CodeUnknownTree:  "unknown tree",
		CodeNotMember:    "not a member",
		CodeReceipts:     "too few receipts",
		CodeStale:        "stale sequence",
		CodeParts:        "missing parts",
		CodeTooLarge:     "changeset too large",
		CodeTokenUnknown: "unknown token",
		CodeTokenExpired: "expired token",
		CodeTokenUsedUp:  "token used up",
		CodeTokenSecret:  "wrong token secret",
		CodeNameTaken:    "name taken",
		CodeRemoved:      "removed member",
		CodeMemberExists: "member exists",
		CodeInitialized:  "already initialized",
		CodeSecret:       "invalid join secret",
		CodeAuthority:    "not this CA's turn",
		CodeMount:        "not this mount's state",
		CodeTarget:       "not this target's state",
		CodePlaceTaken:   "place taken",
		CodeRules:        "rules changed meanwhile",
		CodeRollout:      "not this rollout's state",
	}
	return cmp.Or(names[c], fmt.Sprintf("code(%d)", uint32(c)))
}

// OutcomeError is the error for an outcome other than Done.
type OutcomeError struct {
	Code    Code
	Message string // for people; says what to do next
}

func (e *OutcomeError) Error() string { return e.Message }

// Unwrap lets errors.Is find the sentinels of package cluster.
func (e *OutcomeError) Unwrap() error {
	if e.Code == CodeNotMember || e.Code == CodeRemoved {
		return cluster.ErrNotMember
	}
	return nil
}

// OutcomeErr returns nil for an outcome that is Done, else an *OutcomeError.
func OutcomeErr(o *pb.Outcome) error {
	if o.GetCode() == uint32(Done) {
		return nil
	}
	e := &OutcomeError{Code: Code(o.GetCode()), Message: o.GetMessage()}
	e.Message = cmp.Or(e.Message, e.Code.String())
	return e
}

func accepted() *pb.Outcome { return &pb.Outcome{} }

func refuse(c Code, format string, args ...any) *pb.Outcome {
	return &pb.Outcome{Code: uint32(c), Message: fmt.Sprintf(format, args...)}
}
