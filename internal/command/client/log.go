package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// LogQuery selects revisions.
type LogQuery struct {
	Tree  string          // empty for all trees
	Paths []manifest.Path // only changes at or below these paths of Tree, and their other names
	Since int64           // the earliest time, in Unix nanoseconds
	After manifest.Revision
	From  manifest.Revision // the newest revision to list; 0 is the newest of all
	Limit uint32            // 0 is the daemon's default
}

// LogEntry is a revision with the changes that a query selects.
type LogEntry struct {
	manifest.Commit
	Renames []history.Rename // of the paths of the query
}

// renameSpan is how many revisions before and after a half of a rename are searched for the other.
const renameSpan = 8

// errPause ends the reading of a stream early.
var errPause = errors.New("paused")

// History lists revisions, the newest first. Where a path was renamed, it continues with the old name too.
func (c Client) History(ctx context.Context, q LogQuery, fn func(LogEntry) error) error {
	for {
		var renamed LogEntry
		err := c.readLog(ctx, q, func(commit manifest.Commit) (err error) {
			if commit.Revision <= q.After {
				return errPause
			}
			if renamed, err = c.renamedIn(ctx, commit, q.Paths); err != nil {
				return err
			}
			if len(renamed.Renames) > 0 {
				return errPause
			}
			if q.Limit > 0 {
				q.Limit--
			}
			return fn(LogEntry{Commit: commit})
		})
		if len(renamed.Renames) == 0 {
			if errors.Is(err, errPause) {
				return nil
			}
			return err
		}
		for _, r := range renamed.Renames {
			q.Paths = append(slices.Clip(q.Paths), r.From)
		}
		renamed.Commit, _ = history.Touching(renamed.Commit, q.Paths)
		if err := fn(renamed); err != nil || q.Limit == 1 || renamed.Revision == 1 {
			return err
		}
		q.From, q.Limit = renamed.Revision-1, max(q.Limit, 1)-1
	}
}

func (c Client) readLog(ctx context.Context, q LogQuery, fn func(manifest.Commit) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	req := &pb.LogRequest{From: uint64(q.From), Limit: q.Limit, Tree: q.Tree, Paths: true, SinceNs: q.Since, Under: lists.Bytes(q.Paths)}
	return c.Commits(ctx, req, fn)
}

// renamedIn returns the whole commit with the renames that have brought one of the paths into being.
func (c Client) renamedIn(ctx context.Context, part manifest.Commit, paths []manifest.Path) (e LogEntry, err error) {
	added := lists.Collect(part.Changes, func(ch manifest.Committed) (manifest.Path, bool) {
		return ch.Path, ch.Old.Entry.Absent() && slices.Contains(paths, ch.Path)
	})
	if len(added) == 0 {
		return e, nil
	}
	var near []manifest.Commit
	around := LogQuery{
		Tree: part.Tree, From: part.Revision + renameSpan, Limit: 2*renameSpan + 1, Since: part.Time - int64(history.MaxRenameGap),
	}
	err = c.readLog(ctx, around, func(commit manifest.Commit) error {
		near = append(near, commit)
		if commit.Revision == part.Revision {
			e.Commit = commit
		}
		return nil
	})
	if err != nil {
		return e, err
	}
	e.Renames = slices.DeleteFunc(history.Renames(e.Commit, near), func(r history.Rename) bool { return !slices.Contains(added, r.To) })
	return e, nil
}

const (
	// followInterval is how often Follow asks for new revisions.
	followInterval = 200 * time.Millisecond
	// maxFollowBatch is how many revisions Follow reads at once.
	maxFollowBatch = 200
)

// Follower lists revisions as they are committed, the oldest first and each once. It keeps its
// position, so Follow can be called again after a restart of the daemon.
type Follower struct {
	Query LogQuery
	// Resume starts after Query.After. Otherwise the newest Query.Limit revisions come first, and 0 means none.
	Resume bool

	recent []manifest.Commit
}

// Follow calls fn for each revision, until ctx ends or a call fails.
func (f *Follower) Follow(ctx context.Context, c Client, fn func(LogEntry) error) error {
	for {
		at, err := c.Locate(ctx, &pb.LocateRequest{})
		if err != nil {
			return err
		}
		newest, after := manifest.Revision(at.GetNewest()), f.Query.After
		switch {
		case !f.Resume:
			err = f.begin(ctx, c, newest, fn)
		case newest <= after:
			err = await.For(ctx, followInterval)
		default:
			err = f.next(ctx, c, min(newest, after+maxFollowBatch), fn)
		}
		if err != nil {
			return err
		}
	}
}

// begin lists the last revisions up to newest.
func (f *Follower) begin(ctx context.Context, c Client, newest manifest.Revision, fn func(LogEntry) error) error {
	var past []LogEntry
	if q := f.Query; q.Limit > 0 && newest > 0 {
		q.From = newest
		if err := c.History(ctx, q, func(e LogEntry) error { past = append(past, e); return nil }); err != nil {
			return err
		}
	}
	for _, e := range slices.Backward(past) {
		if err := fn(e); err != nil {
			return err
		}
		f.Query.After = e.Revision
	}
	f.Query.After, f.Resume = newest, true
	return nil
}

// next lists the revisions after the position, up to last.
func (f *Follower) next(ctx context.Context, c Client, last manifest.Revision, fn func(LogEntry) error) error {
	after := f.Query.After
	batch, err := c.listCommits(ctx, &pb.LogRequest{From: uint64(last), Limit: uint32(last - after), Paths: true})
	if err != nil {
		return err
	}
	batch = slices.DeleteFunc(batch, func(commit manifest.Commit) bool { return commit.Revision <= after })
	if len(batch) < int(last-after) {
		at, err := c.Locate(ctx, &pb.LocateRequest{})
		if err != nil {
			return err
		}
		if oldest := at.GetOldest(); uint64(after) < oldest {
			return fmt.Errorf("the history no longer has revision %d: skip what is missing with --after %d", after+1, oldest)
		}
	}
	for _, commit := range slices.Backward(batch) {
		if e, ok := f.selected(commit); ok {
			if err := fn(e); err != nil {
				return err
			}
		}
		f.Query.After = commit.Revision
	}
	f.Query.After = last
	return nil
}

// selected returns the part of a commit that the query selects. Where a path is renamed, the query gets the new name too.
func (f *Follower) selected(commit manifest.Commit) (e LogEntry, ok bool) {
	q := &f.Query
	if q.Tree != "" && commit.Tree != q.Tree || commit.Time < q.Since {
		return e, false
	}
	if len(q.Paths) > 0 {
		for _, r := range history.Renames(commit, f.recent) {
			if slices.Contains(q.Paths, r.From) && !slices.Contains(q.Paths, r.To) {
				q.Paths, e.Renames = append(q.Paths, r.To), append(e.Renames, r)
			}
		}
		f.recent = append(f.recent[max(0, len(f.recent)-renameSpan+1):], commit)
	}
	e.Commit, ok = history.Touching(commit, q.Paths)
	return e, ok
}
