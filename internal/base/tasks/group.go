package tasks

import "sync"

// Group is a sync.WaitGroup that takes no task after Close. The zero value is open. Safe for concurrent use.
type Group struct {
	mu      sync.Mutex
	closed  bool
	running sync.WaitGroup
}

// Enter counts a task until Leave. It returns false after Close.
func (g *Group) Enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed {
		g.running.Add(1)
	}
	return !g.closed
}

// Leave ends a task.
func (g *Group) Leave() { g.running.Done() }

// Go runs a task on a new goroutine. It returns false after Close.
func (g *Group) Go(task func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed {
		g.running.Go(task)
	}
	return !g.closed
}

// Close refuses further tasks, and waits for the running ones. It may be called again.
func (g *Group) Close() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.running.Wait()
}
