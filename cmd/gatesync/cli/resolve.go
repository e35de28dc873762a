package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

func (a *app) approveCmd() *cobra.Command {
	return a.resolveCmd("approve", "Replicate held changes",
		"Replicate the held changes (see `gatesync held`) at and below the given paths.\n"+
			"Without PATH, replicate all of them. A change that the check refuses stays held.\n"+
			"This overrules health, also for a change that it has just taken back.\n\n"+
			"If both a mass deletion and old files from a backup are held, PATH is required.\n"+
			"Or first name the old files to `gatesync restore`.", "approved")
}

func (a *app) restoreCmd() *cobra.Command {
	return a.resolveCmd("restore", "Discard held changes on a node, and keep a saved copy",
		"Discard the held changes (see `gatesync held`) at and below the given paths, by\n"+
			"writing the cluster's files again. Without PATH, discard all of them. The\n"+
			"local content becomes a saved copy (see `gatesync conflicts`).\n\n"+
			"If a mass deletion is held, the deletions of the minute before it may have reached\n"+
			"all nodes. A new revision then brings those files back. Nothing else is committed.\n\n"+
			"The changes that it leaves stay held until you discard or approve them. Without\n"+
			"PATH, it refuses to remove a tree's first import.\n\n"+
			"To undo a committed change, use `gatesync revert`. For a backup, use\n`gatesync restore-cluster`.", "put back")
}

func (a *app) retryCmd() *cobra.Command {
	return a.resolveCmd("retry", "Retry refused changes and failed hooks",
		"Try again to replicate the given paths after they were refused or rejected.\n"+
			"Without PATH, retry all of them. Failed hooks also run again.", "tried again:")
}

// resolveCmd makes one of the three commands that decide what happens to held paths.
func (a *app) resolveCmd(verb, short, long, done string) *cobra.Command {
	var tree string
	var on nodeChoice
	cmd := &cobra.Command{
		Use:   verb + " [PATH…]",
		Short: short,
		Long:  long + "\n\n" + pathHelp,
		Example: fmt.Sprintf(`  gatesync %[1]s
  gatesync %[1]s --tree server synapse-configs/default/api/orders.xml
  gatesync %[1]s --node gw2`, verb),
	}
	cmd.Flags().StringVar(&tree, "tree", "", "only in this tree")
	on.flags(cmd)
	var dryRun, force bool
	if verb != "retry" {
		cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list what would change, and change nothing")
	}
	if verb == "restore" {
		cmd.Flags().BoolVar(&force, "force", false, "also remove the files of a first import that is held")
	}
	var found atomic.Bool // a node holds one of the paths
	resolve := func(cmd *cobra.Command, args []string) error {
		var unresolved error // reported after the mistakes that need no daemon to be seen
		if slices.ContainsFunc(args, client.StartsWithDot) {
			unresolved = a.readOwnNode(cmd.Context(), func(ctx context.Context, c pb.LocalClient) error {
				in, paths, err := a.client(c).ShellPaths(ctx, tree, args)
				if err == nil {
					tree, args = in, paths
				}
				return err
			})
		}
		req := &pb.ResolveRequest{Action: verb, Tree: tree, Force: force}
		located := false // by the daemon, which knows the directories of the trees
		for _, arg := range args {
			arg = filepath.Clean(arg)
			req.Paths = append(req.Paths, []byte(arg))
			if filepath.IsAbs(arg) || arg == "." {
				located = true
			} else if _, err := manifest.ParsePath(arg); err != nil {
				return usage(cmd, errors.Join(unresolved, fmt.Errorf("%w; paths are relative to the tree's root", err)))
			}
		}
		if unresolved != nil {
			return unresolved
		}
		locate := func(ctx context.Context, c pb.LocalClient) error {
			if !located {
				return nil
			}
			at, err := c.Locate(ctx, &pb.LocateRequest{Tree: tree, Paths: req.GetPaths()})
			req.Tree, req.Paths, located = at.GetTree(), at.GetPaths(), false
			return err
		}
		if located && !a.isHere(on) { // the paths are those of this machine, and other nodes take only paths in a tree
			if err := a.runningNode(cmd.Context(), locate); err != nil {
				return err
			}
		}
		if req.GetTree() != "" {
			on.trees = []string{req.GetTree()}
		}
		here, isHere := a.changeNode, a.isHere(on)
		if dryRun {
			here, req.Action = a.readCurrentNode, repair.Preview+verb
		}
		return a.onNodes(cmd.Context(), on, here, func(ctx context.Context, a *app, c pb.LocalClient) error {
			if err := locate(ctx, c); err != nil {
				return err
			}
			restore := restoring{holder: c, isHere: isHere}
			var accidents []client.Accident
			var err error
			if verb == "restore" {
				if accidents, err = a.findAccidents(ctx, restore, req); err != nil {
					return err
				}
			}
			var res *pb.ResolveResponse
			decide := func() (err error) {
				res, err = c.Resolve(ctx, req)
				return err
			}
			broughtBack := 0
			if dryRun {
				err = decide()
			} else {
				broughtBack, err = a.undoAccidents(ctx, restore, accidents, decide)
			}
			if res == nil {
				return err
			}
			if res.GetResolved() > 0 || len(res.GetAffected()) > 0 {
				found.Store(true)
			}
			defer printOptional(a.Stderr, "%s\n", strings.Join(listOf(res.GetHints(), a.advise), "\n"))
			if dryRun {
				return a.showPreview(res, verb, accidents)
			}
			if on.all { // the second line points to the other nodes, which get the command too
				res.Note, _, _ = strings.Cut(res.GetNote(), "\n")
			}
			return errors.Join(a.showResolved(res, verb, done, broughtBack), err)
		})
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := resolve(cmd, args)
		if verb == "restore" && !found.Load() {
			if mistake := mistakenBackup(args); mistake != nil {
				return &advisedError{mistake.Error(), cmp.Or(err, mistake)}
			}
		}
		return err
	}
	return a.jsonFlag(cmd)
}

// showResolved prints the result of approve, restore or retry. It fails if any tree has failed.
func (a *app) showResolved(res *pb.ResolveResponse, verb, done string, broughtBack int) error {
	var failed error
	if len(res.GetFailed()) > 0 {
		failed = fmt.Errorf("failed in some trees: %s", strings.Join(res.GetFailed(), "; "))
	}
	if res.GetResolved() > 0 {
		fmt.Fprintf(a.textOut(), "%s %s\n", done, text.HeldScope(res.GetResolved(), res.GetWholeTrees()))
	}
	if verb == "approve" && len(res.GetWholeTrees()) > 0 {
		fmt.Fprintln(a.textOut(), "all differences in an approved directory go to all nodes, unless the check or the guard holds them")
	}

	for _, hooks := range res.GetAgain() {
		fmt.Fprintf(a.textOut(), "started again in %s\n", hooks)
	}
	if res.GetResolved() == 0 && len(res.GetAgain()) == 0 && failed == nil {
		note := a.fromOtherNode(res.GetNote())
		fmt.Fprintln(a.textOut(), "nothing to do:", cmp.Or(note, "no path can be retried, and no hook has failed"))
	}
	return errors.Join(failed, a.printFacts(struct {
		Resolved uint64   `json:"resolved"`
		Again    []string `json:"started_again,omitempty"`
		// BroughtBack counts the files that a restore has committed again.
		BroughtBack int `json:"brought_back,omitempty"`
	}{res.GetResolved(), res.GetAgain(), broughtBack}))
}
