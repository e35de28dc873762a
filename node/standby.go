package node

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/standby"
	"github.com/gatesync/gatesync/node/trees"
	"github.com/gatesync/gatesync/pulse"
)

// standbyStopTimeout is how long work on a standby copy may take to end. It gives up on a hung mount within seconds.
const standbyStopTimeout = 3 * time.Second

// standbyGuards runs a Guard for each tree that has a standby copy, and follows changes of the settings.
type standbyGuards struct {
	trees    *trees.Set
	loops    *pulse.Board
	newGuard func(config.Tree) *standby.Guard // nil for a tree that needs none

	mu     sync.Mutex
	byTree map[string]*runningGuard
}

type runningGuard struct {
	*standby.Guard
	path string // of the tree
	stop func() // waits for its end; nil until it runs
}

// of returns the Guard of a tree, or nil. Safe for concurrent use.
func (s *standbyGuards) of(tree string) *standby.Guard {
	s.mu.Lock()
	defer s.mu.Unlock()
	if g := s.byTree[tree]; g != nil {
		return g.Guard
	}
	return nil
}

// prepare makes the Guards that the settings ask for, and stops the others.
func (s *standbyGuards) prepare() {
	old, now := s.byTree, map[string]*runningGuard{}
	for _, t := range s.trees.Wanted() {
		switch g, was := s.newGuard(t), old[t.Name]; {
		case g == nil:
		case was != nil && was.path == t.Path && was.Dir == g.Dir && was.Policy == g.Policy:
			now[t.Name] = was
		default:
			now[t.Name] = &runningGuard{Guard: g, path: t.Path}
		}
	}
	s.mu.Lock()
	s.byTree = now
	s.mu.Unlock()
	for name, g := range old {
		if now[name] != g && g.stop != nil {
			g.stop()
		}
	}
}

// run runs the Guards until ctx ends or one of them fails.
func (s *standbyGuards) run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for ctx.Err() == nil {
		changed := s.trees.Changed()
		s.prepare()
		for name, g := range s.byTree {
			if g.stop == nil {
				s.start(ctx, group, name, g)
			}
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
	return group.Wait()
}

func (s *standbyGuards) start(ctx context.Context, group *errgroup.Group, tree string, g *runningGuard) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	g.stop = func() { cancel(); <-done }
	group.Go(func() error {
		defer close(done)
		ctx, ended := s.loops.Watch(ctx, "standby copy of "+tree)
		defer ended()
		if err := g.Run(ctx); ctx.Err() == nil {
			return err
		}
		return nil
	})
}

// standbyGuard makes the Guard of a tree, or returns nil if it has no standby copy.
func (n *Node) standbyGuard(t config.Tree) *standby.Guard {
	if t.Standby == "" || n.opts.DryRun {
		return nil
	}
	return &standby.Guard{
		Dir: t.Standby, Policy: standby.Policy{After: t.StandbyDelay(), Return: t.StandbyReturn.Std()},
		Open: func() standby.Mover {
			if m, ok := n.movers.Of(t.Name); ok {
				return m
			}
			return nil
		},
		Facts:  func() standby.TreeFacts { return n.standbyFacts(t.Name) },
		Logger: n.logger.With("tree", t.Name),
	}
}

func (n *Node) standbyFacts(name string) (f standby.TreeFacts) {
	t, open := trees.Find(n.trees.All(), name)
	if !open {
		return f
	}
	view, known := t.Release.View(name)
	f.Revision, f.HasFiles = view.Revision, known && view.Manifest.Len() > 0
	_, f.Rejected = t.Syncer.Worktree().Root().State()
	f.Deploying = t.Release.Deployment() != nil
	return f
}
