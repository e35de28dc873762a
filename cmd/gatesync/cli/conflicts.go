package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

func (a *app) conflictsCmd() *cobra.Command {
	var on nodeChoice
	cmd := &cobra.Command{
		Use:   "conflicts",
		Short: "List, show, replicate or delete saved copies",
		Long: `A saved copy is content that gatesync has replaced and that no revision has, such as
a discarded change or a file from before a join. It is kept outside the tree, and
only on the node where it was written.

When two nodes change the same path at the same time, the change that is committed
first wins on all nodes. The saved copy of the other one is called a conflict.

In the data directory of a push target (see ` + "`gatesync receive`" + `), the saved copies are
the local files that pushes or ` + "`gatesync rsync`" + ` have replaced or deleted.`,
		Example: `  gatesync conflicts
  gatesync conflicts show ID > mine.xml
  gatesync conflicts restore ID
  gatesync conflicts drop --all
  gatesync conflicts --all
  gatesync conflicts restore ID --node gw2`,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.listConflicts(cmd, on) },
	}
	ls := a.jsonFlag(&cobra.Command{
		Use: "list", Short: "List the saved copies",
		Long: `List the saved copies of a node: id, tree, path, size, and why each
was kept.`,
		Example: "  gatesync conflicts list --json",
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.listConflicts(cmd, on) },
	})
	show := &cobra.Command{
		Use: "show ID", Short: "Print the content of a saved copy",
		Long: "Print the content unchanged, so that you can compare it or store it elsewhere.\n" +
			`--json prints it in the field "content_base64".`,
		Example: "  gatesync conflicts show ID | diff - orders.xml",
		RunE: func(cmd *cobra.Command, args []string) error {
			if target.IsTarget(a.dataDir) && a.isHere(on) {
				return a.printContent(func(w io.Writer) error { return target.KeptContent(a.dataDir, args[0], w) })
			}
			return a.onNodes(cmd.Context(), on, a.readOwnNode, func(ctx context.Context, a *app, c pb.LocalClient) error {
				req := &pb.ContentRequest{Conflict: args[0]}
				return a.adviseUnknownConflict(a.printContent(func(w io.Writer) error { return a.client(c).CopyContent(ctx, req, w) }))
			})
		},
	}
	on.flags(cmd)
	on.flags(ls)
	on.treeFlag(cmd)
	on.treeFlag(ls)
	on.nodeFlag(a.jsonFlag(show))
	cmd.AddCommand(ls, show,
		a.resolveConflicts("restore", "Send saved copies to all nodes, as new edits", "put back",
			`Write a saved copy to its path in the node's tree. The command makes missing
folders, commits the file, and waits for the gateways as `+"`gatesync publish`"+` does.
The content that it replaces stays in the history. A copy that cannot be written is
listed and kept, and does not stop the others.
This is the opposite of `+"`gatesync restore`"+`, which discards a local change.

With the --data-dir of `+"`gatesync rsync`"+`, put its files back. ID may name a whole run.`),
		a.resolveConflicts("drop", "Delete saved copies", "dropped",
			"Delete the saved copies. The trees do not change."))
	return a.jsonFlag(cmd)
}

