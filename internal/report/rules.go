package report

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// memberRules are the rules of a tree on one member.
type memberRules struct {
	member string // its name
	rules  cluster.Rules
}

// rulesOf returns the rules of a tree on all members that have reported them, the
// oldest member first. Members of older versions do not report rules.
func (r *Report) rulesOf(tree string) (all []memberRules) {
	members := slices.SortedFunc(slices.Values(r.Members.All()), func(a, b cluster.Member) int {
		return cmp.Or(cmp.Compare(a.Joined, b.Joined), cmp.Compare(a.ID, b.ID))
	})
	for _, m := range members {
		if m.ID == r.File.Node {
			for _, t := range r.Trees.Wanted() {
				if t.Name == tree {
					all = append(all, memberRules{m.Name, cluster.Rules{Preset: t.Preset, Ignore: t.Ignore}})
				}
			}
			continue
		}
		h, _ := r.Peers.Last(m.ID)
		if said := lists.Named(h.State.GetTrees(), tree).GetRules(); said != nil {
			all = append(all, memberRules{m.Name, cluster.Rules{Preset: said.GetPreset(), Ignore: said.GetIgnore()}})
		}
	}
	return all
}

func common(all []memberRules) cluster.Rules {
	rules := lists.Map(all, func(m memberRules) cluster.Rules { return m.rules })
	return cluster.CommonRules(rules)
}

// rulesDiffer names the members whose rules of a tree are not those of most members.
func (r *Report) rulesDiffer(tree string) (differ []status.RulesStatus) {
	all := r.rulesOf(tree)
	most := common(all)
	for _, m := range all {
		if how := m.rules.Differs(most); how != "" {
			differ = append(differ, status.RulesStatus{Member: m.member, How: how})
		}
	}
	return differ
}

// CommonRules returns the rules that a node takes over when it joins.
func (r *Report) CommonRules() (rules []*pb.TreeRules) {
	for _, t := range r.Log.Trees() {
		if all := r.rulesOf(t.Name); len(all) > 0 {
			most := common(all)
			rules = append(rules, &pb.TreeRules{Tree: t.Name, Preset: most.Preset, Ignore: most.Ignore})
		}
	}
	return rules
}
