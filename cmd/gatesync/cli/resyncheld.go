package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

// resyncHeld has the holds about which a resync says more than their number.
type resyncHeld struct {
	doubtful      []string // trees with old files that may be a rollback
	awaitingStart uint64   // paths that only wait until their stopped gateway can try them
}

// askAboutHeld finds out why paths are held after a resync of some trees, or of all.
func (r *resyncReport) askAboutHeld(ctx context.Context, c pb.LocalClient, trees []string) error {
	r.held = resyncHeld{}
	if r.dryRun || r.summary.GetHeld() == 0 {
		return nil
	}
	res, err := c.Held(ctx, &pb.HeldRequest{})
	if err != nil {
		return err
	}

	for _, item := range res.GetItems() {
		tree, reason := item.GetTree(), repair.ParseReason(item.GetWhy())
		switch {
		case len(trees) > 0 && !slices.Contains(trees, tree):
		case reason.Cause == repair.Doubtful && !slices.Contains(r.held.doubtful, tree):
			r.held.doubtful = append(r.held.doubtful, tree)
		case reason.IsUntried() && slices.Contains(r.summary.GetStopped(), tree):
			r.held.awaitingStart++
		}
	}
	return nil
}

// markHeld gives the failure of a resync the exit code of a hold, if a held directory has ended it.
func (r *resyncReport) markHeld(failure error) error {
	if r.summary.GetHeld() == 0 {
		return failure
	}
	return &advisedError{failure.Error(), errors.Join(failure, client.ErrHeld)}
}

// printHeld says what ends the holds.
func (r *resyncReport) printHeld() {
	out := r.app.textOut()
	for _, tree := range r.held.doubtful {
		fmt.Fprintf(out, "tree %s has files of an earlier state, which were neither sent nor replaced\n", tree)
	}
	if len(r.held.doubtful) > 0 {
		fmt.Fprintln(out, r.app.advise("if that is a release or a rollback, send it with `gatesync approve`"))
		fmt.Fprintln(out, r.app.advise("if it is a restored backup, get the current files with `gatesync resync --cluster-wins`"))
	}

	if r.held.awaitingStart > 0 {
		fmt.Fprintf(out, "the gateway has to try %s first; once it runs, the daemon or the next resync does the rest\n",
			text.Plural(r.held.awaitingStart, "edit"))
	}
}
