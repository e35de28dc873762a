package syncer

import (
	"context"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// lanes are two queues of steps: one for quick steps and one for large files.
// Each lane does one Apply at a time.
type lanes struct{ small, big *lane }

// markedApply is an Apply for the root with this marker.
type markedApply struct {
	loop.Apply
	marker string
}

type lane struct {
	queue workQueue[markedApply]
	ready await.Signal
}

func newLane() *lane { return &lane{ready: await.NewSignal()} }

func (l lanes) add(a markedApply) {
	to := l.small
	if len(a.Steps) == 1 && a.Steps[0].Op == loop.PutFile && a.Steps[0].New.Entry.Size >= worktree.BigFile {
		to = l.big
	}
	to.queue.add(a)
	to.ready.Send()
}

func (s *Syncer) runSmallLane(ctx context.Context) { s.runLane(ctx, s.lanes.small) }
func (s *Syncer) runBigLane(ctx context.Context)   { s.runLane(ctx, s.lanes.big) }

func (s *Syncer) runLane(ctx context.Context, l *lane) {
	serve(ctx, l.ready, func() bool {
		next := l.queue.take(1)
		if len(next) == 0 || !s.tree.Begin(ctx, next[0].marker, next[0].Begun) {
			return false
		}
		if done := s.tree.Apply(ctx, next[0].Steps, next[0].Reached); len(done) > 0 {
			s.inbox.post(loop.Applied{Results: done})
			s.closes.stepped(done)
			s.placed(done)
		}
		return true
	})
}
