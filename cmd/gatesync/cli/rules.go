package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

func (a *app) rulesCmd() *cobra.Command {
	var tree string
	cmd := &cobra.Command{
		Use:   "rules",
		Short: "Show or change the rules of the trees for the whole cluster",
		Long: `Show the preset, the ignore patterns, the guard limits and the rollout rules of each
tree, and where each value comes from: the default, the cluster, or the own settings
of some nodes. A node's own settings win over the cluster's rules.`,
		Example: "  gatesync rules\n  gatesync rules set --tree server 'ignore+=*.tmp'",
	}
	cmd.Flags().StringVar(&tree, "tree", "", "only this tree")
	cmd.RunE = runOn(a.readCurrentNode, func(ctx context.Context, c pb.LocalClient, _ []string) error {
		res, err := readRules(ctx, c, tree, &pb.RulesRequest{Ask: &pb.ReportRulesRequest{}, History: true})
		if err != nil {
			return err
		}
		return a.showRules(res, tree)
	})
	cmd.AddCommand(a.rulesSetCmd(), a.rulesUnsetCmd(), a.rulesInheritCmd(), a.rulesLogCmd())
	return a.jsonFlag(cmd)
}

// readRules asks the daemon, and checks that the cluster has the tree, if one is named.
func readRules(ctx context.Context, c pb.LocalClient, tree string, req *pb.RulesRequest) (*pb.RulesResponse, error) {
	res, err := c.Rules(ctx, req)
	if err == nil && tree != "" && !slices.Contains(res.GetTrees(), tree) {
		return nil, fmt.Errorf("the cluster has no tree %q; it has: %s", tree, strings.Join(res.GetTrees(), ", "))
	}
	return res, err
}

// jsonRule is one value of a tree's rules. Each ignore pattern is one.
type jsonRule struct {
	Tree  string   `json:"tree"`
	Key   string   `json:"key"`
	Value string   `json:"value"`
	From  string   `json:"from"`            // default, cluster or node
	Nodes []string `json:"nodes,omitempty"` // whose own settings have the value
}

// jsonUnanswered is a node whose report is missing or incomplete.
type jsonUnanswered struct {
	Node string `json:"node"`
	Why  string `json:"why"`
}

func unanswered(reports []*pb.RulesReport) []jsonUnanswered {
	failed := lists.Filter(reports, func(r *pb.RulesReport) bool { return r.GetError() != "" })
	return listOf(failed, func(r *pb.RulesReport) jsonUnanswered { return jsonUnanswered{r.GetNode(), r.GetError()} })
}

// ownRules lists the values of a key in the nodes' own settings.
func ownRules(reports []*pb.RulesReport, tree, key string) (rows []jsonRule) {
	for _, r := range reports {
		for _, value := range rules.FromProto(rules.Find(r.GetOwn(), tree).GetRules())[key] {
			i := slices.IndexFunc(rows, func(row jsonRule) bool { return row.Value == value })
			if i < 0 {
				i, rows = len(rows), append(rows, jsonRule{Tree: tree, Key: key, Value: value, From: "node"})
			}
			rows[i].Nodes = append(rows[i].Nodes, r.GetNode())
		}
	}
	return rows
}

func treeRuleRows(res *pb.RulesResponse, tree string) (rows []jsonRule) {
	cluster, keys := rules.Of(res.GetRules(), tree), rules.Keys()
	keys = lists.AppendNew(keys, slices.Sorted(maps.Keys(cluster))...) // a newer version may have set others
	nodes := lists.Count(res.GetReports(), func(r *pb.RulesReport) bool { return rules.Find(r.GetOwn(), tree) != nil })
	for _, key := range keys {
		values, from := cluster[key], "cluster"
		if rules.IsSafeguard(key) && !rules.Chosen(res.GetHistory(), tree, key) {
			from = "default"
		}
		own := ownRules(res.GetReports(), tree, key)
		if values == nil && lists.Sum(own, func(r jsonRule) int { return len(r.Nodes) }) < max(1, nodes) { // the default counts somewhere
			values, from = rules.Defaults()[key], "default"
		}
		for _, value := range values {
			rows = append(rows, jsonRule{Tree: tree, Key: key, Value: value, From: from})
		}
		rows = append(rows, own...)
	}
	return rows
}

