package cli

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) actionsCmd() *cobra.Command {
	var on nodeChoice
	var limit uint32
	cmd := &cobra.Command{
		Use:   "actions",
		Short: "List who did what, by a command or on the status page",
		Long: `List what people have changed through a node, newest first: the command, its
result, the user, and the node or status page on which the user acted. An action is
recorded on the node that carries it out.

The user is the one that the kernel reports for the command. SUDO_USER is shown as
a claim beside it. The result "begun" means that the action still runs, or that the
daemon stopped before it ended.`,
		Example: `  gatesync actions --all
  gatesync actions --node gw2 --limit 0 --json`,
	}
	on.flags(cmd)
	cmd.Flags().Uint32VarP(&limit, "limit", "n", 50, "list at most this many; 0 lists all")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var mu sync.Mutex
		actions := []remote.Action{}
		collect := func(ctx context.Context, _ *app, c pb.LocalClient) error {
			list, err := client.Decode[[]remote.Action](c.Actions(ctx, &pb.ActionsRequest{Limit: limit}))
			mu.Lock()
			defer mu.Unlock()
			actions = append(actions, list...)
			return err
		}
		if !on.all {
			if err := a.onNodes(cmd.Context(), on, a.readOwnNode, collect); err != nil {
				return err
			}
			return a.showActions(actions)
		}
		results, err := a.askAll(cmd.Context(), nil, collect)
		if err != nil {
			return err
		}
		slices.SortStableFunc(actions, func(x, y remote.Action) int { return y.Time.Compare(x.Time) })
		if limit > 0 {
			actions = actions[:min(len(actions), int(limit))]
		}
		if err := a.showActions(actions); err != nil {
			return err
		}
		return a.reportFailures(results)
	}
	return a.jsonFlag(cmd)
}

func (a *app) showActions(actions []remote.Action) error {
	if len(actions) == 0 {
		return a.printResult(actions, "no actions\n")
	}
	tableOf(a.textOut(), actions, []string{"TIME", "NODE", "BY", "RESULT", "ACTION"}, func(x remote.Action) []string {
		return []string{stamp(x.Time.UnixNano()), x.Node, x.String(), x.Result, x.Command + because(x.Error)}
	})
	return a.printFacts(actions)
}

// recorded makes a command that needs no daemon record itself, unless the flag readOnly is set.
func (a *app) recorded(cmd *cobra.Command, readOnly string) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		dir := datadir.Dir(a.dataDir)
		if file, missing := dir.ReadNode(); missing == nil && cmd.Flag(readOnly).Value.String() == "false" {
			log := slog.New(slog.NewTextHandler(a.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
			journal := remote.Journal{Path: dir.Path("actions.log"), Node: file.Name, Logger: log}
			end := journal.Begin(a.actor(), cmd.Name()+optional(" %s", strings.Join(args, " ")))
			defer func() { end(err) }()
		}
		return run(cmd, args)
	}
	return cmd
}
