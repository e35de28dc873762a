package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) rolloutCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rollout",
		Short: "Show, pause, resume, finish or abort a rollout",
		Long: `A rollout applies a change to a few nodes first, and then to the others as long as
the gateways stay healthy. If a gateway fails, the change is taken back on all
nodes. After ` + "`gatesync rules set rollout.canary=1`" + `, every change starts one. For a
single release, use ` + "`gatesync publish --rollout`" + `.`,
		Example: "  gatesync rollout status",
		RunE:    runOn(a.readCurrentNode, a.showRollouts),
	}
	cmd.AddCommand(
		a.jsonFlag(&cobra.Command{
			Use:     "status",
			Short:   "Show the progress of rollouts",
			Long:    `Show the rollouts in progress and the last change that was taken back.`,
			Example: "  gatesync rollout status",
			RunE:    runOn(a.readCurrentNode, a.showRollouts),
		}),
		a.rolloutActionCmd("pause", "Pause a rollout",
			"A paused rollout stays as it is until you resume or abort it."),
		a.rolloutActionCmd("resume", "Resume a paused rollout",
			"Resume the rollout. The nodes that have the change must stay healthy for the full\nhealth_for period again."),
		a.rolloutActionCmd("finish", "Apply the change to all nodes now",
			"Apply the change to the remaining nodes without waiting for health checks."),
		a.rolloutActionCmd("abort", "Take the change back on all nodes",
			"Return the files of the release to their state before the rollout. This creates a\n"+
				"new revision, which `gatesync revert` can undo. The command waits until the gateways\n"+
				"run it.\n\n"+
				"Saves and hand edits that were made beside the release stay, and go to all gateways.\n"+
				"The command names them, and so does --dry-run."),
	)
	return a.jsonFlag(cmd)
}

func (a *app) showRollouts(ctx context.Context, c pb.LocalClient, _ []string) error {
	s, err := client.Status(ctx, c)
	if err != nil {
		return err
	}
	back, err := a.client(c).TakenBackBy(ctx, "", 0)
	if err != nil {
		return err
	}
	writeRollouts(a.textOut(), s.Rollouts, back, time.Now())
	return a.printFacts(map[string]any{"rollouts": list(s.Rollouts), "taken_back": newJSONTakenBack(back)})
}

func writeRollouts(w io.Writer, rollouts []status.RolloutStatus, back *manifest.Commit, now time.Time) {
	if len(rollouts) == 0 {
		fmt.Fprintln(w, "no rollout is in progress")
	}
	for _, r := range rollouts {
		fmt.Fprintf(w, "tree %s, %s: %s for %s\n", r.Tree, revisionsOf(r), r.State, text.Duration(now.Sub(r.Begun).Round(time.Second)))
		printOptional(w, "  %s\n", text.Printable(r.Why))
		var rows [][]string
		for _, n := range r.Nodes {
			state := rolloutTexts[n.State]
			if n.Unchecked {
				state = "has the change, and is " + diagnosis.NotChecked
			}
			state += optional(": %s", text.Printable(n.Why))
			state += optional(" (shares its directory with %s)", strings.Join(n.With, ", "))
			rows = append(rows, []string{"  " + n.Name, state})
		}
		table(w, rows)
		if r.QueuedTo != 0 {
			fmt.Fprintf(w, "  behind it wait the edits of %s\n", text.Revisions(r.To+1, r.QueuedTo))
		}
	}
	if back != nil {
		fmt.Fprintf(w, "last taken back: %s of tree %s, %s ago: %s\n",
			text.Revisions(uint64(back.TakesBack), uint64(back.Revision-1)), back.Tree,
			text.Duration(now.Sub(time.Unix(0, back.Time)).Round(time.Second)), text.Printable(back.Message))
	}
}

var rolloutTexts = map[string]string{
	"healthy":  "has the change, and is healthy",
	"checking": "is receiving the change, or its gateway is being checked",
	"failed":   "has failed",
	"silent":   "may have the change, and does not answer",
	"waiting":  "waiting",
}

func revisionsOf(r status.RolloutStatus) string { return text.Revisions(r.From, r.To) }

type jsonTakenBack struct {
	Tree     string    `json:"tree"`
	From     uint64    `json:"from"`
	Revision uint64    `json:"revision"` // the revision that took it back
	Time     time.Time `json:"time"`
	Why      string    `json:"why"`
}

func newJSONTakenBack(c *manifest.Commit) *jsonTakenBack {
	if c == nil {
		return nil
	}
	return &jsonTakenBack{Tree: c.Tree, From: uint64(c.TakesBack), Revision: uint64(c.Revision), Time: time.Unix(0, c.Time), Why: c.Message}
}

func parseRollout(typed string) (client.Rollout, error) {
	switch typed {
	case "":
		return client.Rollout{}, nil
	case "off":
		return client.Rollout{AtOnce: true}, nil
	}
	r, err := config.ParseRollout(typed)
	if err != nil {
		err = fmt.Errorf("--rollout %w", err)
	}
	return client.Rollout{Rules: r.Rules()}, err
}
