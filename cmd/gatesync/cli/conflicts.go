package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/client"
	"github.com/gatesync/gatesync/internal/diagnosis"
	"github.com/gatesync/gatesync/internal/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) conflictsCmd() *cobra.Command {
	var on nodeChoice
	cmd := &cobra.Command{
		Use:   "conflicts",
		Short: "List, show, restore or drop saved conflicts",
		Long: `When two nodes change the same path at the same time, the change that is committed
first wins on all nodes. The other version is saved as a conflict on the node where
it was written, outside the tree, until you restore or drop it.

In the data directory of a push target (see ` + "`gatesync receive`" + `), the conflicts are
the local files that pushes have replaced.`,
		Example: `  gatesync conflicts --data-dir /var/lib/gatesync
  gatesync conflicts --data-dir /var/lib/gatesync show ID > mine.xml
  gatesync conflicts --data-dir /var/lib/gatesync restore ID
  gatesync conflicts --data-dir /var/lib/gatesync drop --all
  gatesync conflicts --all
  gatesync conflicts restore ID --node gw2`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.listConflicts(cmd, on) },
	}
	a.jsonFlag(cmd)
	ls := a.jsonFlag(&cobra.Command{
		Use: "list", Short: "List the saved conflicts", Args: noArgs,
		Long: `List the conflicts saved on a node: id, tree, path, size, and the revision
that won.`,
		Example: "  gatesync conflicts list --json",
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.listConflicts(cmd, on) },
	})
	show := &cobra.Command{
		Use: "show ID", Short: "Print the content of a saved conflict", Args: exactArgs("ID"),
		Long:    "Print the saved content unchanged, so that you can compare it or store it elsewhere.",
		Example: "  gatesync conflicts show ID | diff - /opt/gateway/conf/api.xml",
		RunE: func(cmd *cobra.Command, args []string) error {
			if target.IsTarget(a.dataDir) && a.isHere(on) {
				return target.KeptContent(a.dataDir, args[0], unescaped(a.Stdout))
			}
			return a.onNodes(cmd.Context(), on, a.readOwnNode, func(ctx context.Context, a *app, c pb.LocalClient) error {
				stream, err := c.Content(ctx, &pb.ContentRequest{Conflict: args[0]})
				return a.adviseUnknownConflict(client.Each(stream, err, func(m *pb.ContentChunk) error {
					_, err := unescaped(a.Stdout).Write(m.GetData())
					return err
				}))
			})
		},
	}
	on.flags(cmd)
	on.flags(ls)
	on.nodeFlag(show)
	cmd.AddCommand(ls, show,
		a.resolveConflicts("restore", "Restore saved conflicts to the tree, as new edits", "restored",
			`Write the saved content to its path in the node's tree. Like any other edit, it
is replicated to all nodes. The content that it replaces stays in the history.`),
		a.resolveConflicts("drop", "Delete saved conflicts", "dropped",
			"Delete the saved content. The trees do not change."))
	return cmd
}

func (a *app) resolveConflicts(action, short, done, long string) *cobra.Command {
	var all bool
	var on nodeChoice
	cmd := &cobra.Command{
		Use: action + " ID…", Short: short, Long: long,
		Example: fmt.Sprintf("  gatesync conflicts %s ID\n  gatesync conflicts %s --all", action, action),
	}
	cmd.Flags().BoolVar(&all, "all", false, "all conflicts of the node")
	cmd.Flags().BoolVar(&on.all, "all-nodes", false, "with --all: those of all nodes")
	on.nodeFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if all == (len(args) > 0) {
			return usage(cmd, errors.New("name the conflicts by id, or use --all"))
		}
		if on.all && (!all || on.node != "") {
			return usage(cmd, errors.New("--all-nodes needs --all, and takes no --node"))
		}
		if target.IsTarget(a.dataDir) && a.isHere(on) {
			return a.dropKept(action, args, all)
		}
		resolve := func(ctx context.Context, a *app, c pb.LocalClient) error {
			res, err := c.Conflicts(ctx, &pb.ConflictsRequest{Action: action, Ids: args, All: all})
			if err != nil {
				return a.adviseUnknownConflict(err)
			}
			if a.json {
				return a.printJSON(newJSONConflicts(res.GetConflicts()))
			}
			if len(res.GetConflicts()) == 0 {
				fmt.Fprintln(a.Stdout, "no conflicts")
			}
			for _, x := range res.GetConflicts() {
				fmt.Fprintf(a.Stdout, "%s %s  %s\n", done, x.GetId(), text.Path(string(x.GetPath())))
			}
			return nil
		}
		if action == "drop" {
			return a.onNodes(cmd.Context(), on, a.readOwnNode, resolve)
		}
		return a.onNodes(cmd.Context(), on, a.changeNode, resolve)
	}
	return a.jsonFlag(cmd)
}

func (a *app) listConflicts(cmd *cobra.Command, on nodeChoice) error {
	if target.IsTarget(a.dataDir) && a.isHere(on) {
		return a.listKept()
	}
	return a.onNodes(cmd.Context(), on, a.readOwnNode, func(ctx context.Context, a *app, c pb.LocalClient) error {
		res, err := c.Conflicts(ctx, &pb.ConflictsRequest{Action: "list"})
		if err != nil {
			return err
		}
		all := res.GetConflicts()
		if a.json {
			return a.printJSON(newJSONConflicts(all))
		}
		if len(all) == 0 {
			if fmt.Fprintln(a.Stdout, "no conflicts"); a.isHere(on) {
				a.pointToOthers(ctx, c, diagnosis.MemberConflicts, "gatesync conflicts --all")
			}
			return nil
		}
		rows := [][]string{{"ID", "TREE", "TIME", "WINNER", "SIZE", "PATH"}}
		for _, x := range all {
			winner := "the cluster" // no revision has the path
			if x.GetWinner() > 0 {
				winner = "revision " + text.Count(x.GetWinner())
			}
			rows = append(rows, []string{x.GetId(), x.GetTree(), stamp(x.GetTimeNs()), winner,
				text.Size(x.GetLost().GetSize()), text.Path(string(x.GetPath()))})
		}
		table(a.Stdout, rows)
		fmt.Fprintln(a.Stderr, a.advise(
			"\n`gatesync conflicts show ID` prints the content; `restore ID` restores it as a new edit; `drop ID` deletes it"))
		return nil
	})
}

// jsonConflict is the JSON of a conflict.
type jsonConflict struct {
	ID   string `json:"id"`
	Tree string `json:"tree"`
	jsonPath
	Time   time.Time `json:"time"`
	Winner uint64    `json:"winner"`
	Size   int64     `json:"size"`
	Why    string    `json:"why,omitempty"`
}

func newJSONConflicts(all []*pb.Conflict) []jsonConflict {
	rows := []jsonConflict{}
	for _, x := range all {
		rows = append(rows, jsonConflict{
			ID: x.GetId(), Tree: x.GetTree(), jsonPath: newJSONPath(x.GetPath()), Time: time.Unix(0, x.GetTimeNs()).UTC(),
			Winner: x.GetWinner(), Size: x.GetLost().GetSize(), Why: x.GetWhy(),
		})
	}
	return rows
}
