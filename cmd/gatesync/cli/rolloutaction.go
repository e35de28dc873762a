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

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) rolloutActionCmd(action, short, long string) *cobra.Command {
	req, timeout := &pb.SteerRolloutRequest{Action: action}, 30*time.Second
	cmd := &cobra.Command{
		Use: action, Short: short, Long: long,
		Example: "  gatesync rollout " + action,
	}
	cmd.Flags().StringVar(&req.Tree, "tree", "", "the tree (needed if several have a rollout)")
	cmd.Flags().StringVarP(&req.Why, "message", "m", "", "reason to show to other operators")
	var dryRun bool
	if action == "abort" {
		cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list what would be taken back and what would stay, and change nothing")
		durationVar(cmd.Flags(), &timeout, "timeout", "time limit for the take-back, and again for the gateways")
	}
	onlyLogs := action == "pause" || action == "resume" // these change no tree
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if dryRun {
			return a.readCurrentNode(cmd.Context(), func(ctx context.Context, c pb.LocalClient) error {
				return a.previewAbort(ctx, a.client(c), req.GetTree())
			})
		}
		return a.editNode(cmd.Context(), onlyLogs, func(ctx context.Context, c pb.LocalClient) error {
			return a.steerRollout(ctx, a.client(c), req, timeout)
		})
	}
	return a.jsonFlag(cmd)
}

// steerRollout pauses, resumes, finishes or aborts a rollout. It completes the tree and the reason of req.
func (a *app) steerRollout(ctx context.Context, daemon client.Client, req *pb.SteerRolloutRequest, timeout time.Duration) error {
	s, err := client.Status(ctx, daemon)
	if err != nil {
		return err
	}
	r, err := oneRollout(ctx, daemon, s, req.GetTree())
	if err != nil {
		return err
	}
	last := r.To
	if req.GetAction() == "finish" {
		if last, err = daemon.LastFreed(ctx, r); err != nil {
			return err
		}
	}
	verb := map[string]string{"pause": "paused", "resume": "resumed", "finish": "finished", "abort": "aborted"}[req.GetAction()]
	req.Tree, req.Why = r.Tree, verb+" by "+cmp.Or(a.person(), "somebody")+optional(": %s", req.GetWhy())
	if _, err := daemon.SteerRollout(ctx, req); err != nil {
		return err
	}
	facts := map[string]any{"tree": r.Tree, "from": r.From, "to": r.To, "action": req.GetAction(), "revision": 0}
	if req.GetAction() != "abort" {
		r.To = last
		formats := map[string]string{
			"pause": "the rollout of %s is paused", "resume": "the rollout of %s has resumed", "finish": "all nodes get %s now",
		}
		return a.printResult(facts, formats[req.GetAction()]+"%s\n", revisionsOf(r), daemon.LaterState(ctx, r, req.GetAction()))
	}

	back, err := daemon.AwaitTakeBack(ctx, r, timeout)
	if err != nil {
		return err
	}
	facts["revision"] = uint64(back)

	done, err := daemon.ReadAbort(ctx, s, r, back)
	if err != nil {
		return fmt.Errorf("revision %d has taken the release back, but its files cannot be listed: %w", back, err)
	}
	facts["taken_back"], facts["staying"] = pathsOfChanges(done.Undone), pathsOfChanges(done.Staying)
	facts["waiting"] = list(done.Waiting)
	printOptional(a.textOut(), "%s\n", strings.Join(done.Remarks(), "\n"))

	how := client.CommitOptions{Wait: "live", Timeout: timeout, OnlyChanged: true, IsForeign: true}
	at, err := daemon.AwaitNodes(ctx, r.Tree, back, how)
	facts["nodes"] = list(at.Nodes)
	facts["why"] = list(at.Why)
	facts["held"] = list(at.Held)
	a.showReplication(at)

	if err == nil {
		err = at.Err(back, how)
	}
	if err != nil {
		return errors.Join(a.printFacts(facts), fmt.Errorf("the take-back of %s has not reached all gateways: %w", revisionsOf(r), err))
	}
	if len(done.Staying) > 0 {
		return a.printResult(facts, "%s of %s taken back on all nodes\n", text.Plural(len(done.Undone), "file"), revisionsOf(r))
	}
	return a.printResult(facts, "%s taken back on all nodes\n", revisionsOf(r))
}

// previewAbort prints what an abort would do.
func (a *app) previewAbort(ctx context.Context, daemon client.Client, tree string) error {
	s, err := client.Status(ctx, daemon)
	if err != nil {
		return err
	}
	r, err := oneRollout(ctx, daemon, s, tree)
	if err != nil {
		return err
	}
	plan, err := daemon.PlanAbort(ctx, s, r)
	if err != nil {
		return err
	}

	rows := [][]string{{"WOULD", "PATH"}}
	for _, ch := range plan.Undone {
		rows = append(rows, []string{text.Change(ch, "recreate", "replace", "remove"), text.Path(string(ch.Path))})
	}
	for _, ch := range plan.Staying {
		rows = append(rows, []string{"stay", text.Path(string(ch.Path))})
	}
	table(a.textOut(), rows)
	printOptional(a.textOut(), "%s\n", strings.Join(plan.Remarks(), "\n"))

	facts := map[string]any{
		"tree": r.Tree, "from": r.From, "to": r.To, "action": "abort", "revision": 0, "dry_run": true,
		"taken_back": pathsOfChanges(plan.Undone), "staying": pathsOfChanges(plan.Staying), "waiting": list(plan.Waiting),
	}
	return a.printResult(facts, "dry run: abort would take back %s on all nodes\n", text.Plural(len(plan.Undone), "file"))
}

func pathsOfChanges(changes []manifest.Committed) []jsonPath {
	return listOf(changes, func(ch manifest.Committed) jsonPath { return newJSONPath([]byte(ch.Path)) })
}

// oneRollout returns the rollout that a command means.
func oneRollout(ctx context.Context, daemon client.Client, s status.Status, tree string) (r status.RolloutStatus, err error) {
	trees := listOf(s.Rollouts, func(r status.RolloutStatus) string { return r.Tree })
	if tree == "" && len(trees) > 0 {
		if tree, err = daemon.ChooseTree(ctx, client.DirsOf(s), client.Hints{Trees: trees, Changes: true}); err != nil {
			return r, err
		}
	}

	i := slices.Index(trees, tree)
	if i < 0 {
		return r, errors.New("no rollout is in progress")
	}
	return s.Rollouts[i], nil
}
