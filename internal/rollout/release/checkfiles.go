package release

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// tryFiles runs one of gatesync's own checks in this process, on the content that a change brings.
func (j *checker) tryFiles(ctx context.Context, from, to *manifest.Manifest) (Outcome, error) {
	o := Outcome{At: time.Now()}
	changes := j.newContent(from, to)
	unstored := lists.Filter(changes, func(c manifest.Change) bool { return c.New.HasContent() && !j.cfg.Has(c.New.Digest) })
	missing := lists.Map(unstored, func(c manifest.Change) manifest.BlobRef { return c.New.Blob() })
	var err error
	if len(missing) > 0 {
		err = j.fetch(ctx, missing, manifest.View{Manifest: from}.Replaced(changes))
	}
	var out tail
	for i := 0; i < len(changes) && err == nil; i++ {
		if err = ctx.Err(); err != nil {
			break
		}
		n, _ := to.Get(changes[i].Path)
		err = j.judgeFile(changes[i], isCommitted(n), &out)
	}
	o.Seconds, o.Output = time.Since(o.At).Seconds(), out.String()
	switch {
	case err != nil:
		err = fmt.Errorf("cannot read the files for the check: %w", err)
		o.Why = err.Error()
	case o.Output != "":
		o.Why = "gatesync probe " + j.program.words[2]
	default:
		o.OK = true
	}
	return o, err
}

// isCommitted reports whether an entry is from the log. Those that the function changed adds have no revision.
func isCommitted(n manifest.Node) bool { return n.Revision > 0 }

// newContent returns the changed files that the check judges. Content that has only moved is not among them.
// Neither is committed content of a kind.Tolerated format for a node that has no files yet.
func (j *checker) newContent(from, to *manifest.Manifest) (changes []manifest.Change) {
	type judged struct {
		manifest.Digest
		kind.Format
	}
	known := map[judged]bool{}
	manifest.Diff(from, to, func(p manifest.Path, was, is manifest.Node) {
		format := j.own.FormatOf(p)
		if format == nil || j.cfg.Ignore.Match(p, false) {
			return
		}
		if was.Entry.Kind == manifest.File {
			known[judged{was.Entry.Digest, format}] = true
		}
		_, isTolerated := format.(kind.Tolerated)
		isSpared := isTolerated && from.Len() == 0 && isCommitted(is)
		if is.Entry.Kind == manifest.File && !isSpared {
			changes = append(changes, manifest.Change{Path: p, New: is.Entry})
		}
	})
	return slices.DeleteFunc(changes, func(c manifest.Change) bool { return known[judged{c.New.Digest, j.own.FormatOf(c.Path)}] })
}

// judgeFile writes a line if the check refuses a file.
func (j *checker) judgeFile(c manifest.Change, committed bool, out io.Writer) error {
	blob, err := j.cfg.Content(c.New.Digest)
	if err != nil {
		return err
	}
	defer blob.Close()
	content, ok := blob.(io.ReaderAt)
	if !ok {
		all, err := io.ReadAll(blob)
		if err != nil {
			return err
		}
		content = bytes.NewReader(all)
	}
	refusal := j.own.FormatOf(c.Path).Judge(c.Path, content, c.New.Size, committed)
	if refusal == nil {
		return nil
	}
	if _, err := io.Copy(io.Discard, blob); err != nil { // only Read finds damage in the store
		return err
	}
	_, err = fmt.Fprintln(out, refusal)
	return err
}

// changedVariable tells a check which paths have changed.
const changedVariable = "GATESYNC_CHANGED"

// maxChangedBytes is half of what Linux allows for one variable.
const maxChangedBytes = 64 << 10

// changedPaths returns that variable, with one path a line. It returns nothing if the list would be incomplete.
func changedPaths(from, to *manifest.Manifest) (env []string) {
	var list strings.Builder
	complete := true
	manifest.Diff(from, to, func(p manifest.Path, was, is manifest.Node) {
		if complete && !was.Entry.Same(is.Entry) {
			list.WriteString(string(p) + "\n")
			complete = list.Len() <= maxChangedBytes && !strings.Contains(string(p), "\n")
		}
	})
	if !complete || list.Len() == 0 {
		return nil
	}
	return []string{changedVariable + "=" + strings.TrimSuffix(list.String(), "\n")}
}

// proposedPaths returns kind.ProposedVariable, with as many paths as fit.
func proposedPaths(from, to *manifest.Manifest) string {
	var list strings.Builder
	manifest.Diff(from, to, func(p manifest.Path, was, is manifest.Node) {
		if is.Entry.Kind == manifest.File && !isCommitted(is) && is.Entry.Digest != was.Entry.Digest && list.Len() < maxChangedBytes/4 {
			list.WriteString("/" + string(p) + "\n")
		}
	})
	return kind.ProposedVariable + "=" + list.String()
}
