package overview

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/status"
)

// State is a short label for the condition of a member or a tree.
type State struct {
	Level Level
	Says  string
}

// Member says how far a member is.
func (o *Overview) Member(m status.MemberStatus) State {
	state := diagnosis.MemberState(o.Status, o.diagnosed(), m, o.At)
	return State{levelOf(state.Severity), state.Label}
}

// Upstream returns the id of the node from which a member gets the log. It returns "" for
// the leader, and while there is none.
func (o *Overview) Upstream(m status.MemberStatus) string {
	if from := cmp.Or(m.Upstream, o.Status.Leader); from != m.ID {
		return from
	}
	return ""
}

// Follows is Upstream with the name of the node.
func (o *Overview) Follows(m status.MemberStatus) string {
	from := o.Upstream(m)
	other, _ := lists.Find(o.Status.Members, func(other status.MemberStatus) bool { return other.ID == from })
	return Name(other.Name)
}

// Tree compares a tree of this node with the log.
func (o *Overview) Tree(t status.TreeStatus) State {
	state := diagnosis.TreeState(o.Status, o.diagnosed(), t)
	return State{levelOf(state.Severity), state.Label}
}

// Gateway says which revisions the gateway of a tree has, or returns "" for a tree without hooks.
func (o *Overview) Gateway(t status.TreeStatus) string { return diagnosis.Gateway(t) }

// Standby says what the standby copy of a tree does, or returns "" for a tree without one.
func (o *Overview) Standby(t status.TreeStatus) string { return diagnosis.Standby(t) }

// Ago says how long ago something happened. It changes at most once a minute.
func (o *Overview) Ago(t time.Time) string {
	if d := o.At.Sub(t); d >= time.Minute {
		return Span(d) + " ago"
	}
	return "just now"
}

// Show returns the command that shows the differences of a revision.
func (o *Overview) Show(r Revision) string {
	return commandBuilder{o.Status}.line("show", strconv.FormatUint(r.Number, 10))
}

// Counts says how many paths a revision has changed. It returns "" for one path.
func (r Revision) Counts() string {
	if r.Added+r.Changed+r.Deleted == 1 {
		return ""
	}
	var words []string
	verbs := []string{"added", "changed", "deleted"}
	for i, n := range []int{r.Added, r.Changed, r.Deleted} {
		if n > 0 {
			words = append(words, Count(n)+" "+verbs[i])
		}
	}
	return strings.Join(words, ", ")
}

// Title names a revision by its message, or by the first path that it has changed.
func (r Revision) Title() string {
	firstOfTree := r.Number == 1 || r.fillsEmptyTree
	if r.Message == "" && firstOfTree && r.Added > 1 {
		return "first import"
	}
	if r.Message == "" && len(r.Paths) > 0 {
		return r.Paths[0].Name
	}
	return r.Message
}
