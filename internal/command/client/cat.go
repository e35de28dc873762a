package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Cat writes the content that a file had at a revision or a time.
func (c Client) Cat(ctx context.Context, tree string, at history.Point, path string, w io.Writer) error {
	l, err := c.FindTree(ctx, tree, []string{path}, at)
	if err != nil {
		return err
	}
	if len(l.Paths) == 0 {
		return fmt.Errorf("%s is the directory of tree %s: name a file in it", text.Path(path), l.Tree)
	}
	View, err := c.View(ctx, l.Tree, l.Revision, l.Paths)
	if err != nil {
		return err
	}
	name := text.Path(string(l.Paths[0]))
	switch e := View.Entry(l.Paths[0]); {
	case e.Absent():
		return fmt.Errorf("there was no %s in tree %s at revision %d: `gatesync log --tree %s %s` lists its revisions",
			name, l.Tree, l.Revision, l.Tree, text.Quote(string(l.Paths[0])))
	case e.IsDir():
		return fmt.Errorf("%s is a directory: `gatesync materialize` copies a whole tree", name)
	case !e.HasContent():
		return fmt.Errorf("%s is a link to %s", name, text.Path(e.Target))
	default:
		gone, err := c.fetch(ctx, []manifest.Entry{e})
		if err != nil {
			return err
		}
		if gone[e.Digest] {
			return c.missingContentError(ctx, l)
		}
		return c.CopyContent(ctx, &pb.ContentRequest{Digest: e.Digest[:]}, w)
	}
}

// missingContentError explains that the content of a file is not kept, and names the oldest revision
// after it whose content is.
func (c Client) missingContentError(ctx context.Context, l Location) error {
	var later []manifest.Commit // the newest first
	req := &pb.LogRequest{Tree: l.Tree, Under: [][]byte{[]byte(l.Paths[0])}, Limit: math.MaxInt32, Paths: true}
	err := c.Commits(ctx, req, func(commit manifest.Commit) error {
		if commit.Revision > l.Revision {
			later = append(later, commit)
		}
		return nil
	})
	if err != nil {
		return err
	}
	what := fmt.Sprintf("no reachable member has the content of %s as of revision %d", text.Path(string(l.Paths[0])), l.Revision)
	for i := len(later) - 1; i >= 0; i-- {
		e := later[i].Changes[0].New
		if !e.HasContent() {
			continue
		}
		gone, err := c.fetch(ctx, []manifest.Entry{e})
		if err != nil {
			return err
		}
		if !gone[e.Digest] {
			return fmt.Errorf("%s: the oldest available revision is %d", what, later[i].Revision)
		}
	}
	return errors.New(what)
}
