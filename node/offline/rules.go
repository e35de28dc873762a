package offline

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

// TreeRules are the rules of a tree that a node took over from the cluster.
type TreeRules struct {
	Tree   string   `json:"tree"`
	Preset string   `json:"preset"`
	Ignore []string `json:"ignore,omitempty"`
}

// joinerSettings returns the settings that a joiner writes, and the rules that its trees get from the
// cluster. A preset that is in the log is not copied, because the copy would win over later changes.
func joinerSettings(own config.Config, res *pb.JoinResponse) (config.Config, []TreeRules) {
	cfg, taken := takeRules(withNewTreeRules(own, res), res.GetRules())
	for i, t := range own.Trees {
		if rules.Of(res.GetClusterRules(), t.Name).Value(rules.Preset) != "" {
			cfg.Trees[i].Preset = t.Preset
		}
	}
	return cfg, inForce(taken, cfg, res.GetClusterRules())
}

// inForce returns the rules that were taken, together with what the trees inherit from the rules in the log.
func inForce(taken []TreeRules, cfg config.Config, logged *pb.ClusterRules) []TreeRules {
	taken = slices.Clone(taken)
	for _, t := range rules.Effective(cfg, logged).Trees {
		if i := slices.IndexFunc(taken, func(r TreeRules) bool { return r.Tree == t.Name }); i >= 0 {
			taken[i].Preset, taken[i].Ignore = t.Preset, t.Ignore
		}
	}
	return taken
}

// withNewTreeRules gives the wso2 trees that a joiner adds to the cluster the patterns that init
// gives them. It does not change cfg.
func withNewTreeRules(cfg config.Config, res *pb.JoinResponse) config.Config {
	cfg.Trees = slices.Clone(cfg.Trees)
	for i, t := range cfg.Trees {
		known := lists.Named(res.GetTrees(), t.Name) != nil || lists.OfTree(res.GetRules(), t.Name) != nil
		if !known && manifest.Refuses(t.Preset) {
			cfg.Trees[i].Ignore = slices.Concat(manifest.Additions(t.Preset, t.Ignore), t.Ignore)
		}
	}
	return cfg
}

// takeRules gives trees without a preset, or with the cluster's, the rules of the cluster.
// Patterns of the tree's own settings are added. It does not change cfg. Rules that this
// version does not know are left out.
func takeRules(cfg config.Config, common []*pb.TreeRules) (config.Config, []TreeRules) {
	var taken []TreeRules
	cfg.Trees = slices.Clone(cfg.Trees)
	for i := range cfg.Trees {
		t := &cfg.Trees[i]
		at := slices.IndexFunc(common, func(r *pb.TreeRules) bool { return r.GetTree() == t.Name })
		if at < 0 || t.Preset != "" && t.Preset != cmp.Or(common[at].GetPreset(), "plain") {
			continue
		}
		all := cluster.Rules{Preset: common[at].GetPreset(), Ignore: common[at].GetIgnore()}.With(t.Ignore)
		if _, err := manifest.NewIgnore(all.Preset, all.Ignore); err != nil {
			continue
		}
		t.Preset, t.Ignore = all.Preset, all.Ignore
		taken = append(taken, TreeRules{Tree: t.Name, Preset: t.Preset, Ignore: t.Ignore})
	}
	return cfg, taken
}
