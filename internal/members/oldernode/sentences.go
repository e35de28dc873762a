package oldernode

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/remedy"
	"github.com/gatesync/gatesync/internal/edits/repair"
	"github.com/gatesync/gatesync/internal/members/pair"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// NodeState fills the fields that an older member does not send.
func NodeState(s *pb.NodeState) {
	if s.GetUnready() == "this node is drained: see `gatesync drain`" { // that command stops the daemon
		s.Drained = true
		s.Unready = "this node is drained: `gatesync drain --undo` ends that"
	}
	s.Unwritable = s.GetUnwritable() || Unwritable(s.GetStuck())
	for _, t := range s.GetTrees() {
		TreeState(t)
	}
}

// Unwritable reports whether a member is stuck because of its data disk.
func Unwritable(stuck []string) bool {
	return slices.ContainsFunc(stuck, func(s string) bool { return strings.HasPrefix(s, pair.Unwritable) })
}

// TreeHeadline returns the headline for an older daemon's lines about the trees of a member, or "" if there are none.
func TreeHeadline(lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	tree, trouble, _ := strings.Cut(lines[0], ": ")
	return tree + ": " + firstClause(trouble)
}

func firstClause(sentence string) string {
	for _, reason := range []string{": ", ". ", ", because ", "; ", "\n"} {
		sentence, _, _ = strings.Cut(sentence, reason)
	}
	return sentence
}

// TreeState fills HeldHalves and the headlines. An older member describes an untried edit like a refused one, so HeldUntried stays 0.
func TreeState(t *pb.TreeState) {
	if t.GetHeldHalves() == 0 && strings.Contains(t.GetHeldWhat(), "("+repair.AwaitsPair+")") {
		t.HeldHalves = 1
	}
	t.StaysHeadline = cmp.Or(t.GetStaysHeadline(), firstClause(t.GetStays()))
	t.KeptOpenHeadline = cmp.Or(t.GetKeptOpenHeadline(), firstClause(t.GetKeptOpen()))
}

// RootLost reports whether an older member says that a tree lacks its directory.
func RootLost(t *pb.TreeState) bool {
	what := t.GetHeldWhat()
	return strings.HasPrefix(what, "its directory cannot be used (") || strings.HasPrefix(what, "the whole tree (")
}

// Outcomes returns the nodes of a wait. From an older daemon, these are only those that have the revision.
func Outcomes(res *pb.WaitResponse) (nodes []*pb.NodeOutcome) {
	if len(res.GetNodes()) > 0 {
		return res.GetNodes()
	}
	for _, name := range res.GetApplied() {
		n := &pb.NodeOutcome{Name: name, State: pb.NodeOutcome_APPLIED}
		if slices.ContainsFunc(res.GetFailed(), func(line string) bool { return strings.HasPrefix(line, name+": ") }) {
			n.Reason = pb.NodeOutcome_HOOK_FAILED
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// IsForReporter reports whether an older member means itself, although the place of its remedy says otherwise.
func IsForReporter(r remedy.Remedy) bool {
	return r == remedy.At(remedy.Mentioned, "gatesync hold --end")
}

var namedSentence = regexp.MustCompile("^On (\\S+), run `([^`]+)`")

// NamedRemedy returns the command for a named node with which a remedy of an older doctor begins.
func NamedRemedy(message string) (r remedy.Remedy, found bool) {
	parts := namedSentence.FindStringSubmatch(message)
	if parts == nil {
		return r, false
	}
	return remedy.On(parts[1], parts[2]), true
}

// LacksPreview reports whether a daemon has refused a dry run because it does not know any.
func LacksPreview(err error) bool {
	return strings.Contains(err.Error(), `unknown word "`+repair.Preview)
}

// LacksCopy reports whether a receiver has failed because it knows only pushes.
func LacksCopy(err error) bool { return strings.Contains(err.Error(), "unknown flag: --copy") }

// AskedTree returns the value of --tree in the command that a pusher has given to ssh, or "". An older one names it only there.
func AskedTree(command string) string {
	words, _ := config.CommandWords(command[max(strings.LastIndex(command, "'receive' '--stdio' '--tree' "), 0):])
	if len(words) > 3 && words[2] == "--tree" {
		return words[3]
	}
	return ""
}
