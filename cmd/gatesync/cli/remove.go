package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) removeCmd() *cobra.Command {
	var force, untrusted bool
	cmd := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a member from the cluster for good",
		Long: `Remove a member, by name or id. The other members refuse its connections, and it
no longer counts for the quorum. Its trees stay as they are. It can come back as
a new member, with ` + "`gatesync join … --again`" + ` on its data directory. All join tokens
are revoked.

Each data directory holds the key of the cluster's CA. If the node's machine or
its data directory may be in wrong hands, use --untrusted: it also replaces the
CA, and the old key is worth nothing afterwards. Members that are down at that
time have to come back with ` + "`gatesync join … --again`" + `.

The removal is refused if the other voters would then have no quorum, or would
not have all content.`,
		Example: "  gatesync remove --data-dir /var/lib/gatesync gw3\n  gatesync remove --data-dir /var/lib/gatesync --untrusted gw3",
		Args:    exactArgs("NODE"),
	}
	cmd.Flags().BoolVar(&force, "force", false, "even if nothing can be committed afterwards")
	cmd.Flags().BoolVar(&untrusted, "untrusted", false, "also replace the CA, because others may have the node's data directory")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			res, err := c.RemoveNode(cmd.Context(), &pb.RemoveNodeRequest{Node: args[0], Force: force})
			if err != nil {
				return err
			}
			if open := res.GetOpenTokens(); open > 0 {
				fmt.Fprintf(a.Stderr, "%s made before can still let a node in, because members of an older version cannot revoke them: `gatesync token list` says until when\n", text.Plural(int(open), "join token"))
			}
			if untrusted {
				if err := a.client(c).ReplaceCA(cmd.Context()); err != nil {
					return fmt.Errorf("%s is removed, but its key of the CA is still good: %w", args[0], err)
				}
			}
			if a.json {
				return a.printJSON(map[string]string{"removed": res.GetId()})
			}
			fmt.Fprintf(a.Stdout, "removed %s (%s)\n", args[0], res.GetId())
			return nil
		})
	}
	return a.jsonFlag(cmd)
}
