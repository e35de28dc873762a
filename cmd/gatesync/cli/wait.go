package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
)

func (a *app) waitCmd() *cobra.Command {
	var revision uint64
	var targets bool
	var tree string
	timeout := 30 * time.Second
	cmd := &cobra.Command{
		Use:   "wait [PATH...]",
		Short: "Wait until every live node has a change and has run its hooks",
		Long: `Wait until every live member has the files of a revision. The default is the
newest revision, after the edits on this node are committed. Use this in pipelines:
edit, wait, test. Members that do not answer within five seconds are listed and
skipped.

With --tree it waits only for that tree. With paths, which must be in one tree, it
waits only for these files and folders.

If a tree has hooks, the command waits until apply and health have succeeded. If the
revision has a rollout, it waits for the rollout to end. Without hooks, success only
means that the files are in place, and not that a gateway runs them.

The command fails early if a hook has failed, a check refuses the revision, a tree is
pinned, a file cannot be written, or the rollout is paused or taken back.

It also lists changes that are held on any live member, because these have not been
replicated. If a key waits for its certificate, or the reverse, the command waits too.

With --targets it also waits for all targets (see ` + "`gatesync targets`" + `), including
offline ones. Each is compared with the cluster, and corrected if it differs.

The exit code is 1 if a gateway does not run the revision, 4 if a change is held, and
5 if there is no quorum.`,
		Example: `  gatesync wait
  gatesync wait --revision 1234 --timeout 2m
  gatesync wait --targets`,
	}
	countVar(cmd.Flags(), &revision, "revision", "revision to wait for (default: the newest)")
	cmd.Flags().BoolVar(&targets, "targets", false, "also wait for all targets")
	cmd.Flags().StringVar(&tree, "tree", "", "only this tree")
	durationVar(cmd.Flags(), &timeout, "timeout", "how long to wait; 0 means no limit")
	cmd.RunE = func(cmd *cobra.Command, paths []string) error {
		if len(paths) > 0 && revision > 0 {
			return usage(cmd, errors.New("name paths or --revision, not both"))
		}
		if timeout < 0 {
			return usage(cmd, fmt.Errorf("--timeout %s: it must not be negative; 0 means no limit", timeout))
		}
		a.awaitSocket(cmd.Context(), timeout)
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			req := &pb.WaitRequest{Revision: revision, TimeoutNs: int64(timeout), Targets: targets}
			if err := a.client(c).LimitToPaths(cmd.Context(), req, tree, paths); err != nil {
				return err
			}
			res, err := a.client(c).Await(cmd.Context(), req)
			if err != nil {
				return err
			}
			if err := a.showWait(res); err != nil {
				return err
			}
			return silentIfHeld(client.WaitError(res, timeout))
		})
	}
	return a.jsonFlag(cmd)
}

const (
	// daemonStartTimeout is how long a daemon that was started with the command has to lock its
	// data directory. daemonOpenTimeout bounds the rest of its start in a wait without a limit.
	daemonStartTimeout = 2 * time.Second
	daemonOpenTimeout  = 5 * time.Minute
)

// awaitSocket gives a daemon that is just starting time to open its socket.
func (a *app) awaitSocket(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(timeout, daemonOpenTimeout))
	defer cancel()
	for begun := time.Now(); config.Missing(a.dataDir) == nil && local.Absent(ctx, a.dataDir); {
		gone := time.Since(begun) > daemonStartTimeout && datadir.Dir(a.dataDir).LockHolder() == 0
		if gone || wait.For(ctx, 20*time.Millisecond) != nil {
			return
		}
	}
}

func (a *app) showWait(res *pb.WaitResponse) error {
	if a.json {
		return a.printJSON(struct {
			Revision    uint64               `json:"revision"`
			Applied     []string             `json:"applied"`
			Dead        []string             `json:"dead"`
			Late        []string             `json:"late"`
			Targets     []string             `json:"targets"`
			LateTargets []string             `json:"late_targets"`
			Why         []string             `json:"why"`
			Held        []string             `json:"held"`
			Failed      []string             `json:"failed"`
			Hooks       []client.TreeHookRun `json:"hooks"`
		}{
			res.GetRevision(), list(res.GetApplied()), list(res.GetDead()), list(res.GetLate()),
			list(res.GetTargets()), list(res.GetLateTargets()), list(res.GetWhy()), list(res.GetHeld()),
			list(res.GetFailed()), list(client.HookRuns(res)),
		})
	}
	if res.GetRollout() == "" {
		fmt.Fprintln(a.Stdout, appliedLine(res))
	}
	if at := res.GetTargets(); len(at) > 0 {
		fmt.Fprintf(a.Stdout, "it is applied by the targets %s\n", strings.Join(at, ", "))
	}
	if dead := res.GetDead(); len(dead) > 0 {
		fmt.Fprintf(a.Stderr, "did not wait for these nodes, because they do not answer: %s\n", strings.Join(dead, ", "))
	}
	if held := res.GetHeld(); len(held) > 0 {
		fmt.Fprintf(a.Stderr, "waiting for a decision:\n  %s\n"+
			"%s lists the changes, with the reason and the command that resolves each\n",
			strings.Join(held, "\n  "), a.advise("`gatesync held --all`"))
	}
	return nil
}

// appliedLine names the nodes that run the revision, apart from those that have its files and a failed hook.
func appliedLine(res *pb.WaitResponse) string {
	var well, failed []string
	for _, name := range res.GetApplied() {
		if slices.ContainsFunc(res.GetFailed(), func(why string) bool { return strings.HasPrefix(why, name+": ") }) {
			failed = append(failed, name)
		} else {
			well = append(well, name)
		}
	}
	line := fmt.Sprintf("revision %s is applied by %s", text.Count(res.GetRevision()), cmp.Or(strings.Join(well, ", "), "no live member"))
	if len(failed) > 0 {
		line += "\nits files are on " + strings.Join(failed, ", ") + ", but a hook has failed there"
	}
	return line
}

// list returns s, or an empty slice for nil, which JSON would show as null.
func list[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}