func (a *app) resolveConflicts(action, short, done, long string) *cobra.Command {
	var all bool
	var on nodeChoice
	cmd := &cobra.Command{
		Use: action + " ID…", Short: short, Long: long,
		Example: fmt.Sprintf("  gatesync conflicts %s ID\n  gatesync conflicts %s --all", action, action),
	}
	cmd.Flags().BoolVar(&all, "all", false, "all saved copies of the node")
	cmd.Flags().BoolVar(&on.all, "all-nodes", false, "with --all: those of all nodes")
	on.nodeFlag(cmd)
	on.treeFlag(cmd)
	timeout := 30 * time.Second
	if action == "restore" {
		boundedVar(cmd.Flags(), &timeout, time.Nanosecond, "timeout", "how long to wait for the gateways")
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if all == (len(args) > 0) {
			return usage(cmd, errors.New("name the saved copies by id, or use --all"))
		}
		if on.trees != nil && !all {
			return usage(cmd, errors.New("--tree needs --all, because an id names one saved copy"))
		}
		if on.all && (!all || on.node != "") {
			return usage(cmd, errors.New("--all-nodes needs --all, and takes no --node"))
		}
		if target.IsTarget(a.dataDir) && a.isHere(on) {
			return a.resolveKept(cmd.Context(), action, done, args, on)
		}
		resolve := func(ctx context.Context, a *app, c pb.LocalClient) error {
			req := &pb.ConflictsRequest{Action: action, Ids: args, All: all}
			if on.trees != nil {
				copies, err := savedCopies(ctx, c, on)
				if err != nil {
					return err
				}
				req = &pb.ConflictsRequest{Action: action, Ids: listOf(copies, (*pb.Conflict).GetId)}
			}
			if !a.noDaemon { // otherwise a resync follows
				req.TimeoutNs = int64(timeout)
			}

			res, err := c.Conflicts(ctx, req)
			if err != nil {
				return a.adviseUnknownConflict(err)
			}
			if len(res.GetConflicts())+len(res.GetFailed()) == 0 {
				fmt.Fprintln(a.textOut(), "no saved copies")
			}
			for _, x := range res.GetConflicts() {
				fmt.Fprintf(a.textOut(), "%s %s  %s\n", done, x.GetId(), text.Path(string(x.GetPath())))
			}

			failure := client.RestoreError(res, timeout)
			if failure == nil {
				for _, outcome := range res.GetOutcomes() {
					fmt.Fprintln(a.textOut(), appliedLine(outcome))
				}
			}
			return errors.Join(failure, a.printFacts(listOf(res.GetConflicts(), newJSONConflict)))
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
		return a.listKept(on)
	}
	return a.onNodes(cmd.Context(), on, a.readOwnNode, func(ctx context.Context, a *app, c pb.LocalClient) error {
		all, err := savedCopies(ctx, c, on)
		if err != nil {
			return err
		}
		facts := listOf(all, newJSONConflict)
		if len(all) == 0 {
			if fmt.Fprintln(a.textOut(), "no saved copies"); a.isHere(on) && on.trees == nil {
				a.pointToOthers(ctx, c, func(m status.MemberStatus) bool { return m.Conflicts > 0 }, "gatesync conflicts --all")
			}
			return a.printFacts(facts)
		}
		tableOf(a.textOut(), all, []string{"ID", "TREE", "TIME", "REASON", "SIZE", "PATH"}, func(x *pb.Conflict) []string {
			return []string{x.GetId(), x.GetTree(), stamp(x.GetTimeNs()), copyReason(x),
				text.Size(x.GetLost().GetSize()), text.Path(string(x.GetPath()))}
		})
		fmt.Fprintln(a.textErr(), a.advise(adviceForCopies(all)))
		return a.printFacts(facts)
	})
}

// adviceForCopies names the commands for some saved copies. It offers no file from before a join to the cluster.
func adviceForCopies(all []*pb.Conflict) string {
	const show, drop = "\n`gatesync conflicts show ID` prints the content; ", "`conflicts drop ID` deletes it"
	const restore = "`conflicts restore ID` uses it on all nodes; "

	switch lists.Count(all, func(x *pb.Conflict) bool { return repair.ParseCopyReason(x.GetWhy()).WasFound() }) {
	case 0:
		return show + restore + drop
	case len(all):
		return show + drop
	}
	return show + restore + drop + "\na copy with the reason join or cluster_wins may be a stock file, which must not reach the other nodes"
}

// savedCopies lists the saved copies of a node in the chosen trees.
func savedCopies(ctx context.Context, c pb.LocalClient, on nodeChoice) ([]*pb.Conflict, error) {
	res, err := c.Conflicts(ctx, &pb.ConflictsRequest{Action: "list"})
	if err != nil {
		return nil, err
	}
	return inChosenTree(ctx, c, on, res.GetConflicts())
}

// copyReason says in a few words why a copy was saved.
func copyReason(x *pb.Conflict) string {
	switch why := repair.ParseCopyReason(x.GetWhy()); {
	case why.Source() != "":
		return string(why.Source())
	case why.Cause == repair.SavedFromLostLog:
		return "lost in a restore"
	case x.GetWinner() > 0:
		return "conflict with revision " + text.Count(x.GetWinner())
	}
	return "conflict"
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

func newJSONConflict(x *pb.Conflict) jsonConflict {
	return jsonConflict{
		ID: x.GetId(), Tree: x.GetTree(), jsonPath: newJSONPath(x.GetPath()), Time: time.Unix(0, x.GetTimeNs()).UTC(),
		Winner: x.GetWinner(), Size: x.GetLost().GetSize(), Why: x.GetWhy(),
	}
}
