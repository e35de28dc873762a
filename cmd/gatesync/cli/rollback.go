package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) rollbackCmd() *cobra.Command {
	var tree string
	var how commitFlags
	cmd := &cobra.Command{
		Use:   "rollback REV|TIME [PATH…]",
		Short: "Bring back a tree, a folder or a file as of an earlier revision",
		Long: `Bring back a tree as it was at a revision or a time, on all nodes: what was changed
or deleted since comes back, and what was added goes. With PATH it is only what is
at or below it. To undo one revision and keep later work, use ` + "`gatesync revert`" + `.

` + pathHelp + `

This is a new revision: all of it is committed, or nothing. The files get new
times, so that gateways load them again. It prints the command that undoes it.
Paths that the tree ignores stay as they are.

--dry-run only lists what would change, and the exit code is 3 if anything would.`,
		Example: `  gatesync rollback --data-dir /var/lib/gatesync --dry-run 1234
  gatesync rollback --data-dir /var/lib/gatesync '10 minutes ago' conf/routes.xml
  gatesync rollback --data-dir /var/lib/gatesync 1234 -m "orders answered 500"`,
		Args: someArgs("REV|TIME"),
	}
	cmd.Flags().StringVar(&tree, "tree", "", "the tree, if several could be meant")
	how.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at, err := parsePoint(args[0])
		if err != nil {
			return usage(cmd, err)
		}
		if at.Newest() {
			return usage(cmd, errors.New("name an earlier revision or time"))
		}
		if err := how.check(cmd); err != nil {
			return err
		}
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			daemon := a.client(c)
			edit, err := daemon.Rollback(cmd.Context(), tree, at, args[1:], how.Timeout)
			if err != nil {
				return err
			}
			differs := fmt.Sprintf("differs from revision %d", edit.To)
			return editCommand{app: a, daemon: daemon, edit: edit, how: how.CommitOptions, differs: differs}.run(cmd.Context())
		})
	}
	return a.jsonFlag(cmd)
}
