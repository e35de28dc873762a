package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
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

` + nameHelp + `

If a tree has hooks, the command waits until apply and health have succeeded. If the
revision has a rollout, it waits for the rollout to end. Without hooks, success only
means that the files are in place, and not that a gateway runs them.

The command waits for a gateway that is starting, or that is being switched to its
standby copy. While another gateway serves, it names and skips one that is drained or
stopped. It never skips the gateway of this machine, so it can follow a restart.

A WSO2 gateway confirms each artifact in its log, or refuses it. The command waits
for that, and for the file of an API that the Publisher has just saved here. Without
--timeout it goes on while a gateway makes progress. If a gateway cannot confirm a
change, it gets the time of health_after, and the output says "not confirmed".

The command fails early if a hook has failed, a check refuses the revision, a tree is
pinned, a file cannot be written, or the rollout is paused or taken back.

It fails once for an edit of this node that was taken back earlier, unless a good
edit has followed. It fails for an edit that loses a conflict meanwhile. An earlier
conflict is only mentioned, unless you name its path.

It also lists changes that are held on any live member, because these have not been
replicated. If a key waits for its certificate, or the reverse, the command waits too.

With --targets it also waits for all targets (see ` + "`gatesync targets`" + `), including
offline ones. Each is compared with the cluster, and corrected if it differs.

