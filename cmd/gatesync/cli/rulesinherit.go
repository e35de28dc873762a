package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/command/whichtree"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

func (a *app) rulesInheritCmd() *cobra.Command {
	var f ruleFlags
	cmd := &cobra.Command{
		Use:   "inherit [KEY...]",
		Short: "Drop this node's own rules, so that the cluster's count",
		Long: `Remove rules of a tree from this node's gatesync.yaml, and reload it. Without KEY, the
command removes the keys and the ignore patterns that the cluster sets, too. The key
"ignore" removes all own patterns, and ignore=PATTERN removes one. A node's guard
limits are the same for all its trees. The daemon must run.

--node and --all need --dry-run, because a node's own ignore patterns may keep its
secrets from the other members.`,
		Example: "  gatesync rules inherit --tree server --dry-run\n  gatesync rules inherit --tree server preset",
	}
	f.add(cmd)
	var on nodeChoice
	on.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if on.all && !f.dryRun {
			return usage(cmd, errors.New("--all "+onlyReads+": run the command without it on each machine, or add --dry-run"))
		}
		if !a.isHere(on) && !f.dryRun {
			return usage(cmd, fmt.Errorf("%w, or add --dry-run", errOwnSettings))
		}
		if f.tree != "" {
			on.trees = []string{f.tree}
		} else if on.all {
			if err := a.chooseForAll(cmd, &f); err != nil {
				return err
			}
		}
		return a.onNodes(cmd.Context(), on, a.runningNode, func(ctx context.Context, a *app, c pb.LocalClient) error {
			return a.inheritRules(ctx, cmd, c, f, args)
		})
	}
	return a.jsonFlag(cmd)
}

// chooseForAll chooses the tree on this node, so that all nodes take the same one and a doubt is printed once.
// It returns no other error, because each node then reports its own.
func (a *app) chooseForAll(cmd *cobra.Command, f *ruleFlags) error {
	err := a.runningNode(cmd.Context(), func(ctx context.Context, c pb.LocalClient) error {
		_, err := f.read(ctx, cmd, a.client(c), &pb.RulesRequest{})
		return err
	})
	if errors.As(err, new(*whichtree.Doubt)) {
		return err
	}
	return nil
}

func (a *app) inheritRules(ctx context.Context, cmd *cobra.Command, c pb.LocalClient, f ruleFlags, args []string) error {
	res, err := f.read(ctx, cmd, a.client(c), &pb.RulesRequest{Ask: &pb.ReportRulesRequest{}, OnlySelf: true})
	if err != nil {
		return err
	}
	own, err := a.nodeRules(res, f.tree)
	if err != nil {
		return err
	}
	cluster := rules.Of(res.GetRules(), f.tree)
	rest, err := remainingRules(cluster, own, args)
	if err != nil {
		return usage(cmd, err)
	}
	ask := &pb.ReportRulesRequest{Preview: &pb.RuleSet{Tree: f.tree, Rules: cluster.Proto()}, PreviewOwn: &pb.RuleSet{Rules: rest.Proto()}}
	if res, err = c.Rules(ctx, &pb.RulesRequest{Ask: ask, OnlySelf: true}); err != nil {
		return err
	}
	change := newRulesChange(f.tree, own, rest, res.GetReports())
	a.showRulesPreview(change, f.dryRun)
	if f.dryRun {
		return a.printFacts(change)
	}
	if change.Written = len(change.Changes) > 0; change.Written {
		if err := a.dropOwnRules(ctx, f.tree, own, rest); err != nil {
			return err
		}
		fmt.Fprintln(a.textOut(), "gatesync.yaml was changed and reloaded")
	}
	if res, err = c.Rules(ctx, &pb.RulesRequest{Ask: &pb.ReportRulesRequest{}, OnlySelf: true}); err != nil {
		return err
	}
	for _, r := range res.GetReports() {
		now := rules.FromProto(rules.Find(r.GetOwn(), f.tree).GetRules())
		if wanted, _ := remainingRules(cluster, now, args); len(rules.Diff(now, wanted)) > 0 {
			err = errors.New("the daemon still has own rules: run `gatesync config reload`; `gatesync config` shows if a variable sets them")
		}
	}
	return errors.Join(a.printFacts(change), err)
}

// nodeRules returns the own rules of a tree: those in this node's settings file, or those that another node has reported.
func (a *app) nodeRules(res *pb.RulesResponse, name string) (own rules.Set, err error) {
	if a.otherNode != "" {
		for _, r := range res.GetReports() {
			if r.GetError() != "" {
				return nil, errors.New(r.GetError())
			}
			own = rules.FromProto(rules.Find(r.GetOwn(), name).GetRules())
		}
		return own, nil
	}
	cfg, err := config.Load(a.dataDir, config.Source{})
	if err != nil {
		return nil, err
	}
	tree, err := oneTree(cfg.Trees, name)
	if err != nil {
		return nil, fmt.Errorf("this node does not have tree %s: %w", name, err)
	}
	return rules.Own(cfg.Guard, tree), nil
}

// remainingRules returns the own rules that are left after the arguments of `rules inherit`.
func remainingRules(cluster, own rules.Set, args []string) (rest rules.Set, err error) {
	if len(args) == 0 {
		return rules.Inherit(cluster, own), nil
	}
	rest = own
	for _, arg := range args {
		if pattern, ok := strings.CutPrefix(arg, "ignore="); ok {
			rest, err = rest.Edit([]string{"ignore-=" + pattern})
		} else {
			rest, err = rest.Without([]string{arg})
		}
		if err != nil {
			return nil, err
		}
	}
	return rest, nil
}

// dropOwnRules removes from the settings what rest lacks, and makes the daemon reload them.
func (a *app) dropOwnRules(ctx context.Context, tree string, own, rest rules.Set) (err error) {
	for _, key := range rules.Keys() {
		setting := "trees." + tree + "." + key
		if key == rules.DeleteCount || key == rules.DeletePercent {
			setting = key
		}
		switch {
		case slices.Equal(own[key], rest[key]):
		case len(rest[key]) == 0:
			err = config.Unset(a.dataDir, setting)
		default:
			err = config.Set(a.dataDir, setting, strings.Join(rest[key], "\n"))
		}
		if err != nil {
			return err
		}
	}
	if _, err := a.settings(ctx, true); err != nil {
		return fmt.Errorf("gatesync.yaml was changed, but the daemon did not reload it: %w", err)
	}
	return nil
}
