package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) holdCmd() *cobra.Command {
	var end bool
	cmd := &cobra.Command{
		Use:   "hold TREE[@REVISION]",
		Short: "Keep a tree of this node at a revision, for maintenance",
		Long: `Keep a tree of this node at the revision that it has, or let it go on up to a
later one and stop there. It then takes no changes of other nodes, and edits on
this node wait. The gateway goes on serving, and ` + "`gatesync status`" + ` says that the
tree is held. A restart of the daemon does not end it; --end does.

A tree does not go back to an earlier revision.`,
		Example: `  gatesync hold --data-dir /var/lib/gatesync server
  gatesync hold --data-dir /var/lib/gatesync --end server`,
		Args: exactArgs("TREE[@REVISION]"),
	}
	cmd.Flags().BoolVar(&end, "end", false, "take all changes again")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		tree, at, named := strings.Cut(args[0], "@")
		req := &pb.HoldTreeRequest{Tree: tree, End: end}
		if named {
			rev, err := strconv.ParseUint(at, 10, 64)
			if err != nil || rev == 0 || end {
				return usage(cmd, fmt.Errorf("%s: write a tree, or without --end a tree and the number of a revision, like server@1234", args[0]))
			}
			req.Revision = rev
		}
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			res, err := c.HoldTree(cmd.Context(), req)
			if err != nil {
				return err
			}
			if a.json {
				return a.printJSON(map[string]any{"tree": tree, "revision": res.GetRevision(), "held": !end})
			}
			switch {
			case !end:
				fmt.Fprintf(a.Stdout, "tree %s is held at revision %s; `gatesync hold --end %s` ends that\n", tree, text.Count(res.GetRevision()), tree)
			case res.GetRevision() == 0:
				fmt.Fprintf(a.Stdout, "tree %s was not held\n", tree)
			default:
				fmt.Fprintf(a.Stdout, "tree %s takes all changes again; it was held at revision %s\n", tree, text.Count(res.GetRevision()))
			}
			return nil
		})
	}
	return a.jsonFlag(cmd)
}
