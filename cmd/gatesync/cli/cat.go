package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) catCmd() *cobra.Command {
	var tree string
	cmd := &cobra.Command{
		Use:   "cat REV:PATH",
		Short: "Print a file as of any kept revision",
		Long: `Print a file as it was at a revision, or at a time. PATH alone prints the newest
revision that is committed. Nothing changes.

` + pathHelp,
		Example: `  gatesync cat --data-dir /var/lib/gatesync 1234:conf/routes.xml
  gatesync cat --data-dir /var/lib/gatesync '1 hour ago:conf/routes.xml' > before.xml`,
		Args: exactArgs("REV:PATH"),
	}
	cmd.Flags().StringVar(&tree, "tree", "", "the tree, if several could be meant")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at, path := history.SplitPath(args[0], time.Now())
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			return past{c}.cat(cmd.Context(), tree, at, path, unescaped(a.Stdout))
		})
	}
	return cmd
}

func (p past) cat(ctx context.Context, tree string, at history.Point, path string, w io.Writer) error {
	l, err := p.locateTree(ctx, tree, []string{path}, at)
	if err != nil {
		return err
	}
	if len(l.paths) == 0 {
		return fmt.Errorf("%s is the directory of tree %s: name a file in it", showPath(path), l.tree)
	}
	view, err := p.view(ctx, l.tree, l.revision, l.paths)
	if err != nil {
		return err
	}
	name := showPath(string(l.paths[0]))
	switch e := view.Entry(l.paths[0]); {
	case e.Absent():
		return fmt.Errorf("there was no %s in tree %s at revision %d: `gatesync log --tree %s %s` lists its revisions",
			name, l.tree, l.revision, l.tree, shellWord(string(l.paths[0])))
	case e.IsDir():
		return fmt.Errorf("%s is a directory: `gatesync materialize` copies a whole tree", name)
	case !e.HasContent():
		return fmt.Errorf("%s is a link to %s", name, showPath(e.Target))
	default:
		gone, err := p.missing(ctx, []manifest.Entry{e})
		if err != nil {
			return err
		}
		if gone[e.Digest] {
			return p.trimmed(ctx, l)
		}
		return p.copyContent(ctx, e, w)
	}
}

// trimmed explains that the content of a file is not kept, and names the oldest revision
// after it whose content is.
func (p past) trimmed(ctx context.Context, l located) error {
	var later []manifest.Commit // the newest first
	req := &pb.LogRequest{Tree: l.tree, Under: [][]byte{[]byte(l.paths[0])}, Limit: math.MaxInt32, Paths: true}
	err := p.commits(ctx, req, func(c manifest.Commit) error {
		if c.Revision > l.revision {
			later = append(later, c)
		}
		return nil
	})
	if err != nil {
		return err
	}
	what := fmt.Sprintf("no member that answers has the content of %s as of revision %d any more", showPath(string(l.paths[0])), l.revision)
	for i := len(later) - 1; i >= 0; i-- {
		e := later[i].Changes[0].New
		if !e.HasContent() {
			continue
		}
		gone, err := p.missing(ctx, []manifest.Entry{e})
		if err != nil {
			return err
		}
		if !gone[e.Digest] {
			return fmt.Errorf("%s: the oldest revision that can be had is %d", what, later[i].Revision)
		}
	}
	return errors.New(what)
}
