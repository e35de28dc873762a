package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/node/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
)

func (a *app) drainCmd() *cobra.Command {
	var stay, undo bool
	delay := 10 * time.Second
	cmd := &cobra.Command{
		Use:   "drain",
		Short: "Take this gateway out of the load balancer, then stop the daemon",
		Long: `Make /readyz return 503, so that load balancers send no new requests to this
gateway. After the time given by --for, the daemon stops as on SIGTERM. The command
returns when the daemon has stopped.

With --stay the daemon keeps running and replicating, for example while you replace
the gateway. Use --undo or restart the daemon to end the drain. Interrupting the
command also ends it.`,
		Example: `  gatesync drain --data-dir /var/lib/gatesync --for 30s
  gatesync drain --data-dir /var/lib/gatesync --stay
  gatesync drain --data-dir /var/lib/gatesync --undo`,
		Args: noArgs,
	}
	durationVar(cmd.Flags(), &delay, "for", "time for load balancers to react before the daemon stops")
	cmd.Flags().BoolVar(&stay, "stay", false, "do not stop the daemon")
	cmd.Flags().BoolVar(&undo, "undo", false, "end the drain")
	cmd.MarkFlagsMutuallyExclusive("stay", "undo")
	cmd.MarkFlagsMutuallyExclusive("for", "stay")
	cmd.MarkFlagsMutuallyExclusive("for", "undo")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if delay < 0 {
			return usage(cmd, errors.New("--for must not be negative"))
		}
		begun := time.Now()
		err := a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			_, err := c.Drain(cmd.Context(), &pb.DrainRequest{ForNs: int64(delay), Stay: stay, Undo: undo})
			return err
		})
		switch {
		case undo && err == nil:
			fmt.Fprintln(a.Stdout, "/readyz answers as usual again")
		case stay && err == nil:
			fmt.Fprintln(a.Stdout, "/readyz answers 503 until `gatesync drain --undo`")
		}
		cut := status.Code(err) == codes.Unavailable && time.Since(begun) >= delay // the daemon has ended before its answer came
		if stay || undo || err != nil && !cut {
			return err
		}
		if err := a.awaitStop(cmd.Context()); err != nil {
			return err
		}
		fmt.Fprintln(a.Stdout, "the daemon has stopped")
		return nil
	}
	return cmd
}

// awaitStop waits until no daemon holds the data directory.
func (a *app) awaitStop(ctx context.Context) error {
	for datadir.Dir(a.dataDir).LockHolder() != 0 {
		if err := wait.For(ctx, 20*time.Millisecond); err != nil {
			return fmt.Errorf("the daemon is still stopping: %w", err)
		}
	}
	return nil
}
