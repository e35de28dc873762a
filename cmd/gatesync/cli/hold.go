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
		Short: "Hold a tree on this node at a revision, for maintenance",
		Long: `Hold a tree on this node at its current revision, or let it advance to a later
revision and stop there. The tree then receives no changes from other nodes, and
local edits wait. The gateway keeps serving, and ` + "`gatesync status`" + ` shows the hold.
The hold survives a restart of the daemon; --end releases it.

You cannot hold a tree at an earlier revision.`,
		Example: `  gatesync hold --data-dir /var/lib/gatesync server
  gatesync hold --data-dir /var/lib/gatesync --end server`,
		Args: exactArgs("TREE[@REVISION]"),
	}
	cmd.Flags().BoolVar(&end, "end", false, "release the hold")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		tree, at, named := strings.Cut(args[0], "@")
		req := &pb.HoldTreeRequest{Tree: tree, End: end}
		if named {
			rev, err := strconv.ParseUint(at, 10, 64)
			if err != nil || rev == 0 || end {
				return usage(cmd, fmt.Errorf("%s: expected TREE or TREE@REVISION, like server@1234; --end takes no revision", args[0]))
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
				fmt.Fprintf(a.Stdout, "tree %s is held at revision %s; `gatesync hold --end %s` releases it\n",
					tree, text.Count(res.GetRevision()), tree)
			case res.GetRevision() == 0:
				fmt.Fprintf(a.Stdout, "tree %s was not held\n", tree)
			default:
				fmt.Fprintf(a.Stdout, "tree %s receives changes again; it was held at revision %s\n", tree, text.Count(res.GetRevision()))
			}
			return nil
		})
	}
	return a.jsonFlag(cmd)
}
