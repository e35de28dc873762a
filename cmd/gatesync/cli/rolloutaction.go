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

	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) rolloutActionCmd(action, short, long string) *cobra.Command {
	o := rolloutAction{app: a, action: action, timeout: 30 * time.Second}
	cmd := &cobra.Command{
		Use: action, Short: short, Long: long,
		Example: "  gatesync rollout " + action,
	}
	cmd.Flags().StringVar(&o.tree, "tree", "", "the tree (needed if several have a rollout)")
	cmd.Flags().StringVarP(&o.message, "message", "m", "", "reason to show to other operators")
	if action == "abort" {
		durationVar(cmd.Flags(), &o.timeout, "timeout", "how long to wait until the change is taken back")
	}
	onlyLogs := action == "pause" || action == "resume" // these change no tree
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.editNode(cmd.Context(), onlyLogs, func(ctx context.Context, c pb.LocalClient) error { return o.run(ctx, a.client(c)) })
	}
	return a.jsonFlag(cmd)
}

// rolloutAction is a pause, resume, finish or abort of a rollout.
type rolloutAction struct {
	app                   *app
	action, tree, message string
	timeout               time.Duration
}

func (o rolloutAction) run(ctx context.Context, daemon client.Client) error {
	s, err := client.Status(ctx, daemon)
	if err != nil {
		return err
	}
	r, err := oneRollout(s.Rollouts, o.tree)
	if err != nil {
		return err
	}
	verb := map[string]string{"pause": "paused", "resume": "resumed", "finish": "finished", "abort": "aborted"}[o.action]
	why := fmt.Sprintf("%s by %s", verb, cmp.Or(o.app.person(), "somebody"))
	why += optional(": %s", o.message)
	if _, err := daemon.SteerRollout(ctx, &pb.SteerRolloutRequest{Tree: r.Tree, Action: o.action, Why: why}); err != nil {
		return err
	}
	if o.action != "abort" {
		formats := map[string]string{
			"pause": "the rollout of %s is paused", "resume": "the rollout of %s has resumed", "finish": "all nodes get %s now",
		}
		return o.print(r, 0, formats[o.action])
	}
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	back, err := daemon.AwaitRolloutEnd(ctx, r.Tree, manifest.Revision(r.From), o.timeout)
	switch {
	case err != nil:
		return fmt.Errorf("%s will be taken back, but that is not complete yet: %w", revisionsOf(r), err)
	case back == nil:
		return fmt.Errorf("nothing to take back: the files are the same as before %s, or all nodes already had them", revisionsOf(r))
	}
	return o.print(r, uint64(back.Revision), "%s taken back on all nodes")
}

// print reports what was done. revision is the one that took the change back.
func (o rolloutAction) print(r status.RolloutStatus, revision uint64, format string) error {
	return o.app.printResult(map[string]any{"tree": r.Tree, "from": r.From, "to": r.To, "action": o.action, "revision": revision},
		format+"\n", revisionsOf(r))
}

// oneRollout returns the rollout that a command means.
func oneRollout(all []status.RolloutStatus, tree string) (status.RolloutStatus, error) {
	i := slices.IndexFunc(all, func(r status.RolloutStatus) bool { return tree == "" || r.Tree == tree })
	switch {
	case i < 0:
		return status.RolloutStatus{}, errors.New("no rollout is in progress")
	case tree == "" && len(all) > 1:
		trees := listOf(all, func(r status.RolloutStatus) string { return r.Tree })
		return status.RolloutStatus{}, fmt.Errorf("several trees have a rollout: name one with --tree: %s", strings.Join(trees, ", "))
	}
	return all[i], nil
}
