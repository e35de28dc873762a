package client

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// rollback plans the return of a tree to an earlier state.
type rollback struct {
	daemon  Client
	timeout time.Duration
	to      Location        // the earlier state
	named   []manifest.Path // see Selection
	typed   []string        // the paths and names of the command
}

// Rollback prepares the edit that restores a tree, or some paths of it, as of a revision or a time.
// timeout bounds the wait for a quorum.
func (c Client) Rollback(ctx context.Context, tree string, at history.Point, paths []string, timeout time.Duration) (Edit, error) {
	meant, err := c.Select(ctx, tree, paths)
	if err != nil {
		return Edit{}, err
	}
	if meant.Unclear != nil {
		words := lists.Map(meant.Unclear.Files, func(f File) string { return text.Path(meant.Unclear.WordFor(f)) })
		return Edit{}, fmt.Errorf("%w:\n  %s", meant.Unclear, strings.Join(words, "\n  "))
	}

	to, err := c.FindTree(ctx, meant.Tree, Hints{Changes: true, Paths: meant.Paths, From: at})
	if err != nil {
		return Edit{}, err
	}
	r := &rollback{c, timeout, to, meant.Named, paths}
	summary := fmt.Sprintf("rolled back to revision %d", to.Revision)
	return Edit{Tree: to.Tree, Summary: summary, To: to.Revision, rollout: Rollout{AtOnce: true, undoes: true}, plan: r.plan}, nil
}

// plan returns the changes that restore the earlier state, and fetches their content.
func (r *rollback) plan(ctx context.Context) ([]manifest.Committed, error) {
	reading, cancel := context.WithTimeout(ctx, r.timeout) // it waits for a quorum
	defer cancel()
	is, err := r.daemon.readReplicated(reading, r.to.Tree, 0)
	if err != nil {
		return nil, err
	}
	changes, lost, err := r.back(ctx, is, r.to.Revision)
	if err == nil && lost != nil {
		err = r.missingContentError(ctx, is, lost)
	}
	return changes, err
}

// back returns the changes that lead to a revision, and those of them whose content no
// member has any more.
func (r *rollback) back(ctx context.Context, is *manifest.Manifest, rev manifest.Revision) (changes, lost []manifest.Committed, err error) {
	was, err := r.daemon.readReplicated(ctx, r.to.Tree, rev)
	if err != nil {
		return nil, nil, err
	}
	if was.Len() == 0 && is.Len() > 0 && len(r.to.Paths) == 0 {
		return nil, nil, fmt.Errorf("tree %s was empty at revision %d: name the paths that should be deleted", r.to.Tree, rev)
	}

	if err := checkReplacedVersion(was, is, r.named, r.typed); err != nil {
		return nil, nil, err
	}

	// A policy may have come and gone since. If no path is left, Back names one that is missing.
	isPassing := func(p manifest.Path) bool { return was.Entry(p).Absent() && is.Entry(p).Absent() }
	paths := lists.Without(r.to.Paths, lists.Filter(r.named, isPassing))
	if len(paths) == 0 {
		paths = r.to.Paths
	}

	changes, err = history.Back(was, is, paths)
	if err != nil && slices.ContainsFunc(paths, isPassing) {
		err = fmt.Errorf("%w\nto get a deleted file back, name a revision before its deletion: `gatesync log` lists them", err)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("revision %d: %w", rev, err)
	}
	lost, err = r.daemon.fetchFor(ctx, changes)
	return changes, lost, err
}

// missingContentError explains that content is not kept any more, and names the oldest revision to
// which a rollback is possible.
func (r *rollback) missingContentError(ctx context.Context, is *manifest.Manifest, lost []manifest.Committed) error {
	what := lostContent(lost, r.to.Revision)
	later := map[manifest.Path][]manifest.Revision{} // the newest first
	req := &pb.LogRequest{Tree: r.to.Tree, Limit: math.MaxInt32, Paths: true}
	err := r.daemon.Commits(ctx, req, func(c manifest.Commit) error {
		for _, ch := range c.Changes {
			later[ch.Path] = append(later[ch.Path], c.Revision)
		}
		return nil
	})
	if err != nil {
		return err
	}
	rev := r.to.Revision
	for len(lost) > 0 && err == nil {
		// Until each lost file has changed, the same content is needed.
		from := rev
		for _, ch := range lost {
			next := r.to.Newest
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
	return fmt.Errorf("%s, so nothing was changed: the oldest available revision is %d", what, rev)
}
