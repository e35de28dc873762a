package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/history"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) rollbackCmd() *cobra.Command {
	var tree string
	var how commitFlags
	cmd := &cobra.Command{
		Use:   "rollback REV|TIME [PATH…]",
		Short: "Return a tree, a folder or a file to an earlier revision",
		Long: `Return a tree on all nodes to its state at a revision or a time. Changed and
deleted files come back, and files added since are deleted. With PATH, only that
file or folder changes. To undo one revision and keep later changes, use
` + "`gatesync revert`" + `.

Without --tree, it takes the tree of PATH, of the revision, or of the current
directory. If it could mean two trees, it changes nothing and asks.

` + pathHelp + "\n\n" + nameHelp + `

The rollback is committed as one new revision, and the command prints how to undo
it. The files get a new modification time, so that gateways reload them.
Ignored paths are not touched.

--dry-run only lists the changes, and exits with code 3 if there are any.`,
		Example: `  gatesync rollback --dry-run 1234
  gatesync rollback '10 minutes ago' ` + exampleAPI + `
  gatesync rollback 1234 -m "orders answered 500"`,
		Args: someArgs("REV|TIME"),
	}
	cmd.Flags().StringVar(&tree, "tree", "", treeUsage)
	how.undoFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at, err := history.ParsePoint(args[0], time.Now())
		if err != nil {
			return usage(cmd, err)
		}
		if at.Newest() {
			return usage(cmd, errors.New("name an earlier revision or time"))
		}
		return a.editNode(cmd.Context(), how.DryRun, func(ctx context.Context, c pb.LocalClient) error {
			daemon := a.client(c)
			edit, err := daemon.Rollback(ctx, tree, at, args[1:], how.Timeout)
			if err != nil {
				return err
			}
			differs := fmt.Sprintf("differs from revision %d", edit.To)
			return editCommand{app: a, daemon: daemon, edit: how.undo(edit), how: how.CommitOptions, differs: differs}.run(ctx)
		})
	}
	return a.jsonFlag(cmd)
}