The exit code is 1 if a gateway does not run the revision, 4 if a change is held, and
5 if there is no quorum.`,
		Example: `  gatesync wait
  gatesync wait --revision 1234 --timeout 2m
  systemctl restart tomcat10 && gatesync wait
  gatesync wait --targets`,
	}
	countVar(cmd.Flags(), &revision, "revision", "revision to wait for (default: the newest)")
	cmd.Flags().BoolVar(&targets, "targets", false, "also wait for all targets")
	cmd.Flags().StringVar(&tree, "tree", "", "only this tree")
	boundedVar(cmd.Flags(), &timeout, 0, "timeout", "how long to wait; 0 means no limit")
	cmd.RunE = func(cmd *cobra.Command, paths []string) error {
		if len(paths) > 0 && revision > 0 {
			return usage(cmd, errors.New("name paths or --revision, not both"))
		}
		req := &pb.WaitRequest{Revision: revision, TimeoutNs: int64(timeout), Targets: targets, BegunNs: time.Now().UnixNano(), Recheck: true}
		req.OwnGateway = true
		res, err := a.awaitAnswer(cmd.Context(), req, tree, paths)
		if err != nil {
			return explainEarlyTimeout(err, timeout)
		}

		a.showRefusals(cmd.Context(), req, res)
		if err := a.showWait(cmd.Context(), res); err != nil {
			return err
		}
		return silentIfHeld(a.adviseError(client.WaitError(res, timeout)))
	}
	return a.jsonFlag(cmd)
}

// explainEarlyTimeout adds what was missing when the time ran out before the daemon knew which revision to await.
func explainEarlyTimeout(err error, timeout time.Duration) error {
	if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, cluster.ErrNoQuorum) {
		return err
	}
	return fmt.Errorf("%w\nafter %s, this node did not know yet that its edits are committed; try a longer --timeout", err, timeout)
}

// mayRestart reports whether a call has failed because the daemon has stopped.
func mayRestart(err error) bool {
	return notRunning(err) && !errors.Is(err, fs.ErrPermission) ||
		status.Code(err) == codes.Unavailable && !errors.Is(err, cluster.ErrNoQuorum)
}

// awaitAnswer asks the daemon again after it has restarted, which it does for a takeover or a rejoin.
func (a *app) awaitAnswer(ctx context.Context, req *pb.WaitRequest, tree string, paths []string) (res *pb.WaitResponse, ended error) {
	timeout := time.Duration(req.GetTimeoutNs())
	for end := time.Now().Add(timeout); ; req.TimeoutNs = int64(min(timeout, max(time.Until(end), time.Millisecond))) {
		a.awaitSocket(ctx, time.Duration(req.GetTimeoutNs()))
		err := a.withLocal(ctx, func(c pb.LocalClient) (err error) {
			if err = a.client(c).LimitToPaths(ctx, req, tree, paths); err == nil {
				res, err = a.client(c).Await(ctx, req)
			}
			return err
		})
		if notRunning(err) {
			return nil, cmp.Or(ended, err)
		}
		if ended = err; !mayRestart(err) || timeout > 0 && time.Now().After(end) || await.For(ctx, 100*time.Millisecond) != nil {
			return res, err
		}
	}
}

const (
	// daemonStartTimeout is how long a daemon that was started with the command has to lock its
	// data directory. daemonOpenTimeout bounds the rest of its start in a wait without a limit.
	daemonStartTimeout = 2 * time.Second
	daemonOpenTimeout  = 5 * time.Minute
)

// awaitSocket gives a daemon that is just starting time to open its socket.
func (a *app) awaitSocket(ctx context.Context, timeout time.Duration) {
	begun := time.Now()
	// The next call reports a failure.
	_ = await.PollWithin(ctx, cmp.Or(timeout, daemonOpenTimeout), 20*time.Millisecond, func(ctx context.Context) bool {
		gone := time.Since(begun) > daemonStartTimeout && datadir.Dir(a.dataDir).LockHolder() == 0
		return gone || config.Missing(a.dataDir) != nil || !local.Absent(ctx, a.dataDir)
	})
}

func (a *app) showWait(ctx context.Context, res *pb.WaitResponse) error {
	if res.GetRollout() == "" && client.DescribeLost(res, pb.LostEdit_FAILURE) == "" {
		fmt.Fprintln(a.textOut(), appliedLine(res))
		a.showUntested(res.GetUntested())
		for _, tree := range res.GetWithoutHooks() {
			fmt.Fprintf(a.textErr(), "no gateway was asked about tree %s, because it has no hooks for apply or health\n", tree)
		}
	}
	fmt.Fprint(a.textOut(), a.advise(client.Remarks(client.Artifacts(res), client.MayBeAwaited)))
	open := strings.Join(res.GetStillOpen(), "\n  ")
	printOptional(a.textErr(), "not included, because a program has them open for writing:\n  %s\n", open)
	lost := client.DescribeLost(res, pb.LostEdit_MENTION)
	printOptional(a.textErr(), "the gateways do not run these earlier edits of this node:%s\n", a.advise(lost))
	printOptional(a.textErr(), "the cluster's version has replaced these files of this node:%s\n", a.advise(client.DescribeFound(res)))
	printOptional(a.textOut(), "it is applied by the targets %s\n", strings.Join(res.GetTargets(), ", "))
	a.showSkipped(ctx, res.GetDead())
	outOfService := a.showOutOfService(res)
	if held := res.GetHeld(); len(held) > 0 {
		fmt.Fprintf(a.textErr(), "waiting for a decision:\n  %s\n"+
			"%s lists the changes, with the reason and the command that resolves each\n",
			strings.Join(held, "\n  "), a.advise("`gatesync held --all`"))
	}
	return a.printFacts(struct {
		Revision     uint64               `json:"revision"`
		Applied      []string             `json:"applied"`
		Dead         []string             `json:"dead"`
		OutOfService []string             `json:"out_of_service"`
		Late         []string             `json:"late"`
		Targets      []string             `json:"targets"`
		LateTargets  []string             `json:"late_targets"`
		Why          []string             `json:"why"`
		Held         []string             `json:"held"`
		Failed       []string             `json:"failed"`
		Hooks        []client.TreeHookRun `json:"hooks"`
		WithoutHooks []string             `json:"without_hooks"`
		Lost         []jsonLostEdit       `json:"lost"`
		LostCount    uint64               `json:"lost_count"`
		Artifacts    []client.Artifact    `json:"artifacts"`
		StillOpen    []string             `json:"still_open,omitempty"`
		Untested     []string             `json:"untested,omitempty"`
		IgnoredBy    []string             `json:"ignored_by,omitempty"` // those of Applied that lack a named file
	}{
		res.GetRevision(), list(res.GetApplied()), list(res.GetDead()), list(outOfService), list(res.GetLate()),
		list(res.GetTargets()), list(res.GetLateTargets()), list(res.GetWhy()), list(res.GetHeld()),
		list(res.GetFailed()), list(client.HookRuns(res)), list(res.GetWithoutHooks()), listOf(res.GetLost(), newJSONLostEdit),
		res.GetLostCount(), list(client.Artifacts(res)), res.GetStillOpen(), res.GetUntested(), ignoringNodes(res),
	})
}

func ignoringNodes(res *pb.WaitResponse) []string {
	return lists.Collect(res.GetNodes(), func(n *pb.NodeOutcome) (string, bool) { return n.GetName(), len(n.GetIgnored()) > 0 })
}

// showOutOfService names the nodes whose gateways a wait has passed over, and returns their names.
func (a *app) showOutOfService(res *pb.WaitResponse) (names []string) {
	for _, n := range res.GetNodes() {
		if condition := serving.Condition(n.GetCondition()); condition.IsOutOfService() {
			names = append(names, n.GetName())
			fmt.Fprintf(a.textErr(), "did not wait for %s, because its gateway %s\n", n.GetName(), condition.Describe())
		}
	}
	return names
}

func (a *app) showUntested(lines []string) {
	printOptional(a.textErr(), "not tested:\n  %s\n", strings.Join(lines, "\n  "))
}

type jsonLostEdit struct {
	Tree      string `json:"tree"`
	Path      string `json:"path"`
	TakenBack bool   `json:"taken_back"`
	By        uint64 `json:"by_revision"`
	Why       string `json:"why"`
	Copy      string `json:"copy,omitempty"`
	Fails     bool   `json:"fails"` // it is a reason for the exit code
}

func newJSONLostEdit(e *pb.LostEdit) jsonLostEdit {
	fails := e.GetSeverity() == pb.LostEdit_FAILURE
	return jsonLostEdit{e.GetTree(), string(e.GetPath()), e.GetTakenBack(), e.GetBy(), e.GetWhy(), e.GetCopy(), fails}
}

// appliedLine names the nodes that run the revision, apart from those that have its files and a failed hook.
func appliedLine(res *pb.WaitResponse) string {
	var well, refusing, caching, outdated, losing, unsaved, failed, ignoring []string
	for _, n := range res.GetNodes() {
		switch {
		case n.GetState() != pb.NodeOutcome_APPLIED:
		case client.CachesStore(res, n.GetName()):
			caching = append(caching, n.GetName())
		case client.NeedsRestart(res, n.GetName()):
			outdated = append(outdated, n.GetName())
		case client.Refuses(res, n.GetName()):
			refusing = append(refusing, n.GetName())
		case client.HasLostSave(res, n.GetName()):
			losing = append(losing, n.GetName())
		case client.HasFailedSave(res, n.GetName()):
			unsaved = append(unsaved, n.GetName())
		case n.GetReason() == pb.NodeOutcome_HOOK_FAILED:
			failed = append(failed, n.GetName())
		case len(n.GetIgnored()) > 0:
			ignoring = append(ignoring, n.GetName()+" "+client.DescribeIgnored(n))
		default:
			well = append(well, n.GetName())
		}
	}
	line := fmt.Sprintf("revision %s is applied by %s", text.Count(res.GetRevision()), cmp.Or(strings.Join(well, ", "), "no live member"))
	line += optional("\nits files are on %s, but the gateway has refused one there", strings.Join(refusing, ", "))
	line += optional("\nits files are on %s, but the gateway may still accept the users of a changed store", strings.Join(caching, ", "))
	line += optional("\nits files are on %s, but the gateway needs a restart there", strings.Join(outdated, ", "))
	line += optional("\nits files are on %s, but the gateway has lost a save there", strings.Join(losing, ", "))
	line += optional("\nits files are on %s, but a save has failed there", strings.Join(unsaved, ", "))
	line += optional("\n%s", strings.Join(ignoring, "\n"))
	return line + optional("\nits files are on %s, but a hook has failed there", strings.Join(failed, ", "))
}

// list returns s, or an empty slice for nil, which JSON would show as null.
func list[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

// showSkipped names the silent nodes, for which a wait has not waited.
func (a *app) showSkipped(ctx context.Context, silent []string) {
	if len(silent) == 0 || a.json {
		return
	}

	var resyncOnly []string
	_ = a.withLocal(ctx, func(c pb.LocalClient) error { // an error only changes the text
		resyncOnly = a.client(c).ResyncOnly(ctx, silent)
		return nil
	})

	down := lists.Without(silent, resyncOnly)
	printOptional(a.textErr(), "did not wait for these nodes, because they do not answer: %s\n", strings.Join(down, ", "))
	printOptional(a.textErr(), "these nodes have no daemon, and get it at their next resync: %s\n", strings.Join(resyncOnly, ", "))
}
