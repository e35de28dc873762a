package target

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// RulesOf returns the ignore rules that go with the push of a tree: those of the tree, and then those of the push.
func (o Options) RulesOf(tree string) cluster.Rules { return overlay(o.TreeRules[tree], o.Rules) }

// MergeRules replaces TreeRules and Rules by the rules with which the pusher starts the receiver.
func (o *Options) MergeRules(merged cluster.Rules) {
	if o.TreeRules != nil {
		o.mergedTreeRules = o.TreeRules
	}
	o.TreeRules, o.Rules = nil, merged
}

// sourceRulesOf returns the ignore rules of a tree of the source, without those of the push.
func (o Options) sourceRulesOf(tree string) cluster.Rules {
	if r, ok := o.TreeRules[tree]; ok {
		return r
	}
	return o.mergedTreeRules[tree]
}

// rulesFor returns the rules that a greeting has for a tree of the target.
func rulesFor(tree string, all []*pb.PushTarget) (r cluster.Rules) {
	for _, m := range all {
		if m.GetName() == tree || m.GetName() == "" {
			r = rulesIn(m)
		}
	}
	return r
}

// overlay returns rules that ignore what base and top ignore. Where they disagree, top decides. A preset
// that only top has gets the patterns that a new tree gets with it.
func overlay(base, top cluster.Rules) cluster.Rules {
	if isPlain(top.Preset) {
		return cluster.Rules{Preset: base.Preset, Ignore: slices.Concat(base.Ignore, top.Ignore)}
	}
	ignore := base.Ignore
	if base.Preset != top.Preset {
		ignore = slices.Concat(presetPatterns(base.Preset), ignore, manifest.Additions(top.Preset, top.Ignore))
	}
	if slices.ContainsFunc(base.Ignore, func(p string) bool { return strings.HasPrefix(p, "!") }) {
		ignore = slices.Concat(ignore, presetPatterns(top.Preset)) // again, because the last pattern decides
	}
	return cluster.Rules{Preset: top.Preset, Ignore: slices.Concat(ignore, top.Ignore)}
}

func isPlain(preset string) bool { return preset == "" || preset == "plain" }

// presetPatterns returns the patterns of a preset, without the one that stands for unpacked archives.
func presetPatterns(preset string) []string {
	ignore, _ := manifest.NewIgnore(preset, nil) // an unknown preset has none
	return slices.DeleteFunc(ignore.Patterns(), func(p string) bool { return p == "/*/" })
}

// offeredRules returns the rules of the trees for the greeting.
func offeredRules(o Options, of func(tree string) cluster.Rules) (all []*pb.PushTarget) {
	for _, tree := range o.Trees {
		r := of(tree)
		all = append(all, &pb.PushTarget{Name: cmp.Or(o.To, tree), Preset: r.Preset, Ignore: lists.Bytes(r.Ignore)})
	}
	return all
}

func rulesIn(m *pb.PushTarget) cluster.Rules {
	r := cluster.Rules{Preset: m.GetPreset()}
	for _, pattern := range m.GetIgnore() {
		r.Ignore = append(r.Ignore, string(pattern))
	}
	return r
}

// withPushersRules returns a target's tree with the rules of one push. A pusher can make the target
// ignore more, and never less.
func withPushersRules(t config.Tree, hello *pb.PushHello) config.Tree {
	offered := rulesFor(t.Name, hello.GetRules())
	if offered.Preset == t.Preset && slices.Equal(offered.Ignore, t.Ignore) {
		return t // the pusher has started this receiver
	}
	r := overlay(offered, cluster.Rules{Preset: t.Preset, Ignore: t.Ignore})
	t.Preset, t.Ignore = cmp.Or(r.Preset, t.Preset), r.Ignore
	return t
}

// ignoreAt returns what a target's tree ignores of a source.
func ignoreAt(tree *pb.PushTarget, source *manifest.Manifest) (*manifest.Ignore, error) {
	r := rulesIn(tree)
	ignore, err := manifest.NewIgnore(r.Preset, r.Ignore)
	return ignore.Unpacked(func(dir manifest.Path) bool {
		return slices.ContainsFunc(manifest.UnpackedSigns(dir), func(p manifest.Path) bool { _, ok := source.Get(p); return ok })
	}), err
}
