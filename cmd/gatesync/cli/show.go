package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/command/whichtree"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) showCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show REV [PATH…]",
		Short: "Show a revision and its changes",
		Long: `Show a revision: its node, author, time and message, and the changes in each file.
Text files are compared line by line, and archives (.war, .jar, .zip) entry by
entry. For other files, sizes and digests are shown.

REV is a number from ` + "`gatesync log`" + `, or a time. A time selects the last revision at
or before it.

` + pathHelp,
		Example: `  gatesync show 1234
  gatesync show 1234 ` + exampleAPI + `
  gatesync show now`,
		Args: someArgs("REV"),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at, err := history.ParsePoint(args[0], time.Now())
		if err != nil {
			return usage(cmd, err)
		}
		return a.readCurrentNode(cmd.Context(), func(ctx context.Context, c pb.LocalClient) error {
			return a.showRevision(ctx, a.client(c), at, args[1:])
		})
	}
	return a.jsonFlag(cmd)
}

func (a *app) showRevision(ctx context.Context, c client.Client, at history.Point, paths []string) error {
	l, err := c.Find(ctx, "", nil, at)
	if err != nil {
		return err
	}
	commit, err := c.OneCommit(ctx, "", l.Revision)
	switch {
	case err != nil:
		return err
	case commit.Revision == 0:
		return fmt.Errorf("the history does not have revision %d any more: `gatesync log` lists the available revisions", l.Revision)
	}
	if len(paths) > 0 {
		in, err := c.Find(ctx, commit.Tree, paths, history.Point{})
		if err != nil {
			return err
		}
		var ok bool
		if commit, ok = history.Touching(commit, in.Paths); !ok {
			return fmt.Errorf("revision %d changed nothing there", l.Revision)
		}
	}
	s, err := client.Status(ctx, c)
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
	printOptional(a.Stdout, "by:      %s\n", text.Path(row.Author))
	printOptional(a.Stdout, "message: %s\n", text.Path(row.Message))
	if row.NoCheck {
		fmt.Fprintln(a.Stdout, "check:   skipped with --no-check")
	}
	fmt.Fprintf(a.Stdout, "changes: %s\n\n", summarize(commit.Changes, true))
	return c.Compare(ctx, commit.Changes, a.diffPrinter().show)
}

func (a *app) diffCmd() *cobra.Command {
	var tree string
	var held bool
	var on nodeChoice
	cmd := &cobra.Command{
		Use:   "diff REV[..REV] [PATH…]",
		Short: "Compare two revisions of a tree, or one with the newest",
		Long: `Compare two revisions of a tree, or one revision with the newest. REV is a number
from ` + "`gatesync log`" + `, or a time. 12..14 shows what 13 and 14 have changed.

With --held there is no REV. The cluster's files are then compared with the changes
that a node holds.

` + pathHelp + "\n\n" + nameHelp + `

Text files are compared line by line, in a format that ` + "`patch -p1`" + ` accepts. Archives
(.war, .jar, .zip) are compared entry by entry. For other files, sizes and digests
are shown. The exit code is 3 if anything differs.`,
		Example: `  gatesync diff 1200
  gatesync diff 1200..1234 ` + exampleAPI + `
  gatesync diff '1 hour ago' carbonapps
  gatesync diff --held --node gw2`,
		Args: func(cmd *cobra.Command, args []string) error {
			if held {
				return nil
			}
			if on.node != "" {
				return usage(cmd, errors.New("--node needs --held, because all nodes have the same revisions"))
			}
			return someArgs("REV[..REV]")(cmd, args)
		},
	}
	cmd.Flags().BoolVar(&held, "held", false, "compare the cluster's files with the held changes")
	on.nodeFlag(cmd)
	cmd.Flags().StringVar(&tree, "tree", "", treeUsage)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if held {
			return a.diffHeld(cmd.Context(), on, tree, args)
		}
		from, to, err := history.ParseRange(args[0], time.Now())
		if err != nil {
			return usage(cmd, err)
		}

		err = a.readCurrentNode(cmd.Context(), func(ctx context.Context, c pb.LocalClient) error {
			return a.diff(ctx, a.client(c), tree, from, to, args[1:])
		})

		advice := secondRevisionAdvice(args)
		isNoPath := errors.As(err, new(*whichtree.Doubt)) || errors.As(err, new(*client.UnknownNameError))
		if advice != "" && isNoPath { // no tree would help
			return errors.New(advice)
		}
		printOptional(a.Stderr, "%s\n", advice)
		return err
	}
	return a.jsonFlag(cmd)
}

// secondRevisionAdvice says how to name a range, if the first path of a diff looks like a revision or a time. Otherwise it returns "".
// A number may still be a path, as that of a WSO2 tenant is.
func secondRevisionAdvice(args []string) string {
	if len(args) < 2 || strings.Contains(args[0], "..") {
		return ""
	}
	if _, err := history.ParsePoint(args[1], time.Now()); err != nil {
		return ""
	}
	return fmt.Sprintf("%s is taken for a path; to compare two revisions, write %s", text.Quote(args[1]), text.Quote(args[0]+".."+args[1]))
}

func (a *app) diff(ctx context.Context, c client.Client, tree string, from, to history.Point, paths []string) error {
	meant, err := c.Select(ctx, tree, paths)
	if err != nil {
		return err
	}

	begin, err := c.FindTree(ctx, meant.Tree, client.Hints{Paths: meant.Paths, From: from, To: to})
	if err != nil {
		return err
	}
	end, err := c.Find(ctx, begin.Tree, nil, to)
	if err != nil {
		return err
	}
	was, err := c.View(ctx, begin.Tree, begin.Revision, begin.Paths)
	if err != nil {
		return err
	}
	is, err := c.View(ctx, begin.Tree, end.Revision, begin.Paths)
	if err != nil {
		return err
	}
	for _, p := range lists.Without(begin.Paths, meant.Named) {
		if was.Entry(p).Absent() && is.Entry(p).Absent() {
			c.Notice(fmt.Sprintf("tree %s has no path %s in either revision", begin.Tree, text.Path(string(p))))
		}
	}
	return a.printDiff(ctx, c, struct {
		Tree    string       `json:"tree"`
		From    uint64       `json:"from"`
		To      uint64       `json:"to"`
		Changes []jsonChange `json:"changes"`
	}{begin.Tree, uint64(begin.Revision), uint64(end.Revision), []jsonChange{}}, history.Changes(was, is))
}

// printDiff prints changes, and returns errDifferences if there are any. head has the other fields for --json.
func (a *app) printDiff(ctx context.Context, c client.Client, head any, changes []manifest.Committed) (err error) {
	if a.json {
		err = a.printCompared(ctx, c, head, changes)
	} else {
		err = c.Compare(ctx, changes, a.diffPrinter().show)
	}
	if err == nil && len(changes) > 0 {
		return silent(errDifferences)
	}
	return err
}
