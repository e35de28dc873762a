package syncer

import (
	"context"
	"sync"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

const (
	smallLookers = 4
	// lookChunk is how many paths a looker takes at a time. It verifies the root
	// before and after them.
	lookChunk = 32
)

// lookers is the pool of goroutines that answer Look. Large files have a looker
// of their own, so that small files do not wait for them.
type lookers struct {
	s *Syncer

	few   workQueue[loop.LookAt]
	many  workQueue[loop.LookAt]
	big   workQueue[loop.LookAt]
	small await.Signal // tokens: few or many is not empty
	large await.Signal
	pace  readPacer
}

func (l *lookers) add(paths []loop.LookAt) {
	if len(paths) <= loop.FewLooks {
		l.few.add(paths...)
	} else {
		l.many.add(paths...)
	}
	for range min(smallLookers, (len(paths)+lookChunk-1)/lookChunk) {
		l.small.Send() // if it is full, enough lookers are awake
	}
}

// take returns the next paths to look at.
func (l *lookers) take(big bool) []loop.LookAt {
	if big {
		return l.big.take(1)
	}
	if few := l.few.take(lookChunk); len(few) > 0 {
		return few
	}
	return l.many.take(lookChunk)
}

// run runs the pool until ctx ends.
func (l *lookers) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for range smallLookers {
		wg.Go(func() { l.part(ctx, l.small, false) })
	}
	wg.Go(func() { l.part(ctx, l.large, true) })
}

// part runs one looker as a loop of its own.
func (l *lookers) part(ctx context.Context, tokens await.Signal, big bool) {
	ctx, ended := pulse.Part(ctx, "one of several")
	defer ended()
	serve(ctx, tokens, func() bool {
		paths := l.take(big)
		if len(paths) > 0 {
			pulse.Busy(ctx, pulse.Long)
			l.chunk(ctx, paths, big)
		}
		return len(paths) > 0
	})
}

// chunk looks at some paths and posts the results. Results from a lost root are
// dropped.
func (l *lookers) chunk(ctx context.Context, paths []loop.LookAt, big bool) {
	out := make([]loop.Observation, 0, len(paths))
	find := l.s.tree.Root().Finding()
	g, done, err := l.s.tree.Root().BorrowVerified()
	if err == nil {
		defer done()
		for _, at := range paths {
			into := worktree.PutContent(l.s.cfg.Blobs)
			if big && l.s.maySendEarly(ctx, at.Path) {
				into = earlySender{into, l.s.cfg.PutAndSend}
			}
			obs, later := l.s.tree.Look(ctx, g.FS, at, big, into)
			if later {
				left := l.pace.wait(at.Path, obs.Stamp.Size, l.s.cfg.Now())
				if left == 0 {
					l.big.add(at)
					l.large.Send()
					continue
				}
				obs = loop.Observation{Path: at.Path, Result: loop.Busy, Why: "is large and changes all the time", Rest: left}
			}
			out = append(out, obs)
		}
		err = l.s.tree.Root().Verify(g)
	}
	if err != nil {
		out = out[:0]
		for _, at := range paths {
			out = append(out, loop.Observation{Path: at.Path, Result: loop.Busy, Why: err.Error()})
		}
	}
	if ctx.Err() == nil && len(out) > 0 {
		l.s.closes.looked(out)
		l.s.inbox.post(rootEvent{Event: loop.Looked{Observations: out}, find: find})
	}
}
