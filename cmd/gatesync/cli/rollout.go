package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/client"
	"github.com/gatesync/gatesync/internal/text"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) rolloutCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rollout",
		Short: "Show, pause, resume, finish or abort a rollout",
		Long: `A rollout gives a change to a few nodes first, and to the others while their
gateways stay healthy. If one fails, the change is taken back on all nodes.
The setting rollout of a tree begins one with each change, and so does
` + "`gatesync publish --rollout`" + `.`,
		Example: "  gatesync rollout status",
		Args:    noArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.showRollouts(cmd.Context()) },
	}
	a.jsonFlag(cmd)
	cmd.AddCommand(a.rolloutStatusCmd(),
		a.steerRolloutCmd("pause", "Keep a change on the nodes that have it", "A paused rollout neither goes on nor takes anything back, until `resume` or `abort`."),
		a.steerRolloutCmd("resume", "Go on with a paused rollout", "The nodes that have the change must be healthy again for the whole time of the rules."),
		a.steerRolloutCmd("finish", "Give a change to all nodes now", "The other nodes do not wait for the health of the gateways that have the change."),
		a.steerRolloutCmd("abort", "Take a change back on all nodes", "All files get the content from before the rollout. This is a new revision, which `gatesync rollback` can undo."),
	)
	return cmd
}

func (a *app) rolloutStatusCmd() *cobra.Command {
	return a.jsonFlag(&cobra.Command{
		Use:     "status",
		Short:   "Show which nodes have a change",
		Long:    "Show the rollouts that are under way, and the last change that was taken back.",
		Example: "  gatesync rollout status --data-dir /var/lib/gatesync",
		Args:    noArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.showRollouts(cmd.Context()) },
	})
}

func (a *app) showRollouts(ctx context.Context) error {
	return a.withLocal(ctx, func(c pb.LocalClient) error {
		s, err := client.Status(ctx, c)
		if err != nil {
			return err
		}
		back, err := a.client(c).RolledBackBy(ctx, "", 0)
		if err != nil {
			return err
		}
		if a.json {
			return a.printJSON(map[string]any{"rollouts": list(s.Rollouts), "taken_back": newJSONTakenBack(back)})
		}
		writeRollouts(a.Stdout, s.Rollouts, back, time.Now())
		return nil
	})
}

func writeRollouts(w io.Writer, rollouts []status.RolloutStatus, back *manifest.Commit, now time.Time) {
	if len(rollouts) == 0 {
		fmt.Fprintln(w, "no rollout is under way: all nodes may take all changes")
	}
	for _, r := range rollouts {
		fmt.Fprintf(w, "tree %s, %s: %s for %s\n", r.Tree, revisionsOf(r), r.State, text.Duration(now.Sub(r.Begun).Round(time.Second)))
		if r.Why != "" {
			fmt.Fprintln(w, "  "+text.Printable(r.Why))
		}
		var rows [][]string
		for _, n := range r.Nodes {
			state := rolloutTexts[n.State]
			if n.Why != "" {
				state += ": " + text.Printable(n.Why)
			}
			if len(n.With) > 0 {
				state += " (one directory with " + strings.Join(n.With, ", ") + ")"
			}
			rows = append(rows, []string{"  " + n.Name, state})
		}
		table(w, rows)
	}
	if back != nil {
		fmt.Fprintf(w, "last taken back: %s of tree %s, %s ago: %s\n", client.Revisions(uint64(back.TakesBack), uint64(back.Revision-1)), back.Tree,
			text.Duration(now.Sub(time.Unix(0, back.Time)).Round(time.Second)), text.Printable(back.Message))
	}
}

var rolloutTexts = map[string]string{
	"healthy":  "has it, and is healthy",
	"checking": "gets it, or its gateway is being checked",
	"failed":   "has failed",
	"silent":   "may have it, and does not answer",
	"waiting":  "waits",
}

func revisionsOf(r status.RolloutStatus) string { return client.Revisions(r.From, r.To) }

type jsonTakenBack struct {
	Tree     string    `json:"tree"`
	From     uint64    `json:"from"`
	Revision uint64    `json:"revision"` // that took it back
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
