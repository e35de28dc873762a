package rules

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestEdit(t *testing.T) {
	before := Set{Ignore: {"*.a", "*.b"}, Canary: {"1"}}
	after, err := before.Edit([]string{"ignore+=*.{c,d}", "ignore-=*.a", "ignore+=*.b", "rollout.canary=2", "guard.max_delete.count=05"})
	want := []string{"guard.max_delete.count: 5", "ignore: remove *.a", "ignore: add *.{c,d}", "rollout.canary: 2 (was 1)"}
	if got := Diff(before, after); err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
	if after, _ = before.Edit([]string{"ignore=x", "ignore=y"}); !slices.Equal(after[Ignore], []string{"x", "y"}) {
		t.Errorf("replaced by %q", after[Ignore])
	}
	if after, _ = before.Without([]string{"rollout"}); !reflect.DeepEqual(after, Set{Ignore: {"*.a", "*.b"}}) {
		t.Errorf("without rollout: %v", after)
	}
	for _, bad := range []string{
		"preset", "preset=", "preset=iis", "hooks.apply=x", "path=/", "ignore+=!", "ignore=a\nb", "preset+=nginx", "rollout.canary=0",
		"guard.max_delete.percent=101", "guard.max_delete.count=-1", "rollout.step=1,canary=2", "rollout.on_failure=x",
	} {
		if _, err := before.Edit([]string{bad}); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestOwnSettingsWin(t *testing.T) {
	cfg := config.Default()
	cfg.Guard.MaxDelete.Percent = 50
	cfg.Trees = []config.Tree{
		{Name: "a", Preset: "plain", Ignore: []string{"!keep.tmp"}, Rollout: config.Rollout{Canary: 3}},
		{Name: "b", Preset: "tomcat"}, {Name: "c", Preset: "wso2"},
	}
	cluster := Set{
		Preset: {"nginx"}, Ignore: {"*.tmp", "!"}, DeleteCount: {"5"}, DeletePercent: {"10"}, Canary: {"1"}, HealthFor: {"1m"},
		"hooks.apply": {"reboot"},
	}.Proto()
	got := Effective(cfg, &pb.ClusterRules{Trees: []*pb.RuleSet{{Tree: "a", Rules: cluster}, {Tree: "b", Rules: cluster}}}).Trees
	want := config.Tree{
		Name: "a", Preset: "nginx", Ignore: []string{"*.tmp", "!keep.tmp"}, MaxDelete: &config.MaxDelete{Count: 5, Percent: 50},
		Rollout: config.Rollout{Canary: 3, HealthFor: config.Duration(time.Minute)},
	}
	if !reflect.DeepEqual(got[0], want) || got[1].Preset != "tomcat" || !reflect.DeepEqual(got[2], cfg.Trees[2]) {
		t.Errorf("%+v", got)
	}
	if cfg.Trees[0].Preset != "plain" || !reflect.DeepEqual(Effective(cfg, nil), cfg) {
		t.Error("the node's settings have changed")
	}
}

func TestJoinerCopiesNothingFromTheLog(t *testing.T) {
	common := &pb.TreeRules{Tree: "a", Preset: "nginx", Ignore: []string{"now", "former", "both", "own"}}
	history := []*pb.RuleChange{{Put: &pb.PutRules{Tree: "a"}, Before: Set{Preset: {"nginx"}, Ignore: {"former", "both"}}.Proto()}}
	got := ForJoiner(common, Set{Ignore: {"now"}}, Set{Ignore: {"both", "own"}}, history)
	if got.GetPreset() != "" || !slices.Equal(got.GetIgnore(), []string{"both", "own"}) {
		t.Errorf("%v", got)
	}
}

func TestConnectedTreeIsTriedFirstIfItsMainTreeHasARollout(t *testing.T) {
	for rollout, want := range map[config.Rollout]bool{{}: false, {AuthorFirst: true}: true, {Canary: 1}: true} {
		cfg := config.Config{Trees: []config.Tree{{Name: "certs", Hooks: config.Hooks{SharedWith: "site"}}, {Name: "site", Rollout: rollout}}}
		if got := Effective(cfg, nil).Trees[0].Rollout.AuthorFirst; got != want {
			t.Errorf("beside %+v, author_first is %v", rollout, got)
		}
	}
}
