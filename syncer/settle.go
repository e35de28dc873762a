package syncer

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// Rescan scans the whole tree and waits for the end of the scan. The loop then
// still works on what the scan has found. Settle waits for that, too.
func (s *Syncer) Rescan(ctx context.Context) error {
	if err := s.awaitInstall(ctx); err != nil {
		return err
	}
	if lost, _ := s.tree.Root().State(); lost != "" {
		return fmt.Errorf("%w: %s", worktree.ErrRootLost, lost)
	}
	return s.scanner.wait(ctx, s.scanner.request(""))
}

// Settle waits until everything that was written into the tree before the call
// was proposed, and everything committed was applied, except for busy and held
// paths. Paths with temporary names are proposed without their delay.
func (s *Syncer) Settle(ctx context.Context) error {
	return s.settleAfter(ctx, s.Rescan, loop.Recheck{AwaitsVerdicts: true}, isSettled)
}

// SettleSince is Settle for a command that answers only for some paths, or for the writes from some time on. See loop.Recheck.
// A deletion goes on waiting for its successor, because it may be another person's.
func (s *Syncer) SettleSince(ctx context.Context, since time.Time) error {
	return s.settleAfter(ctx, s.Rescan, loop.Recheck{Since: since}, awaitsOnlySuccessors)
}

// SettleBesidePolls is Settle without the edits that wait for their gateway. They are not the caller's, and must not delay it.
func (s *Syncer) SettleBesidePolls(ctx context.Context) error {
	return s.settleAfter(ctx, s.Rescan, loop.Recheck{}, awaitsOnlyPolls)
}

// SettleStart is Settle for what was written before the tree was opened, which needs no second scan.
func (s *Syncer) SettleStart(ctx context.Context) error {
	return s.settleAfter(ctx, s.awaitFirstScan, loop.Recheck{AwaitsVerdicts: true}, isSettled)
}

// awaitFirstScan is Rescan, unless the scan of the start has read all of a root that is still there.
func (s *Syncer) awaitFirstScan(ctx context.Context) error {
	const firstTicket = 1
	if s.hasRoot() && s.scanner.wait(ctx, firstTicket) == nil {
		st, err := s.LoopStatus(ctx)
		if err != nil || st.Scanned && st.RootLost == "" && len(st.Unread) == 0 {
			return err
		}
	}
	return s.Rescan(ctx)
}

func (s *Syncer) settleAfter(
	ctx context.Context, scan func(context.Context) error, command loop.Recheck, done func(l *loop.Loop, mark uint32) bool,
) error {
	if err := s.finishEdits(ctx, scan, command); err != nil {
		return err
	}
	return s.awaitWork(ctx, done)
}

// finishEdits has the loop find the edits for which a command answers, and lets them go on.
func (s *Syncer) finishEdits(ctx context.Context, scan func(context.Context) error, command loop.Recheck) error {
	s.finishing.Add(1)
	defer s.finishing.Add(-1)

	if err := s.returnAsideFor(ctx, command); err != nil {
		return err
	}

	newest, _ := s.cfg.Log.View(s.cfg.Tree)
	if err := scan(ctx); err != nil {
		return err
	}
	// Right after a start the loop may not know the log yet.
	if err := s.until(ctx, func(l *loop.Loop) bool { return l.Revision() >= newest.Revision }); err != nil {
		return err
	}
	s.inbox.post(command)
	return nil
}

// returnAsideFor brings back the edits that were set aside, if a command answers for them too.
func (s *Syncer) returnAsideFor(ctx context.Context, command loop.Recheck) error {
	if !command.Since.IsZero() {
		isOwn, err := ask(ctx, s, func(l *loop.Loop) bool { return l.WasAsideWrittenSince(command.Since) })
		if err != nil || !isOwn {
			return err
		}
	}
	return s.ReturnAside(ctx)
}

// Flush is SettleBesidePolls for the command of another node. Paths with temporary names keep their delay, because
// that node cannot know whether a tool is still at work here.
func (s *Syncer) Flush(ctx context.Context) error {
	if err := s.Rescan(ctx); err != nil {
		return err
	}
	return s.awaitWork(ctx, awaitsOnlyPolls)
}

// awaitWork waits for the work that a scan has found, but not for files that are written from now on.
func (s *Syncer) awaitWork(ctx context.Context, done func(l *loop.Loop, mark uint32) bool) error {
	mark, err := s.Mark(ctx)
	if err != nil {
		return err
	}
	return s.until(ctx, func(l *loop.Loop) bool { return done(l, mark) })
}

func isSettled(l *loop.Loop, mark uint32) bool { return l.Unsettled(mark) == 0 }

func awaitsOnlyPolls(l *loop.Loop, mark uint32) bool { return l.Unsettled(mark) == l.Polled(mark) }

func awaitsOnlySuccessors(l *loop.Loop, mark uint32) bool {
	return awaitsOnlyPolls(l, mark) && l.Polled(mark) == l.AwaitingSuccessors(mark)
}

