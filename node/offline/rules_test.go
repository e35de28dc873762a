package offline

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/config"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestAJoinerTakesTheRulesOver(t *testing.T) {
	rules := []*pb.TreeRules{{Tree: "server", Preset: "wso2", Ignore: []string{"*.tmp"}}, {Tree: "later", Preset: "unheard-of"}}
	for _, c := range []struct {
		what string
		own  config.Tree
		want config.Tree
	}{
		{"nothing is set", config.Tree{Name: "server"}, config.Tree{Preset: "wso2", Ignore: []string{"*.tmp"}}},
		{"patterns are set", config.Tree{Name: "server", Ignore: []string{"*.log"}}, config.Tree{Preset: "wso2", Ignore: []string{"*.tmp", "*.log"}}},
		{"a preset is set", config.Tree{Name: "server", Preset: "plain"}, config.Tree{Preset: "plain"}},
		{"a preset of a newer version", config.Tree{Name: "later"}, config.Tree{}},
		{"an older member answers", config.Tree{Name: "other"}, config.Tree{}},
	} {
		before := config.Config{Trees: []config.Tree{c.own}}
		after, taken := takeRules(before, rules)
		if got := after.Trees[0]; got.Preset != c.want.Preset || !slices.Equal(got.Ignore, c.want.Ignore) {
			t.Errorf("%s: preset %q, ignore %q", c.what, got.Preset, got.Ignore)
		}
		if changed := c.own.Preset != c.want.Preset; changed != (len(taken) == 1) {
			t.Errorf("%s: taken over %+v", c.what, taken)
		}
		if before.Trees[0].Preset != c.own.Preset {
			t.Errorf("%s: the caller's settings were changed", c.what)
		}
	}
}

func TestOnlyANewTreeIgnoresRenderedFiles(t *testing.T) {
	cfg := config.Config{Trees: []config.Tree{{Name: "old", Preset: "wso2"}, {Name: "new", Preset: "wso2"}}}
	got := withNewTreeRules(cfg, &pb.JoinResponse{Rules: []*pb.TreeRules{{Tree: "old", Preset: "wso2"}}}).Trees
	if len(got[0].Ignore) > 0 || !slices.Contains(got[1].Ignore, "SecureWebSocketInboundEndpoint.xml") {
		t.Errorf("the old tree ignores %q, and the new one %q", got[0].Ignore, got[1].Ignore)
	}
}

// The command that `token` prints says preset=plain for a tree without a preset.
func TestAPlainJoinerTakesThePatternsOfATreeWithoutAPreset(t *testing.T) {
	own := config.Config{Trees: []config.Tree{{Name: "acme", Preset: "plain"}}}
	after, _ := takeRules(own, []*pb.TreeRules{{Tree: "acme", Ignore: []string{"*~"}}})
	if got := after.Trees[0].Ignore; !slices.Equal(got, []string{"*~"}) {
		t.Errorf("ignore %q", got)
	}
}
