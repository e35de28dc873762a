package pulse

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// The timeouts of a round of work.
const (
	Short = 2 * time.Minute // of a loop that only decides, or asks with a time limit
	Long  = time.Hour       // of a loop that reads, writes or transfers files of any size
)

// Board knows the loops of one daemon. The zero value is ready for use.
type Board struct {
	mu    sync.Mutex
	loops map[*loopState]struct{}
}

// Scope says what a loop works on.
type Scope uint8

// The scopes.
const (
	Inside  Scope = iota // only the daemon's own state
	Outside              // it may wait for a mount or for another machine
	Tree                 // it brings a tree its files
)

type scopeKey struct{}

// In returns a context whose new loops have a scope.
func In(ctx context.Context, s Scope) context.Context { return context.WithValue(ctx, scopeKey{}, s) }

// loopState is the state of one loop.
type loopState struct {
	board   *Board
	name    string
	scope   Scope
	since   time.Time     // the beginning of the round, or the last progress in it; zero while it is idle
	timeout time.Duration // of the round
}

type key struct{}

// Watch gives a loop a name on the board. The loop has to use the context that is
// returned, and done has to be called when it has ended. It is idle until it calls
// Busy. A nil Board watches nothing.
func (b *Board) Watch(ctx context.Context, name string) (loop context.Context, done func()) {
	if b == nil {
		return ctx, func() {}
	}
	l := &loopState{board: b, name: name}
	l.scope, _ = ctx.Value(scopeKey{}).(Scope)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.loops == nil {
		b.loops = map[*loopState]struct{}{}
	}
	b.loops[l] = struct{}{}
	return context.WithValue(ctx, key{}, l), func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.loops, l)
	}
}

// Part is Watch for a loop that the loop of ctx has started.
func Part(ctx context.Context, name string) (loop context.Context, done func()) {
	l, ok := ctx.Value(key{}).(*loopState)
	if !ok {
		return ctx, func() {}
	}
	return l.board.Watch(ctx, l.name+": "+name)
}

// Busy records progress of the loop in ctx. The loop counts as stuck if it reports nothing within timeout.
func Busy(ctx context.Context, timeout time.Duration) { set(ctx, time.Now(), timeout) }

// Idle records that the loop in ctx waits for work. An idle loop is never stuck.
func Idle(ctx context.Context) { set(ctx, time.Time{}, 0) }

func set(ctx context.Context, since time.Time, timeout time.Duration) {
	if l, ok := ctx.Value(key{}).(*loopState); ok {
		l.board.mu.Lock()
		defer l.board.mu.Unlock()
		l.since, l.timeout = since, timeout
	}
}

// Stuck is a loop that has made no progress within its timeout.
type Stuck struct {
	Name  string
	For   time.Duration // since the last progress
	Scope Scope
}

func (s Stuck) String() string {
	return fmt.Sprintf("%s has been stuck for %s", s.Name, s.For.Round(time.Second))
}

// Stuck lists the loops that are stuck, by name.
func (b *Board) Stuck(now time.Time) (stuck []Stuck) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for l := range b.loops {
		if d := now.Sub(l.since); !l.since.IsZero() && d > l.timeout {
			stuck = append(stuck, Stuck{l.name, d, l.scope})
		}
	}
	slices.SortFunc(stuck, func(a, b Stuck) int { return strings.Compare(a.Name, b.Name) })
	return stuck
}
