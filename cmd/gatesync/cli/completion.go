package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

const (
	completionTimeout = 2 * time.Second
	offeredRevisions  = 20
)

// offerValues registers the completion of flags and arguments, for a command and those below it.
func (a *app) offerValues(cmd *cobra.Command) {
	path := strings.TrimPrefix(cmd.CommandPath(), "gatesync ")
	for kind, places := range map[string][]string{
		"gateway":  {"--gateway"},
		"preset":   {"--preset", "preset"},
		"node":     {"--node", "remove", "promote", "demote", "transfer"},
		"tree":     {"--tree", "hold", "trees remove"},
		"setting":  {"config get", "config set", "config unset"},
		"rule":     {"rules set", "rules unset", "rules inherit"},
		"revision": {"--revision", "show", "diff", "revert", "rollback"},
		"held":     {"approve", "restore", "retry"},
	} {
		for _, place := range places {
			if name, ok := strings.CutPrefix(place, "--"); ok {
				_ = cmd.RegisterFlagCompletionFunc(name, a.completion(kind, true)) // it fails if the command lacks the flag
			} else if place == path {
				cmd.ValidArgsFunction = a.completion(kind, kind == "held" || kind == "rule")
			}
		}
	}
	for _, sub := range cmd.Commands() {
		a.offerValues(sub)
	}
}

// completion offers one kind of value, anywhere or only as the first argument.
func (a *app) completion(kind string, anywhere bool) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 && !anywhere || strings.HasPrefix(typed, "/") { // the shell completes files
			return nil, cobra.ShellCompDirectiveDefault
		}
		unfit := func(value string) bool { return !strings.HasPrefix(value, typed) || strings.Contains(value, "\n") }
		return slices.DeleteFunc(a.values(cmd, kind), unfit), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
	}
}

// values lists the values of one kind. An error leaves the list empty, because a shell cannot show it.
func (a *app) values(cmd *cobra.Command, kind string) (values []string) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	tree, _ := cmd.Flags().GetString("tree")
	node, _ := cmd.Flags().GetString("node")
	switch kind {
	case "gateway":
		return kinds.Names()
	case "preset":
		return manifest.Presets()
	case "rule":
		return rules.Keys()
	case "setting":
		s, _ := a.settings(ctx, false)
		return listOf(s.InForce, func(s config.Setting) string { return s.Key })
	case "tree":
		cfg, _ := a.configInForce(ctx)
		return listOf(cfg.Trees, func(t config.Tree) string { return t.Name })
	case "node":
		s, _ := a.daemonStatus(ctx)
		return slices.Sorted(maps.Values(memberNames(s)))
	case "revision":
		_ = a.withLocal(ctx, func(c pb.LocalClient) error {
			return a.client(c).Commits(ctx, &pb.LogRequest{Tree: tree, Limit: offeredRevisions, Paths: true}, func(c manifest.Commit) error {
				values = append(values, fmt.Sprintf("%d\t%s", c.Revision, summarize(c.Changes, false)))
				return nil
			})
		})
	case "held":
		_ = a.onNodes(ctx, nodeChoice{node: node}, a.runningNode, func(ctx context.Context, _ *app, c pb.LocalClient) error {
			res, err := c.Held(ctx, &pb.HeldRequest{})
			values = lists.Collect(res.GetItems(), func(x *pb.HeldItem) (string, bool) {
				return string(x.GetPath()), tree == "" || tree == x.GetTree()
			})
			return err
		})
	}
	return values
}
