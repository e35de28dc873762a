package machine

import (
	"fmt"
	"strings"
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func ignoring(id, pattern string, expected uint64) *pb.Command {
	return &pb.Command{Format: Format, TimeNs: 7, Do: &pb.Command_PutRules{PutRules: &pb.PutRules{
		Tree: "ruled", Id: id, Expected: expected, Author: "ann", Rules: []*pb.Rule{{Key: "ignore", Value: pattern}},
	}}}
}

func withRuledTree(t *testing.T, m *Machine) *Machine {
	t.Helper()
	mustDo(t, m, &pb.Command{Format: Format, Do: &pb.Command_PutTree{PutTree: &pb.PutTree{Name: "ruled", Id: "t-ruled", Generation: 1}}})
	return m
}

func TestRulesSurviveSnapshotsAndNewIncarnations(t *testing.T) {
	m := withRuledTree(t, modern(t))
	mustDo(t, m, ignoring("a", "*.a", 0))
	frozen := m.Freeze()
	mustDo(t, m, ignoring("b", "*.b", 1))
	mustDo(t, m, ignoring("a", "*.a", 0)) // a late retry changes nothing
	if got := frozen.Machine().Rules().GetTrees()[0].GetRules()[0].GetValue(); got != "*.a" {
		t.Errorf("a frozen state has changed to %q", got)
	}
	m = restored(t, snapshotOf(t, m))
	founder := &pb.Member{Id: "n-9", Name: "gw9", Address: "gw9:7946", Store: "s-9", Format: MaxFormat}
	if err := m.Begin(&pb.BeginIncarnation{Incarnation: uint64(m.Incarnation()) << 1, Founder: founder}, "n-9", 9); err != nil {
		t.Fatal(err)
	}
	m = restored(t, snapshotOf(t, m))
	changes := m.RuleChanges()
	if m.Rules().GetVersion() != 2 || m.Rules().GetTrees()[0].GetRules()[0].GetValue() != "*.b" || len(changes) != 2 {
		t.Fatalf("rules %v, history %v", m.Rules(), changes)
	}
	if c := changes[1]; c.GetBefore()[0].GetValue() != "*.a" || c.GetPut().GetAuthor() != "ann" || c.GetTimeNs() != 7 {
		t.Errorf("the last change is %v", c)
	}
}

func TestRulesThatAreRefused(t *testing.T) {
	m := withRuledTree(t, modern(t))
	mustDo(t, m, ignoring("a", "*.a", 0))
	for _, c := range []struct {
		m    *Machine
		cmd  *pb.Command
		want Code
	}{
		{withRuledTree(t, founded()), ignoring("b", "*.b", 0), CodeFormat},
		{modern(t), ignoring("b", "*.b", 0), CodeUnknownTree},
		{m, ignoring("b", "*.b", 0), CodeRules},
		{m, ignoring("b", "\x1b[2J", 1), CodeMalformed},
		{m, ignoring("b", strings.Repeat("b", maxRulesSize), 1), CodeTooLarge},
	} {
		before := c.m.Rules()
		if got := Code(c.m.Apply(c.cmd).GetCode()); got != c.want || c.m.Rules() != before {
			t.Errorf("got %v, want %v and unchanged rules", got, c.want)
		}
	}
}

func TestRulesHistoryIsBounded(t *testing.T) {
	m := withRuledTree(t, modern(t))
	for i := range uint64(maxRuleChanges + 2) {
		mustDo(t, m, ignoring(fmt.Sprint(i), "*.a", i))
	}
	if changes := m.RuleChanges(); len(changes) != maxRuleChanges || changes[0].GetVersion() != 3 {
		t.Errorf("%d changes from version %d", len(changes), changes[0].GetVersion())
	}
}
