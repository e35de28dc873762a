package syncer

import (
	"context"
	"sync"

	"github.com/gatesync/gatesync/pulse"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
	"github.com/gatesync/gatesync/wait"
)

const (
	smallLookers = 4
	bigLookers   = 1
	// lookChunk is how many paths a looker takes at a time. It verifies the root
	// before and after them.
	lookChunk = 32
)

// lookers is the pool of goroutines that answer Look. Large files have a looker
// of their own, so that small files do not wait for them.
type lookers struct {
	s *Syncer

	mu    sync.Mutex
	few   []loop.LookAt
	many  []loop.LookAt
	big   []loop.LookAt
	small wait.Signal // tokens: few or many is not empty
	large wait.Signal
	pace  readPacer
}

func newLookers(s *Syncer) *lookers {
	return &lookers{
		s:     s,
		small: make(chan struct{}, smallLookers), large: make(chan struct{}, bigLookers),
	}
}

func (l *lookers) add(paths []loop.LookAt) {
	l.mu.Lock()
	if len(paths) <= loop.FewLooks {
		l.few = append(l.few, paths...)
	} else {
		l.many = append(l.many, paths...)
	}
	l.mu.Unlock()
	for range min(smallLookers, (len(paths)+lookChunk-1)/lookChunk) {
		l.small.Send() // if it is full, enough lookers are awake
	}
}

// take returns the next paths to look at.
func (l *lookers) take(big bool) []loop.LookAt {
	l.mu.Lock()
	defer l.mu.Unlock()
	from := &l.few
	switch {
	case big:
		from = &l.big
	case len(l.few) == 0:
		from = &l.many
	}
	n := min(len(*from), lookChunk)
	if big {
		n = min(n, 1)
	}
	out := (*from)[:n]
	*from = (*from)[n:]
	if len(*from) == 0 {
		*from = nil
	}
	return out
}

// toBig hands a path over to the looker of large files.
func (l *lookers) toBig(at loop.LookAt) {
	l.mu.Lock()
	l.big = append(l.big, at)
	l.mu.Unlock()
	l.large.Send()
}

// run runs the pool until ctx ends.
func (l *lookers) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for range smallLookers {
		wg.Go(func() { l.part(ctx, l.small, false) })
	}
	for range bigLookers {
		wg.Go(func() { l.part(ctx, l.large, true) })
	}
}

// part runs one looker as a loop of its own.
func (l *lookers) part(ctx context.Context, tokens <-chan struct{}, big bool) {
	ctx, ended := pulse.Part(ctx, "one of several")
	defer ended()
	for {
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return
		case <-tokens:
		}
		for ctx.Err() == nil {
			paths := l.take(big)
			if len(paths) == 0 {
				break
			}
			pulse.Busy(ctx, pulse.Long)
			l.chunk(ctx, paths, big)
		}
	}
}

// chunk looks at some paths and posts the results. Results from a lost root are
// dropped.
func (l *lookers) chunk(ctx context.Context, paths []loop.LookAt, big bool) {
	out := make([]loop.Observation, 0, len(paths))
	find := l.s.tree.Root().Finding()
	g, done, err := l.s.tree.Root().Borrow()
	if err == nil {
		defer done()
		err = l.s.tree.Root().Verify(g)
	}
	if err == nil {
		for _, at := range paths {
			into := worktree.PutContent(l.s.cfg.Blobs)
			if big && l.s.maySendEarly(ctx, at.Path) {
				into = earlySender{into, l.s.cfg.PutAndSend}
			}
			obs, later := l.s.tree.Look(ctx, g.FS, at, big, into)
			if later {
				left := l.pace.wait(at.Path, obs.Stamp.Size, l.s.cfg.Now())
				if left == 0 {
					l.toBig(at)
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
