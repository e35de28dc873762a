package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) showCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show REV [PATH…]",
		Short: "Show one revision: who, when, why, and what changed in each file",
		Long: `Show one revision: the node and the person that made it, the time, the message, and
what changed in each file. Texts are compared line by line, archives (.war,
.jar, .zip) file by file. Of other files it shows sizes and digests.

REV is a number from ` + "`gatesync log`" + `, or a time: then it is the newest revision
that is not later.

` + pathHelp,
		Example: `  gatesync show --data-dir /var/lib/gatesync 1234
  gatesync show --data-dir /var/lib/gatesync 1234 conf/routes.xml
  gatesync show --data-dir /var/lib/gatesync now`,
		Args: someArgs("REV"),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at, err := point(args[0])
		if err != nil {
			return usage(cmd, err)
		}
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			return a.showRevision(cmd.Context(), past{c}, at, args[1:])
		})
	}
	return a.jsonFlag(cmd)
}

func (a *app) showRevision(ctx context.Context, c past, at history.Point, paths []string) error {
	l, err := c.locate(ctx, "", nil, at)
	if err != nil {
		return err
	}
	var commit manifest.Commit
	err = c.commits(ctx, &pb.LogRequest{From: uint64(l.revision), Limit: 1, Paths: true}, func(m manifest.Commit) error {
		commit = m
		return nil
	})
	switch {
	case err != nil:
		return err
	case commit.Revision == 0 || commit.Revision != l.revision:
		return fmt.Errorf("the history does not have revision %d any more: `gatesync log` lists those that are kept", l.revision)
	}
	if len(paths) > 0 {
		in, err := c.locate(ctx, commit.Tree, paths, history.Point{})
		if err != nil {
			return err
		}
		var ok bool
		if commit, ok = history.Touching(commit, in.paths); !ok {
			return fmt.Errorf("revision %d changed nothing there", l.revision)
		}
	}
	s, err := askStatus(ctx, c)
	if err != nil {
		return err
	}
	row := newJSONCommit(commit, memberNames(s))
	if a.json {
		row.Changes = []jsonChange{}
		return a.printCompared(ctx, c, row, commit.Changes)
	}
	fmt.Fprintf(a.Stdout, "revision %d of tree %s\n", commit.Revision, commit.Tree)
	fmt.Fprintf(a.Stdout, "time:    %s\nnode:    %s\n", stamp(commit.Time), row.Name)
	if row.Author != "" {
		fmt.Fprintf(a.Stdout, "by:      %s\n", showPath(row.Author))
	}
	if row.Message != "" {
		fmt.Fprintf(a.Stdout, "message: %s\n", showPath(row.Message))
	}
	fmt.Fprintf(a.Stdout, "changes: %s\n\n", summarize(commit.Changes, true))
	return c.compare(ctx, commit.Changes, a.differences().show)
}

func (a *app) diffCmd() *cobra.Command {
	var tree string
	cmd := &cobra.Command{
		Use:   "diff REV[..REV] [PATH…]",
		Short: "Compare two revisions of a tree, or one with the newest",
		Long: `Compare a tree as of two revisions, or as of one revision with the newest. REV is a
number from ` + "`gatesync log`" + `, or a time.

` + pathHelp + `

Texts are compared line by line, and ` + "`patch -p1`" + ` reads the output. Archives (.war,
.jar, .zip) are compared file by file. Of other files it shows sizes and
digests. The exit code is 3 if anything differs.`,
		Example: `  gatesync diff --data-dir /var/lib/gatesync 1200
  gatesync diff --data-dir /var/lib/gatesync 1200..1234 conf/routes.xml
  gatesync diff --data-dir /var/lib/gatesync '1 hour ago' conf`,
		Args: someArgs("REV[..REV]"),
	}
	cmd.Flags().StringVar(&tree, "tree", "", "the tree, if several could be meant")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		from, to, err := parseRange(args[0])
		if err != nil {
			return usage(cmd, err)
		}
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			return a.diff(cmd.Context(), past{c}, tree, from, to, args[1:])
		})
	}
	return a.jsonFlag(cmd)
}

func (a *app) diff(ctx context.Context, c past, tree string, from, to history.Point, paths []string) error {
	begin, err := c.locateTree(ctx, tree, paths, from)
	if err != nil {
		return err
	}
	end, err := c.locate(ctx, begin.tree, nil, to)
	if err != nil {
		return err
	}
	was, err := c.view(ctx, begin.tree, begin.revision, begin.paths)
	if err != nil {
		return err
	}
	is, err := c.view(ctx, begin.tree, end.revision, begin.paths)
	if err != nil {
		return err
	}
	changes := history.Changes(was, is)
	if a.json {
		err = a.printCompared(ctx, c, struct {
			Tree    string       `json:"tree"`
			From    uint64       `json:"from"`
			To      uint64       `json:"to"`
			Changes []jsonChange `json:"changes"`
		}{begin.tree, uint64(begin.revision), uint64(end.revision), []jsonChange{}}, changes)
	} else {
		err = c.compare(ctx, changes, a.differences().show)
	}
	if err != nil {
		return err
	}
	if len(changes) > 0 {
		return silent(errDifferences)
	}
	return nil
}
