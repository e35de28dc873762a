package cli

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) rollbackCmd() *cobra.Command {
	r := rollback{app: a}
	cmd := &cobra.Command{
		Use:   "rollback REV|TIME [PATH…]",
		Short: "Bring back a tree, a folder or a file as of an earlier revision",
		Long: `Bring back a tree as it was at a revision or a time, on all nodes: what was changed
or deleted since comes back, and what was added goes. With PATH it is only what is
at or below it. To undo one revision and keep later work, use ` + "`gatesync revert`" + `.

` + pathHelp + `

This is a new revision: all of it is committed, or nothing. The files get new
times, so that gateways load them again. It prints the command that undoes it.
Paths that the tree ignores stay as they are.

--dry-run only lists what would change, and the exit code is 3 if anything would.`,
		Example: `  gatesync rollback --data-dir /var/lib/gatesync --dry-run 1234
  gatesync rollback --data-dir /var/lib/gatesync '10 minutes ago' conf/routes.xml
  gatesync rollback --data-dir /var/lib/gatesync 1234 -m "orders answered 500"`,
		Args: someArgs("REV|TIME"),
	}
	cmd.Flags().StringVar(&r.tree, "tree", "", "the tree, if several could be meant")
	r.how.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at, err := point(args[0])
		if err != nil {
			return usage(cmd, err)
		}
		if at.Newest() {
			return usage(cmd, errors.New("name an earlier revision or time"))
		}
		if err := r.how.check(cmd); err != nil {
			return err
		}
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			r.daemon = past{c}
			return r.run(cmd.Context(), at, args[1:])
		})
	}
	return a.jsonFlag(cmd)
}

// rollback is one run of the command.
type rollback struct {
	app    *app
	daemon past
	how    committing
	tree   string
	to     located // the earlier state
}

func (r *rollback) run(ctx context.Context, at history.Point, paths []string) (err error) {
	if r.to, err = r.daemon.locateTree(ctx, r.tree, paths, at); err != nil {
		return err
	}
	return edit{
		app: r.app, daemon: r.daemon, how: r.how, tree: r.to.tree, plan: r.plan, to: r.to.revision, rollout: rolloutFlag{atOnce: true},
		did: fmt.Sprintf("rolled back to revision %d", r.to.revision), differs: fmt.Sprintf("differs from revision %d", r.to.revision),
	}.run(ctx)
}

// plan returns the changes that lead back, whose content this node has.
func (r *rollback) plan(ctx context.Context) ([]manifest.Committed, error) {
	reading, cancel := context.WithTimeout(ctx, r.how.timeout) // it waits for a quorum
	defer cancel()
	is, err := r.daemon.replicated(reading, r.to.tree, 0)
	if err != nil {
		return nil, err
	}
	changes, lost, err := r.back(ctx, is, r.to.revision)
	if err == nil && lost != nil {
		err = r.trimmed(ctx, is, lost)
	}
	return changes, err
}

// back returns the changes that lead to a revision, and those of them whose content no
// member has any more.
func (r *rollback) back(ctx context.Context, is *manifest.Manifest, rev manifest.Revision) (changes, lost []manifest.Committed, err error) {
	was, err := r.daemon.replicated(ctx, r.to.tree, rev)
	if err != nil {
		return nil, nil, err
	}
	if was.Len() == 0 && is.Len() > 0 && len(r.to.paths) == 0 {
		return nil, nil, fmt.Errorf("tree %s was empty at revision %d: name the paths that should be deleted", r.to.tree, rev)
	}
	if changes, err = history.Back(was, is, r.to.paths); err != nil {
		return nil, nil, fmt.Errorf("revision %d: %w", rev, err)
	}
	lost, err = r.daemon.fetchFor(ctx, changes)
	return changes, lost, err
}

// trimmed explains that content is not kept any more, and names the oldest revision to
// which a rollback is possible.
func (r *rollback) trimmed(ctx context.Context, is *manifest.Manifest, lost []manifest.Committed) error {
	what := lostContent(lost, r.to.revision)
	later := map[manifest.Path][]manifest.Revision{} // the newest first
	req := &pb.LogRequest{Tree: r.to.tree, Limit: math.MaxInt32, Paths: true}
	err := r.daemon.commits(ctx, req, func(c manifest.Commit) error {
		for _, ch := range c.Changes {
			later[ch.Path] = append(later[ch.Path], c.Revision)
		}
		return nil
	})
	if err != nil {
		return err
	}
	rev := r.to.revision
	for len(lost) > 0 && err == nil {
		// Until each lost file has changed, the same content is needed.
		from := rev
		for _, ch := range lost {
			next := r.to.newest
			for _, change := range later[ch.Path] {
				if change > from {
					next = change
				}
			}
			rev = max(rev, next)
		}
		_, lost, err = r.back(ctx, is, rev)
	}
	if err != nil {
		return fmt.Errorf("%s; while looking for a later one: %w", what, err)
	}
	return fmt.Errorf("%s, so nothing was changed: the oldest revision that can be had is %d", what, rev)
}
