package machine

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// After a restore, two states are compared without a common ancestor. That needs no help for removals, secrets and rules,
// because the state keeps their past. An ended token, a removed target and a replaced CA leave no trace, so they get a time.
// So does a revocation, because it also ends a secret that only the other state has.

// maxDecisionTimes bounds DecisionTimes. The earliest ones go first.
const maxDecisionTimes = 4096

// DecisionTimes has the time of the last decision on each subject, in Unix nanoseconds.
// Within one log, the time of a subject only grows, whatever the clocks say.
type DecisionTimes map[string]int64

// AuthoritySubject stands for the CA.
const AuthoritySubject = "CA"

// RevocationSubject stands for the end of all join secrets.
const RevocationSubject = "revocation"

const targetPrefix = "target "

// TargetSubject stands for the target with a name, also after its removal.
func TargetSubject(name string) string { return targetPrefix + name }

// TokenSubject stands for a token that was ended. Its time is the token's expiry.
func TokenSubject(id string) string { return "token " + id }

// Targets lists the names of the targets that have a time, sorted.
func (t DecisionTimes) Targets() []string {
	return lists.Collect(slices.Sorted(maps.Keys(t)), func(subject string) (string, bool) {
		return strings.CutPrefix(subject, targetPrefix)
	})
}

// Lacks reports whether a decision of another log is later than all that these times know of its subject, or have dropped.
func (t DecisionTimes) Lacks(subject string, at int64) bool {
	known, ok := t[subject]
	if !ok && len(t) >= maxDecisionTimes {
		known = t[t.earliest()]
	}
	return at > known
}

func (t DecisionTimes) earliest() string {
	return slices.MinFunc(slices.Collect(maps.Keys(t)), func(a, b string) int {
		return cmp.Or(cmp.Compare(t[a], t[b]), cmp.Compare(a, b))
	})
}

func (t DecisionTimes) list() []*pb.DecisionTime {
	return lists.Map(slices.Sorted(maps.Keys(t)), func(subject string) *pb.DecisionTime {
		return &pb.DecisionTime{Subject: subject, TimeNs: t[subject]}
	})
}

// noteDecision records the time of a command if that was accepted. It returns the command's outcome.
func (s *state) noteDecision(subject string, cmd *pb.Command, outcome *pb.Outcome) *pb.Outcome {
	if outcome.GetCode() == uint32(Done) {
		s.noteTime(subject, max(cmd.GetTimeNs(), s.decided[subject]+1))
	}
	return outcome
}

func (s *state) noteTime(subject string, at int64) {
	if !s.has(DecisionsFormat) {
		return
	}

	s.decided[subject] = max(s.decided[subject], at)
	if len(s.decided) > maxDecisionTimes {
		delete(s.decided, s.decided.earliest())
	}
}