func (a *app) showRules(res *pb.RulesResponse, only string) error {
	all := []jsonRule{}
	var overruled []jsonOverruled
	for _, tree := range res.GetTrees() {
		if only == "" || tree == only {
			all = append(all, treeRuleRows(res, tree)...)
			overruled = append(overruled, overruledPatterns(res.GetReports(), tree, rules.Of(res.GetRules(), tree))...)
		}
	}
	missing := unanswered(res.GetReports())
	tableOf(a.textOut(), all, []string{"TREE", "RULE", "VALUE", "FROM"}, func(r jsonRule) []string {
		if r.Nodes != nil {
			r.From = "own settings of " + text.Some(r.Nodes, maxRuleNodes)
		}
		return []string{r.Tree, text.Printable(r.Key), text.Printable(r.Value), r.From}
	})
	a.showOverruled(overruled)
	for _, m := range missing {
		fmt.Fprintf(a.textOut(), "no full answer from %s: %s\n", m.Node, m.Why)
	}
	return a.printFacts(struct {
		Version    uint64           `json:"version"`
		Rules      []jsonRule       `json:"rules"`
		Unanswered []jsonUnanswered `json:"unanswered"`
		Overruled  []jsonOverruled  `json:"overruled,omitempty"`
	}{res.GetRules().GetVersion(), all, missing, overruled})
}

// maxRuleNodes is how many nodes a line names.
const maxRuleNodes = 8

// jsonRuleChange is one entry of the history of the rules.
type jsonRuleChange struct {
	Version uint64    `json:"version"`
	Time    time.Time `json:"time"`
	Tree    string    `json:"tree"`
	Author  string    `json:"author"`
	Node    string    `json:"node"`
	Changes []string  `json:"changes"`
	Rules   rules.Set `json:"rules"` // after the change
}

func (a *app) rulesLogCmd() *cobra.Command {
	var tree string
	cmd := &cobra.Command{
		Use:     "log",
		Short:   "List the changes of the cluster's rules",
		Long:    "List who changed the cluster's rules, when and how, the newest change first.\nThe cluster keeps the last 1,000 changes.",
		Example: "  gatesync rules log --tree server",
	}
	cmd.Flags().StringVar(&tree, "tree", "", "only this tree")
	cmd.RunE = runOn(a.readCurrentNode, func(ctx context.Context, c pb.LocalClient, _ []string) error {
		res, err := readRules(ctx, c, tree, &pb.RulesRequest{History: true})
		if err != nil {
			return err
		}
		return a.showRuleChanges(res.GetHistory(), tree)
	})
	return a.jsonFlag(cmd)
}

func (a *app) showRuleChanges(history []*pb.RuleChange, tree string) error {
	all := []jsonRuleChange{}
	for _, c := range slices.Backward(history) {
		if put := c.GetPut(); tree == "" || put.GetTree() == tree {
			after := rules.FromProto(put.GetRules())
			all = append(all, jsonRuleChange{
				Version: c.GetVersion(), Time: time.Unix(0, c.GetTimeNs()).UTC(), Tree: put.GetTree(), Author: put.GetAuthor(), Node: put.GetNode(),
				Changes: rules.Diff(rules.FromProto(c.GetBefore()), after), Rules: after,
			})
		}
	}
	if len(all) == 0 {
		fmt.Fprintln(a.textOut(), "no rule has been set; `gatesync rules set` sets one")
	}
	for _, c := range all {
		fmt.Fprintf(a.textOut(), "version %d  %s  tree %s  by %s on %s\n  %s\n",
			c.Version, stamp(c.Time.UnixNano()), c.Tree, c.Author, c.Node, strings.Join(c.Changes, "\n  "))
	}
	return a.printFacts(all)
}
