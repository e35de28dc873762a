package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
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
		s, err := askStatus(ctx, c)
		if err != nil {
			return err
		}
		back, err := past{c}.takenBack(ctx, "", 0)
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
		fmt.Fprintf(w, "tree %s, %s: %s for %s\n", r.Tree, revisionsOf(r), r.State, duration(now.Sub(r.Begun).Round(time.Second)))
		if r.Why != "" {
			fmt.Fprintln(w, "  "+printable(r.Why))
		}
		var rows [][]string
		for _, n := range r.Nodes {
			text := rolloutTexts[n.State]
			if n.Why != "" {
				text += ": " + printable(n.Why)
			}
			if len(n.With) > 0 {
				text += " (one directory with " + strings.Join(n.With, ", ") + ")"
			}
			rows = append(rows, []string{"  " + n.Name, text})
		}
		table(w, rows)
	}
	if back != nil {
		fmt.Fprintf(w, "last taken back: %s of tree %s, %s ago: %s\n", revisions(uint64(back.TakesBack), uint64(back.Revision-1)), back.Tree,
			duration(now.Sub(time.Unix(0, back.Time)).Round(time.Second)), printable(back.Message))
	}
}

var rolloutTexts = map[string]string{
	"healthy":  "has it, and is healthy",
	"checking": "gets it, or its gateway is being checked",
	"failed":   "has failed",
	"silent":   "may have it, and does not answer",
	"waiting":  "waits",
}

func revisionsOf(r status.RolloutStatus) string { return revisions(r.From, r.To) }

func revisions(from, to uint64) string {
	if from == to {
		return fmt.Sprintf("revision %d", to)
	}
	return fmt.Sprintf("revisions %d to %d", from, to)
}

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

// lookedBack is how many revisions are searched for one that took others back.
const lookedBack = 1000

// takenBack returns the revision that took back a revision, or the newest one that took any
// back. It returns nil if there is none.
func (p past) takenBack(ctx context.Context, tree string, rev manifest.Revision) (found *manifest.Commit, err error) {
	err = p.commits(ctx, &pb.LogRequest{Tree: tree, Limit: lookedBack}, func(c manifest.Commit) error {
		if c.TakesBack != 0 && (rev == 0 && found == nil || rev != 0 && c.TakesBack <= rev && rev < c.Revision) {
			found = &c
		}
		return nil
	})
	return found, err
}

// rolledOut waits for the end of the rollout of a revision. It returns the revision that took it
// back, or nil if all nodes may take it. Each step may take as long as the rules say, and patience
// in addition.
func (p past) rolledOut(ctx context.Context, tree string, rev manifest.Revision, patience time.Duration) (*manifest.Commit, error) {
	last, newest, since := "", uint64(0), time.Now()
	for {
		s, err := askStatus(ctx, p)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(s.Rollouts, func(r status.RolloutStatus) bool { return r.Tree == tree && r.From <= uint64(rev) })
		known := s.Revision >= uint64(rev) // else this node has yet to hear of the rollout
		if known && i < 0 {
			return p.takenBack(ctx, tree, rev)
		}
		if i >= 0 && s.Rollouts[i].To != newest { // an earlier change may go on without this one
			newest = s.Rollouts[i].To
			if back, err := p.takenBack(ctx, tree, rev); back != nil || err != nil {
				return back, err
			}
		}
		var r status.RolloutStatus
		if i >= 0 {
			r = s.Rollouts[i]
		}
		if now := fmt.Sprint(r.State, r.Nodes); now != last {
			last, since = now, time.Now()
		}
		switch stands := time.Since(since); {
		case r.State == manifest.RolloutPaused.String() && stands > time.Second: // this node may not know yet that it goes on
			return nil, fmt.Errorf("the rollout is paused: %s", r.Why)
		case stands > patience+time.Duration(r.HealthFor*float64(time.Second)):
			return nil, errors.New("the rollout does not go on: see `gatesync rollout status`")
		}
		if err := wait.For(ctx, 500*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// rolloutFlag is the value of publish --rollout.
type rolloutFlag struct {
	rules  *manifest.RolloutRules // nil: as the settings say
	atOnce bool                   // to all nodes, whatever the settings say
	steps  bool                   // it was committed, and goes from node to node
}

func parseRollout(typed string) (rolloutFlag, error) {
	switch typed {
	case "":
		return rolloutFlag{}, nil
	case "off":
		return rolloutFlag{atOnce: true}, nil
	}
	r, err := config.ParseRollout(typed)
	if err != nil {
		err = fmt.Errorf("--rollout %w", err)
	}
	return rolloutFlag{rules: r.Rules()}, err
}

// released waits until a committed edit has reached all nodes, if it is released step by step. It
// fails if the edit was taken back.
func (e edit) released(ctx context.Context, rev manifest.Revision, changes []manifest.Committed) error {
	if e.how.until == "none" || !e.rollout.steps {
		return nil
	}
	stop := e.app.reportWaiting(ctx, e.daemon, &pb.WaitRequest{Revision: uint64(rev), Tree: e.tree})
	back, err := e.daemon.rolledOut(ctx, e.tree, rev, e.how.timeout)
	stop()
	switch {
	case err != nil:
		err = fmt.Errorf("revision %d is committed, and not all nodes have it: %w", rev, err)
	case back != nil:
		err = fmt.Errorf("revision %d was taken back on all nodes by revision %d: %s", rev, back.Revision, back.Message)
	default:
		return nil
	}
	if e.app.json {
		return errors.Join(e.print(rev, changes, spread{why: []string{err.Error()}}), err)
	}
	return err
}
