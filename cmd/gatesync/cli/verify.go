package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/pieces"
	"github.com/gatesync/gatesync/internal/base/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) verifyCmd() *cobra.Command {
	var on nodeChoice
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Reread every file and report differences",
		Long: `Reread every file in a node's trees and content store, even if its modification
time has not changed, and compare it with the committed state. Nothing is changed.

Without a quorum, the files are compared with the newest revision on this node.

The exit code is 3 if something differs. It is 5 if nothing differs but there is no
quorum, because the cluster may have newer revisions.`,
		Example: `  gatesync verify
  gatesync verify --all`,
	}
	cmd.Flags().StringArrayVar(&on.trees, "tree", nil, "only this tree (repeatable)")
	on.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.onNodes(cmd.Context(), on, a.runningNode, func(ctx context.Context, a *app, c pb.LocalClient) error {
			r := &verifyReport{app: a, drifts: []jsonDrift{}, bar: a.newProgress("verify")}
			if on.all { // the output of a node is printed when all have ended
				r.bar = newProgress(io.Discard, "verify", a.json)
			}
			stream, err := c.Verify(ctx, &pb.VerifyRequest{Trees: on.trees})
			err = pieces.Each(stream, err, r.take)
			r.bar.end()
			if err != nil {
				return err
			}
			return r.finish()
		})
	}
	return a.jsonFlag(cmd)
}

// verifyReport collects and prints the results of a verify.
type verifyReport struct {
	app     *app
	bar     *progress
	drifts  []jsonDrift
	summary *pb.Summary
}

type jsonDrift struct {
	Tree string `json:"tree"`
	jsonPath
	What string `json:"what"`          // missing, extra, content, mode, kind, busy, unreadable, corrupt
	Size int64  `json:"size"`          // as committed
	Why  string `json:"why,omitempty"` // for people
}

func (r *verifyReport) take(ev *pb.VerifyEvent) error {
	switch {
	case ev.GetDrift() != nil:
		d := ev.GetDrift()
		r.drifts = append(r.drifts, jsonDrift{d.GetTree(), newJSONPath(d.GetPath()), d.GetWhat(), d.GetSize(), d.GetWhy()})
		fmt.Fprintf(r.app.textOut(), "%-10s %s: %s%s\n", d.GetWhat(), d.GetTree(), text.Path(string(d.GetPath())), because(d.GetWhy()))
	case ev.GetProgress() != nil:
		r.bar.show(ev.GetProgress())
	case ev.GetSummary() != nil:
		r.summary = ev.GetSummary()
	}
	return nil
}

// finish prints the summary. Its error determines the exit code.
func (r *verifyReport) finish() error {
	facts := struct {
		Revision uint64      `json:"revision"`
		Current  bool        `json:"current"` // there was a quorum: the cluster had no newer revision
		Bytes    uint64      `json:"bytes"`
		Drifts   []jsonDrift `json:"drifts"`
	}{r.summary.GetRevision(), !r.summary.GetPast(), r.summary.GetBytes(), r.drifts}
	drift := "no drift"
	if n := len(r.drifts); n > 0 {
		drift = "drift of " + text.Plural(n, "path")
	}
	if err := r.app.printResult(facts, "%s of content verified, %s at revision %s\n",
		text.Size(r.summary.GetBytes()), drift, text.Count(r.summary.GetRevision())); err != nil {
		return err
	}
	switch {
	case len(r.drifts) > 0:
		return silent(errDifferences)
	case r.summary.GetPast():
		return fmt.Errorf("%w: the cluster may have a newer revision than %s", cluster.ErrNoQuorum, text.Count(r.summary.GetRevision()))
	}
	return nil
}

// because returns a reason in parentheses, "" when there is none.
func because(why string) string { return optional(" (%s)", why) }
