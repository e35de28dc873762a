package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) leaveCmd() *cobra.Command {
	var force bool
	timeout := 5 * time.Minute
	cmd := &cobra.Command{
		Use:   "leave",
		Short: "Take this node out of the cluster, then stop the daemon",
		Long: `Commit this node's edits, give up its vote, wait until the remaining voters have all
content, and leave the cluster. The command returns when the daemon has stopped.
The files stay in place, and join tokens stay valid. The node stays out, also after a
boot, until you run "gatesync up" on it. As at a join, it then gets the cluster's files,
and nothing that was changed here meanwhile reaches the others.

The command fails while this node has the only copy of an edit: one that is held, cannot
be committed, or has lost a conflict. Resolve or drop it first.

Several nodes can leave at once. The last voter stays a member, and its command fails.

For machines that never return, the setting "leave_on_stop" does the same on SIGTERM.
With that setting, each start makes the node a member again. A node with such an edit
only gives up its vote, and stops as a member.`,
		Example: "  gatesync leave",
	}
	cmd.Flags().BoolVar(&force, "force", false, "leave even if only this node has some edits")
	boundedVar(cmd.Flags(), &timeout, time.Nanosecond, "timeout", "give up after this time, and stay a member")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		res, err := a.ask().Leave(cmd.Context(), &pb.LeaveRequest{Force: force, TimeoutNs: int64(timeout)})
		if err != nil {
			return err
		}
		_, _ = a.ask().Drain(cmd.Context(), &pb.DrainRequest{Force: true}) // otherwise the daemon stops by itself a moment later
		if n := res.GetConflicts(); n > 0 {
			fmt.Fprintf(a.Stderr, "only this node has %s: keep its data directory if you need them\n", text.SavedCopies(int(n)))
		}
		if err := a.awaitStop(cmd.Context()); err != nil {
			return err
		}
		facts := struct {
			Left      bool   `json:"left"`
			Conflicts uint64 `json:"conflicts"`
		}{true, res.GetConflicts()}
		return a.printResult(facts, "this node has left the cluster, and the daemon has stopped\n%s", a.returnNotice())
	}
	return a.jsonFlag(cmd)
}

// returnNotice says how a node returns after it has left.
func (a *app) returnNotice() string {
	if cfg, err := a.load(nil); err == nil && cfg.LeaveOnStop {
		return "it joins again when its daemon next starts, because leave_on_stop is set\n"
	}
	if config.HasService(a.dataDir) {
		return "it stays out until you run `" + config.Sudo() + "gatesync up --service`\n"
	}
	return a.advise("it stays out until you run `gatesync up`") + "\n"
}
