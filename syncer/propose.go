package syncer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/obsolete"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// proposeTimeout is how long a proposal may make no progress. After that the loop tries again.
const proposeTimeout = 15 * time.Second

// propose makes the content of a batch durable on a majority, proposes the batch,
// and posts the answer. Each batch has a goroutine. Large batches have tokens of
// their own, so that small ones do not wait for them.
func (s *Syncer) propose(ctx context.Context, e loop.Propose, marker string) {
	if len(e.Changes) == 0 {
		s.proposeImportEnd(ctx, e)
		return
	}
	if s.cfg.Alone != nil && s.cfg.Alone() {
		s.checkAlone(ctx, e)
		return
	}
	s.tree.Root().AwaitInstaller(ctx, e.Changes)
	offered := e
	if !s.check(ctx, &e) {
		return
	}
	var refs []manifest.BlobRef
	var size int64
	seen := map[manifest.Digest]bool{}
	for _, c := range e.Changes {
		if c.New.HasContent() && !seen[c.New.Digest] {
			seen[c.New.Digest] = true
			refs = append(refs, c.New.Blob())
			size += c.New.Size
		}
	}
	tokens := s.proposals
	if size >= worktree.BigFile {
		tokens = s.bigProposals
	}
	if !await.Send(ctx, tokens, struct{}{}) {
		return
	}
	defer func() { <-tokens }()
	if !s.tree.Begin(ctx, marker, e.Begun) {
		return
	}
	attempt, stop := s.untilStranded(ctx)
	res, err := s.proposeBatch(attempt, e, refs)
	stop()
	if err != nil && s.stranded() {
		s.checkAlone(ctx, offered)
		return
	}
	if ctx.Err() == nil {
		s.flood.answered(res.AsOf)
		s.inbox.post(loop.Proposed{Batch: e.Batch, Result: res, Err: err})
	}
}

// proposeImportEnd proposes a batch without changes, which needs no check.
func (s *Syncer) proposeImportEnd(ctx context.Context, e loop.Propose) {
	res, err := s.proposeBatch(ctx, e, nil)
	if ctx.Err() == nil {
		s.inbox.post(loop.Proposed{Batch: e.Batch, Result: res, Err: err})
	}
}

func (s *Syncer) proposeBatch(ctx context.Context, e loop.Propose, refs []manifest.BlobRef) (manifest.Result, error) {
	set := manifest.Changeset{
		Tree: s.cfg.Tree, Mode: manifest.PerPath,
		Origin: e.Origin,
		Time:   s.cfg.Now().UnixNano(), Changes: e.Changes, Import: e.Import, IsUntried: e.IsUntried,
	}
	set.Message = s.messageOf(e)
	if s.cfg.Check != nil || e.HasUnit || s.cfg.Loop.IsLarge(e.Changes) { // only an atomic changeset can span log entries
		set.Mode = manifest.Atomic // the check may refuse a part of what has passed together
	}
	if s.cfg.Inline != nil {
		set.Content = s.cfg.Inline(e.Changes)
	}
	if len(refs) > 0 && set.Content == nil {
		view, _ := s.cfg.Log.View(s.cfg.Tree)
		upload, stop := s.whileOnDisk(ctx, e.Changes)
		receipts, err := s.spread(upload, refs, view.Replaced(e.Changes))
		stop()
		if err != nil {
			return manifest.Result{}, err
		}
		set.Receipts = receipts
	}
	if e.Creates() {
		if !s.cfg.Log.CaughtUp() {
			return manifest.Result{}, loop.ErrBacklog
		}
		later, _ := s.cfg.Log.Since(s.cfg.Tree, e.AsOf)
		if answer, outdated := e.Outdated(s.cfg.Self, later); outdated {
			return answer, nil
		}
	}
	// The root may have been emptied since the look. Then nothing that was seen
	// in it may be proposed.
	if err := s.verifyRoot(); err != nil {
		return manifest.Result{}, err
	}

	s.tree.NoteProposal(set.Time)
	ctx, cancel := s.cfg.Links.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	res, err := s.cfg.Log.Propose(ctx, set)
	if err != nil {
		return res, fmt.Errorf("propose: %w", err)
	}
	return res, nil
}

// messageOf returns the message of a batch's revision. An ordinary edit has none.
func (s *Syncer) messageOf(e loop.Propose) string {
	if len(e.Changes) == 0 {
		return "the first import is complete"
	}
	if e.Upgrade {
		return manifest.UpgradeMessage
	}

	reason := s.deletionReason(e.Changes)
	if person := s.approver.Load(); reason == "" && e.IsApproved && person != nil && *person != "" {
		return "approved by " + *person
	}
	return reason
}

// spread flushes the content here while it travels to the other nodes. The carrier gives up a node that stalls.
func (s *Syncer) spread(ctx context.Context, refs []manifest.BlobRef, bases manifest.Bases) (receipts []manifest.Receipt, err error) {
	var both errgroup.Group
	both.Go(func() error {
		if err := s.cfg.Blobs.Flush(); err != nil {
			return fmt.Errorf("flush the blob store: %w", err)
		}
		return nil
	})
	both.Go(func() (err error) {
		if receipts, err = s.cfg.Carrier.Spread(ctx, refs, bases); err != nil {
			return fmt.Errorf("replicate content: %w", err)
		}
		return nil
	})
	return receipts, both.Wait()
}

// whileOnDisk returns a context that ends when a large file of some changes is deleted, or gives way to a small one.
func (s *Syncer) whileOnDisk(ctx context.Context, changes []manifest.Change) (_ context.Context, stop func()) {
	large := lists.Filter(changes, func(c manifest.Change) bool { return c.New.HasContent() && c.New.Size >= obsolete.MinBytes })
	if len(large) == 0 {
		return ctx, func() {}
	}

	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, periodic.InBackground(ctx, func(ctx context.Context) {
		defer cancel(nil)
		for await.For(ctx, obsolete.Interval) == nil {
			if gone, found := lists.Find(large, s.hasLeftDisk); found {
				cancel(&obsolete.Error{Digests: []manifest.Digest{gone.New.Digest}})
			}
		}
	})
}

// hasLeftDisk reports whether the path of a change certainly has no large file any more.
func (s *Syncer) hasLeftDisk(c manifest.Change) bool {
	g, done, err := s.tree.Root().Borrow()
	if err != nil {
		return false
	}
	defer done()

	st, err := g.FS.Lstat(c.Path)
	return errors.Is(err, fs.ErrNotExist) || err == nil && st.Size < obsolete.MinBytes
}
