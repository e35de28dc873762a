package syncer

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// strandedInterval is how often a running proposal asks whether it is worth waiting for.
const strandedInterval = 2 * time.Second

// stranded reports whether the gateway should load a batch that was not committed.
func (s *Syncer) stranded() bool {
	return s.cfg.Alone != nil && s.cfg.Alone() || s.cfg.VoterFull != nil && s.cfg.VoterFull()
}

// untilStranded returns the context for a proposal, so that the gateway does not wait for its whole timeout.
func (s *Syncer) untilStranded(ctx context.Context) (attempt context.Context, stop func()) {
	attempt, cancel := context.WithCancel(ctx)
	if s.cfg.Alone == nil && s.cfg.VoterFull == nil {
		return attempt, cancel
	}
	stopWatching := periodic.InBackground(attempt, func(ctx context.Context) {
		for await.For(ctx, strandedInterval) == nil {
			if s.stranded() {
				cancel()
			}
		}
	})
	return attempt, func() { cancel(); stopWatching() }
}

// checkAlone answers a batch that cannot be committed now, so that the gateway can load it. The check sees it
// together with the edits that already wait, because the gateway reads all of them.
func (s *Syncer) checkAlone(ctx context.Context, e loop.Propose) {
	waiting, err := ask(ctx, s, (*loop.Loop).Uncommitted)
	if err != nil {
		return // ctx has ended
	}
	newer := lists.SetOf(e.Changes, func(c manifest.Change) manifest.Path { return c.Path })
	e.Changes = append(slices.DeleteFunc(waiting, func(c manifest.Change) bool { return newer[c.Path] }), e.Changes...)
	why := loop.ErrAlone
	if s.cfg.VoterFull != nil && s.cfg.VoterFull() {
		why = voterFullError{}
	}
	if s.check(ctx, &e) {
		s.inbox.post(loop.Proposed{Batch: e.Batch, Err: why})
	}
}

// voterFullError is loop.ErrAlone while the voter answers and cannot store the edit.
type voterFullError struct{}

func (voterFullError) Error() string {
	return "the edit waits for the other node, whose data disk is full or failing"
}
func (voterFullError) Unwrap() error { return loop.ErrAlone }
