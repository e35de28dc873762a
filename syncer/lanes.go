package syncer

import (
	"context"
	"sync"

	"github.com/gatesync/gatesync/pulse"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
	"github.com/gatesync/gatesync/wait"
)

// lanes are two queues of steps: one for quick steps and one for large files.
// Each lane does one Apply at a time.
type lanes struct{ small, big *lane }

func newLanes() lanes { return lanes{small: newLane(), big: newLane()} }

// markedApply is an Apply for the root with this marker.
type markedApply struct {
	loop.Apply
	marker string
}

type lane struct {
	mu    sync.Mutex
	queue []markedApply
	ready wait.Signal
}

func newLane() *lane { return &lane{ready: wait.NewSignal()} }

func (l lanes) add(a markedApply) {
	to := l.small
	if len(a.Steps) == 1 && a.Steps[0].Op == loop.PutFile && a.Steps[0].New.Entry.Size >= worktree.BigFile {
		to = l.big
	}
	to.mu.Lock()
	to.queue = append(to.queue, a)
	to.mu.Unlock()
	to.ready.Send()
}

func (l *lane) next() (a markedApply, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == 0 {
		return a, false
	}
	a, l.queue = l.queue[0], l.queue[1:]
	return a, true
}

func (s *Syncer) runSmallLane(ctx context.Context) { s.runLane(ctx, s.lanes.small) }
func (s *Syncer) runBigLane(ctx context.Context)   { s.runLane(ctx, s.lanes.big) }

func (s *Syncer) runLane(ctx context.Context, l *lane) {
	for {
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return
		case <-l.ready:
		}
		for ctx.Err() == nil {
			a, ok := l.next()
			if !ok || !s.tree.Begin(ctx, a.marker, a.Begun) {
				break
			}
			if done := s.tree.Apply(ctx, a.Steps, a.Reached); len(done) > 0 {
				s.inbox.post(loop.Applied{Results: done})
				s.closes.stepped(done)
				s.placed(done)
			}
		}
	}
}