// Applied returns the revision up to which the disk follows the log. It waits
// only for the loop's answer, not for a revision.
func (s *Syncer) Applied(ctx context.Context) (manifest.Revision, error) {
	return ask(ctx, s, (*loop.Loop).Applied)
}

// WaitApplied waits until the disk follows the log up to a revision.
func (s *Syncer) WaitApplied(ctx context.Context, rev manifest.Revision) error {
	return s.until(ctx, func(l *loop.Loop) bool { return l.Applied() >= rev })
}

// Placement returns which files the disk has now.
func (s *Syncer) Placement(ctx context.Context) (loop.Placement, error) {
	return ask(ctx, s, (*loop.Loop).Placement)
}

// Placed returns the revision up to which the disk has all changes, except for held paths.
func (s *Syncer) Placed(ctx context.Context) (manifest.Revision, error) {
	return ask(ctx, s, func(l *loop.Loop) manifest.Revision {
		placed := l.Placed()
		s.lastPlaced.Store(uint64(placed))
		return placed
	})
}

// PlacedOrLast is Placed, or its last answer if ctx ends first. That is never too high, because the revision
// only grows until the root is replaced, and the last answer ends then too.
func (s *Syncer) PlacedOrLast(ctx context.Context) (manifest.Revision, error) {
	placed, err := s.Placed(ctx)
	switch {
	case err == nil:
		return placed, nil
	case s.Closed():
		return 0, ErrClosed
	}
	return manifest.Revision(s.lastPlaced.Load()), nil
}

// NextRound returns a channel that is closed when the loop has handled its next events.
func (s *Syncer) NextRound() <-chan struct{} { return s.rounds.Next() }

// WaitPlaced waits until the disk has all changes up to a revision, except for held paths.
// Unlike WaitApplied, it also waits for files that a program keeps open.
func (s *Syncer) WaitPlaced(ctx context.Context, rev manifest.Revision) error {
	return s.until(ctx, func(l *loop.Loop) bool { return l.Placed() >= rev })
}

// until waits until ok returns true. ok runs on the loop's goroutine.
func (s *Syncer) until(ctx context.Context, ok func(*loop.Loop) bool) error {
	for {
		next := s.rounds.Next() // before the question, so that no round is missed
		start := time.Now()
		reached, err := ask(ctx, s, ok)
		if err != nil || reached {
			return err
		}
		// With work on many paths the question itself takes the loop's time. The
		// pause limits it to a fifth of that time.
		if err := await.For(ctx, 4*time.Since(start)); err != nil {
			return err
		}
		if _, err := receive(ctx, s.closed, next); err != nil {
			return err
		}
	}
}

// FindEdits looks for edits, and lets those go on that were written since some time. See loop.Recheck.
func (s *Syncer) FindEdits(ctx context.Context, since time.Time) error {
	if err := s.Rescan(ctx); err != nil {
		return err
	}
	s.inbox.post(loop.Recheck{Since: since})
	return nil
}

// WaitPaths waits until the loop has a revision, and has finished its work at and below some paths. With rescan it
// first looks for edits. The error names a path that is not finished.
func (s *Syncer) WaitPaths(ctx context.Context, paths []manifest.Path, rev manifest.Revision, rescan bool) error {
	if rescan {
		if err := s.FindEdits(ctx, time.Time{}); err != nil {
			return err
		}
	}
	var last atomic.Pointer[loop.Trouble]
	err := s.until(ctx, func(l *loop.Loop) bool {
		last.Store(new(l.Unfinished(paths)))
		return l.Revision() >= rev && last.Load().Path == ""
	})
	if t := last.Load(); err != nil && t != nil && t.Why != "" {
		return fmt.Errorf("%q: %s: %w", t.Path, t.Why, err)
	}
	return err
}

// FirstWait returns a local change that is not proposed yet, with the cause. It is zero if none waits.
func (s *Syncer) FirstWait(ctx context.Context) (loop.Trouble, error) {
	return ask(ctx, s, (*loop.Loop).FirstWait)
}

// Outlook returns which files the disk has now, and how the tree is getting on.
func (s *Syncer) Outlook(ctx context.Context) (loop.Outlook, error) {
	return ask(ctx, s, (*loop.Loop).Outlook)
}

// Mark returns a number that Outlook.Settled reaches when the tree's present work has ended.
func (s *Syncer) Mark(ctx context.Context) (uint32, error) { return ask(ctx, s, (*loop.Loop).Mark) }

// Finish lets the edits go on that wait for their writer, unless there was a write after a time. It does not block.
func (s *Syncer) Finish(upTo time.Time) { s.inbox.post(loop.Finished{UpTo: upTo}) }

// Judge gives the loop the decisions about edits that wait for the gateway. It does not block.
func (s *Syncer) Judge(decisions []artifact.Decision) {
	s.inbox.post(loop.Judged{Decisions: decisions})
}
