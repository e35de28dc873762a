package rules

import (
	"reflect"
	"testing"

	"github.com/gatesync/gatesync/config"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestATreeGetsTheSafeguardsThatNoOperatorHasChosen(t *testing.T) {
	safeguards := Set{Short: {ShortAll}, Handover: {HandoverOn}, Touch: {"*.war", "web.xml"}}
	old := Set{Short: {ShortCommands}, Touch: {"*.war"}}
	change := func(version uint64, author string, before, after Set) *pb.RuleChange {
		return &pb.RuleChange{Version: version, Before: before.Proto(), Put: &pb.PutRules{Tree: "web", Author: author, Rules: after.Proto()}}
	}
	without := Set{Short: {ShortAll}, Touch: {"*.war", "web.xml"}}
	ignoring := Set{Ignore: {"*.log"}}

	for name, c := range map[string]struct {
		history    []*pb.RuleChange
		have, want Set
	}{
		"a tree from before the rules": {nil, Set{}, safeguards},
		"the rules of an old release":  {[]*pb.RuleChange{change(1, Daemon, nil, old)}, old, safeguards},
		"an operator has set others": {
			[]*pb.RuleChange{change(1, "ann", nil, ignoring)}, ignoring,
			Set{Ignore: {"*.log"}, Short: {ShortAll}, Handover: {HandoverOn}, Touch: {"*.war", "web.xml"}},
		},
		"an operator has set these": {
			[]*pb.RuleChange{change(1, "ann", nil, old)}, old, Set{Short: {ShortCommands}, Handover: {HandoverOn}, Touch: {"*.war"}},
		},
		"an operator has turned one off": {
			[]*pb.RuleChange{change(1, Daemon, nil, safeguards), change(2, "ann", safeguards, without)}, without, without,
		},
		"the history has lost its beginning": {[]*pb.RuleChange{change(7, Daemon, old, old)}, old, old},
	} {
		got := c.have.WithSafeguards(safeguards, func(key string) bool { return Chosen(c.history, "web", key) })
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestSafeguardsFollowFromTheKind(t *testing.T) {
	for preset, want := range map[string]string{"tomcat": HandoverOn, "wso2": HandoverOn, "nginx": "", "plain": ""} {
		if got := Safeguards(config.Tree{Preset: preset, Path: t.TempDir()}, nil).Value(Handover); got != want {
			t.Errorf("%s has the handover %q, want %q", preset, got, want)
		}
	}
}
