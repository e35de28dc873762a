package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	gproto "google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
)

func (a *app) waitCmd() *cobra.Command {
	var revision uint64
	var targets bool
	timeout := 30 * time.Second
	cmd := &cobra.Command{
		Use:   "wait",
		Short: "Wait until the gateway of every live member runs a revision",
		Long: `Wait until the gateway of every live member runs a revision. By default this is
the newest one, after the edits on this node have been committed. This is for
pipelines: edit, wait, test. Members that do not answer within five seconds are
named and not waited for.

Where a tree has hooks, the command waits until apply and health have succeeded.
If the revision is rolled out step by step, it waits for the end of the rollout.

The command ends early if waiting cannot help: a hook has failed, a check refuses
the revision, a tree is on hold, a file cannot be written, or the rollout is
paused or taken back.

Changes that guards hold back on any live member are named, too: they are not on
the other nodes.

With --targets the command also waits for all targets (see ` + "`gatesync targets`" + `),
including those that are off.

The exit code is 1 when a gateway does not run the revision, 4 when something is
held, and 5 when there is no quorum.`,
		Example: `  gatesync wait --data-dir /var/lib/gatesync
  gatesync wait --data-dir /var/lib/gatesync --revision 1234 --timeout 2m
  gatesync wait --data-dir /var/lib/gatesync --targets`,
		Args: noArgs,
	}
	countVar(cmd.Flags(), &revision, "revision", "revision to wait for (default: the newest)")
	cmd.Flags().BoolVar(&targets, "targets", false, "also wait for all targets")
	durationVar(cmd.Flags(), &timeout, "timeout", "how long to wait; 0 is without a limit")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if timeout < 0 {
			return usage(cmd, fmt.Errorf("--timeout %s: it must not be less than zero; 0 waits without a limit", timeout))
		}
		a.awaitSocket(cmd.Context(), timeout)
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			res, err := a.waitAloud(cmd.Context(), c, &pb.WaitRequest{Revision: revision, TimeoutNs: int64(timeout), Targets: targets})
			if err != nil {
				return err
			}
			if err := a.showWait(res); err != nil {
				return err
			}
			return waitError(res, timeout)
		})
	}
	return a.jsonFlag(cmd)
}

// waitError returns nil if the gateways run the revision, and nothing is held.
func waitError(res *pb.WaitResponse, timeout time.Duration) error {
	switch names := strings.Join(late(res), ", "); {
	case names != "" && res.GetEarly():
		return fmt.Errorf("revision %d cannot be applied by %s: %s", res.GetRevision(), names, whyLate(res))
	case names != "":
		return fmt.Errorf("revision %d was not applied within %s by %s: %s", res.GetRevision(), timeout, names, whyLate(res))
	case res.GetRollout() != "":
		return errors.New(res.GetRollout())
	case len(res.GetFailed()) > 0:
		return fmt.Errorf("the files are there, but a hook has failed:\n  %s", strings.Join(res.GetFailed(), "\n  "))
	case len(res.GetHeld()) > 0:
		return silent(errHeld)
	}
	return nil
}

const (
	// daemonStartTimeout is how long a daemon that was started with the command has to lock its
	// data directory. daemonOpenTimeout bounds the rest of its start in a wait without a limit.
	daemonStartTimeout = 2 * time.Second
	daemonOpenTimeout  = 5 * time.Minute
	// waitReportInterval is how often a waiting command says what it waits for.
	waitReportInterval = 10 * time.Second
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

// waitAloud calls Wait, and says from time to time what it is waiting for.
func (a *app) waitAloud(ctx context.Context, c pb.LocalClient, req *pb.WaitRequest) (*pb.WaitResponse, error) {
	defer a.reportWaiting(ctx, c, req)()
	return c.Wait(ctx, req)
}

// reportWaiting says from time to time what a request would wait for, until stop is called.
func (a *app) reportWaiting(ctx context.Context, c pb.LocalClient, req *pb.WaitRequest) (stop func()) {
	reporting, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for !a.json && wait.For(reporting, waitReportInterval) == nil {
			if what := awaited(reporting, c, req); reporting.Err() == nil {
				fmt.Fprintln(a.Stderr, "still waiting for", what)
			}
		}
	})
	return func() {
		cancel()
		reporter.Wait()
	}
}

// awaited says what a call of Wait is waiting for at the moment.
func awaited(ctx context.Context, c pb.LocalClient, req *pb.WaitRequest) string {
	now := gproto.CloneOf(req)
	now.TimeoutNs = int64(time.Second)
	if s, err := askStatus(ctx, c); err == nil && now.GetRevision() == 0 {
		now.Revision = s.Revision
	}
	switch res, err := c.Wait(ctx, now); {
	case err != nil:
		return "the cluster: " + err.Error()
	case len(late(res)) > 0:
		return strings.Join(late(res), ", ") + ": " + whyLate(res)
	case res.GetRollout() != "":
		return "the rollout: `gatesync rollout status` shows how far it is"
	}
	return "the edits on this node to be committed"
}

// late names the members and targets that do not have the revision yet.
func late(res *pb.WaitResponse) []string {
	return append(list(res.GetLate()), res.GetLateTargets()...)
}

// whyLate says why members and targets are late, as far as it is known.
func whyLate(res *pb.WaitResponse) string {
	if len(res.GetWhy()) == 0 {
		return "`gatesync status` there says why"
	}
	return strings.Join(res.GetWhy(), "; ")
}

func (a *app) showWait(res *pb.WaitResponse) error {
	if a.json {
		return a.printJSON(struct {
			Revision    uint64        `json:"revision"`
			Applied     []string      `json:"applied"`
			Dead        []string      `json:"dead"`
			Late        []string      `json:"late"`
			Targets     []string      `json:"targets"`
			LateTargets []string      `json:"late_targets"`
			Why         []string      `json:"why"`
			Held        []string      `json:"held"`
			Failed      []string      `json:"failed"`
			Hooks       []treeHookRun `json:"hooks"`
		}{
			res.GetRevision(), list(res.GetApplied()), list(res.GetDead()), list(res.GetLate()),
			list(res.GetTargets()), list(res.GetLateTargets()), list(res.GetWhy()), list(res.GetHeld()), list(res.GetFailed()), list(hooksOf(res)),
		})
	}
	by := "no live member"
	if len(res.GetApplied()) > 0 {
		by = strings.Join(res.GetApplied(), ", ")
	}
	if res.GetRollout() == "" {
		fmt.Fprintf(a.Stdout, "revision %s is applied by %s\n", count(res.GetRevision()), by)
	}
	if at := res.GetTargets(); len(at) > 0 {
		fmt.Fprintf(a.Stdout, "and by the targets %s\n", strings.Join(at, ", "))
	}
	if dead := res.GetDead(); len(dead) > 0 {
		fmt.Fprintf(a.Stderr, "not waited for, because they do not answer: %s\n", strings.Join(dead, ", "))
	}
	if held := res.GetHeld(); len(held) > 0 {
		fmt.Fprintf(a.Stderr, "held back by guards:\n  %s\n`gatesync held` on that node lists it, and `gatesync approve` or `gatesync restore` there ends it\n", strings.Join(held, "\n  "))
	}
	return nil
}

// list returns s, or an empty slice for nil, which JSON would show as null.
func list[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}
