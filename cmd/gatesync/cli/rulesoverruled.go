package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

// jsonOverruled is an ignore pattern of the cluster that has no effect on some nodes.
type jsonOverruled struct {
	Tree    string   `json:"tree"`
	Pattern string   `json:"pattern"`
	Nodes   []string `json:"nodes"`
	Own     string   `json:"own_pattern,omitempty"` // of those nodes, which wins
	Why     string   `json:"why"`                   // for people
}

// overruledPatterns lists the patterns among a tree's rules that cannot work on the nodes that have reported.
func overruledPatterns(reports []*pb.RulesReport, tree string, cluster rules.Set) []jsonOverruled {
	all := []jsonOverruled{}
	for _, r := range reports {
		own := rules.Find(r.GetOwn(), tree)
		if own == nil {
			continue
		}

		for _, o := range rules.OverruledOn(cluster, rules.FromProto(own.GetRules())) {
			why := whyOverruled(tree, o)
			i := slices.IndexFunc(all, func(row jsonOverruled) bool { return row.Pattern == o.Pattern && row.Why == why })
			if i < 0 {
				i = len(all)
				all = append(all, jsonOverruled{Tree: tree, Pattern: o.Pattern, Own: o.Own, Why: why})
			}
			all[i].Nodes = append(all[i].Nodes, r.GetNode())
		}
	}
	return all
}

func whyOverruled(tree string, o rules.Overruled) string {
	switch {
	case o.Own != "":
		return fmt.Sprintf("the own pattern %q overrules it; `gatesync rules inherit --tree %s %s` there drops that",
			o.Own, tree, ignoreArgument(o.Own))
	case o.Parent != "":
		return fmt.Sprintf("%s ignores the whole directory %q; make an exception for that, and ignore %q instead",
			o.Rule, o.Parent, o.Parent+"/*")
	}
	return o.Rule + " overrules it; an exception must come after the pattern that it limits"
}

// ignoreArgument returns the argument that names a pattern, quoted for the shell.
func ignoreArgument(pattern string) string {
	return "'ignore=" + strings.ReplaceAll(pattern, "'", `'\''`) + "'"
}

func (a *app) showOverruled(all []jsonOverruled) {
	for _, o := range all {
		fmt.Fprintf(a.textOut(), "tree %s: the pattern %s has no effect on %s: %s\n",
			o.Tree, text.Printable(o.Pattern), text.Some(o.Nodes, maxRuleNodes), text.Printable(o.Why))
	}
}

// resultLine says where a written change of the rules is in force.
func (c rulesChange) resultLine(nodes int) string {
	answered := text.Plural(nodes-len(c.Unanswered), "node")
	if len(c.Overruled) == 0 {
		return fmt.Sprintf("version %d of the rules is in force on %s", c.Version, answered)
	}

	o := c.Overruled[0]
	return fmt.Sprintf("version %d of the rules has reached %s, but %s has no effect on %s",
		c.Version, answered, text.Printable(o.Pattern), text.Some(o.Nodes, maxRuleNodes))
}

// newlyOverruled is overruledPatterns for the patterns that a change adds, names or takes the effect from.
func newlyOverruled(reports []*pb.RulesReport, tree string, before, after rules.Set, args []string) []jsonOverruled {
	earlier := overruledPatterns(reports, tree, before)
	return slices.DeleteFunc(overruledPatterns(reports, tree, after), func(o jsonOverruled) bool {
		named := slices.Contains(args, "ignore+="+o.Pattern) || slices.Contains(args, "ignore="+o.Pattern)
		return !named && slices.ContainsFunc(earlier, func(was jsonOverruled) bool { return was.Pattern == o.Pattern })
	})
}
