package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) revertCmd() *cobra.Command {
	r := revert{app: a}
	cmd := &cobra.Command{
		Use:   "revert REV[..REV]",
		Short: "Undo the changes of some revisions, and keep all later work",
		Long: `Undo what a revision has changed, on all nodes. Other paths stay as they are. REV is
a number from ` + "`gatesync log`" + `. A range includes both ends: 12..14 undoes 12, 13 and 14.

If one of the paths was changed again since, the command names it and commits
nothing. --force overwrites such paths; their content stays in the history.

This is a new revision: all of it is committed, or nothing. Another revert undoes
it. Paths that the tree ignores stay as they are.

--dry-run only lists what would change, and the exit code is 3 if anything would.`,
		Example: `  gatesync revert --data-dir /var/lib/gatesync 1234 -m "orders answered 500"
  gatesync revert --data-dir /var/lib/gatesync --dry-run 1230..1234`,
		Args: exactArgs("REV[..REV]"),
	}
	cmd.Flags().StringVar(&r.tree, "tree", "", "only the revisions of this tree; needed if the range has several")
	cmd.Flags().BoolVar(&r.force, "force", false, "also overwrite paths that were changed since")
	r.how.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if r.span, err = history.ParseSpan(args[0]); err != nil {
			return usage(cmd, err)
		}
		if err := r.how.check(cmd); err != nil {
			return err
		}
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			r.daemon = past{c}
			return r.run(cmd.Context())
		})
	}
	return a.jsonFlag(cmd)
}

// revert is one run of the command.
type revert struct {
	app    *app
	daemon past
	how    committing
	tree   string
	span   history.Span
	force  bool

	before, after *manifest.Manifest // the tree around the revisions
	report        jsonRevert
}

// jsonRevert is the part of jsonEdit that only `revert` prints.
type jsonRevert struct {
	First        uint64     `json:"first"`
	Last         uint64     `json:"last"`
	ChangedSince []jsonPath `json:"changed_since"` // refused, or overwritten by --force
}

// errChangedSince means that a revert would destroy later work.
var errChangedSince = errors.New("nothing was committed, because later changes would be lost")

func (r *revert) run(ctx context.Context) error {
	if err := r.load(ctx); err != nil {
		return err
	}
	r.report = jsonRevert{First: uint64(r.span.First), Last: uint64(r.span.Last)}
	e := edit{
		app: r.app, daemon: r.daemon, how: r.how, tree: r.tree, plan: r.plan, reverts: &r.report, rollout: rolloutFlag{atOnce: true},
		did: "reverted " + r.revisions(), differs: "is left to undo of " + r.revisions(),
	}
	err := e.run(ctx)
	if r.app.json && errors.Is(err, errChangedSince) {
		return errors.Join(err, e.print(0, nil, spread{}))
	}
	return err
}

// revisions names the revisions for people.
func (r *revert) revisions() string {
	if r.span.First == r.span.Last {
		return fmt.Sprintf("revision %d", r.span.First)
	}
	return fmt.Sprintf("revisions %d to %d", r.span.First, r.span.Last)
}

// load finds the tree of the revisions, and reads it as it was before and after them.
func (r *revert) load(ctx context.Context) (err error) {
	if _, err := r.daemon.locate(ctx, r.tree, nil, history.Point{Revision: r.span.Last}); err != nil {
		return err
	}
	var trees []string
	kept := uint64(0)
	wanted := uint64(r.span.Last-r.span.First) + 1
	req := &pb.LogRequest{From: uint64(r.span.Last), Limit: uint32(min(wanted, math.MaxInt32))}
	err = r.daemon.commits(ctx, req, func(c manifest.Commit) error {
		if kept++; !slices.Contains(trees, c.Tree) {
			trees = append(trees, c.Tree)
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case kept < wanted:
		return fmt.Errorf("the history does not have revision %d any more: `gatesync log` lists those that are kept", r.span.First)
	case r.tree == "" && len(trees) > 1:
		return fmt.Errorf("%s changed several trees: say with --tree which one is meant: %s", r.revisions(), strings.Join(trees, ", "))
	case r.tree == "":
		r.tree = trees[0]
	case !slices.Contains(trees, r.tree):
		return fmt.Errorf("%s did not change tree %s, but %s", r.revisions(), r.tree, strings.Join(trees, ", "))
	}
	r.before = manifest.New()
	if r.span.First > 1 { // to the daemon, 0 is the newest revision
		if r.before, err = r.daemon.replicated(ctx, r.tree, r.span.First-1); err != nil {
			return err
		}
	}
	r.after, err = r.daemon.replicated(ctx, r.tree, r.span.Last)
	return err
}

// plan returns the changes that undo the revisions, and brings their content to this node.
func (r *revert) plan(ctx context.Context) ([]manifest.Committed, error) {
	reading, cancel := context.WithTimeout(ctx, r.how.timeout) // it waits for a quorum
	defer cancel()
	now, err := r.daemon.replicated(reading, r.tree, 0)
	if err != nil {
		return nil, err
	}
	changes, overwritten := history.Revert(r.before, r.after, now)
	r.report.ChangedSince = []jsonPath{}
	var lines strings.Builder
	for _, ch := range overwritten {
		r.report.ChangedSince = append(r.report.ChangedSince, newJSONPath([]byte(ch.Path)))
		if ch.Old.Entry.Absent() {
			fmt.Fprintf(&lines, "  %s was deleted since\n", showPath(string(ch.Path)))
		} else {
			fmt.Fprintf(&lines, "  %s was changed in revision %d\n", showPath(string(ch.Path)), ch.Old.Revision)
		}
	}
	if len(overwritten) > 0 && !r.force {
		return nil, fmt.Errorf("%w:\n%s`gatesync log -p PATH` shows them; revert those revisions first, or add --force to overwrite them",
			errChangedSince, &lines)
	}
	lost, err := r.daemon.fetchFor(ctx, changes)
	switch {
	case err != nil:
		return nil, err
	case len(lost) > 0:
		return nil, fmt.Errorf("%s, so nothing was changed: a backup may still have it", lostContent(lost, r.span.First-1))
	case len(overwritten) > 0:
		fmt.Fprintf(r.app.Stderr, "--force overwrites later changes:\n%s", &lines)
	}
	return changes, nil
}
