package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) rotateCACmd() *cobra.Command {
	var finish bool
	timeout := time.Minute
	cmd := &cobra.Command{
		Use:   "rotate-ca",
		Short: "Replace the cluster's CA, without a restart",
		Long: `Replace the CA that signs the nodes' certificates. First all members trust both
CAs. Then the new CA signs, and every node renews its certificate. At the end
the old CA is removed, and its certificates are refused. Nothing restarts and no
write fails. The leader does this, and a new leader continues it.
` + "`gatesync status`" + ` shows the progress.

A member that is down delays only the last step, because it comes back with its
old certificate and renews it. --finish removes the old CA without waiting for
it. That member then has to come back with ` + "`gatesync join … --again`" + `. With your
own PKI this command is not needed: change the files, and the daemon reads them
again.`,
		Example: `  gatesync rotate-ca --data-dir /var/lib/gatesync
  gatesync rotate-ca --data-dir /var/lib/gatesync --finish`,
		Args: noArgs,
	}
	cmd.Flags().BoolVar(&finish, "finish", false, "remove the old CA although members that are down have no certificate of the new one")
	durationVar(cmd.Flags(), &timeout, "timeout", "how long to wait for the end; 0 does not wait")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			res, err := c.RotateCA(cmd.Context(), &pb.RotateCARequest{Finish: finish})
			if err != nil {
				return err
			}
			if timeout > 0 {
				if err := a.client(c).AwaitCA(cmd.Context(), timeout); err != nil {
					return err
				}
			}
			if a.json {
				return a.printJSON(map[string]string{"from": res.GetFrom(), "to": res.GetTo()})
			}
			done := "the CA is replaced"
			if timeout <= 0 {
				done = "the CA is being replaced"
			}
			fmt.Fprintf(a.Stdout, "%s\n  old: %s\n  new: %s\n", done, res.GetFrom(), res.GetTo())
			return nil
		})
	}
	return a.jsonFlag(cmd)
}
