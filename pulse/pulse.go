package pulse

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// How long a round may take.
const (
	Short = 2 * time.Minute // of a loop that only decides, or asks with a time limit
	Long  = time.Hour       // of a loop that reads, writes or transfers files of any size
)

// Board knows the loops of one daemon. The zero value is ready for use.
type Board struct {
	mu    sync.Mutex
	loops map[*beat]struct{}
}

// beat is the state of one loop.
type beat struct {
	board *Board
	name  string
	since time.Time     // the beginning of the round, or the last progress in it; zero: it rests
	most  time.Duration // that the round may take
}

type key struct{}

// Watch gives a loop a name on the board. The loop has to use the context that is
// returned, and done has to be called when it has ended. It rests until it says that it
// works. A nil Board watches nothing.
func (b *Board) Watch(ctx context.Context, name string) (loop context.Context, done func()) {
	if b == nil {
		return ctx, func() {}
	}
	l := &beat{board: b, name: name}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.loops == nil {
		b.loops = map[*beat]struct{}{}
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
	l, ok := ctx.Value(key{}).(*beat)
	if !ok {
		return ctx, func() {}
	}
	return l.board.Watch(ctx, l.name+": "+name)
}

// Works says that the loop of ctx begins a round, or has come further in one. It may take
// most from now on.
func Works(ctx context.Context, most time.Duration) { set(ctx, time.Now(), most) }

// Rests says that the loop of ctx waits for something to do.
func Rests(ctx context.Context) { set(ctx, time.Time{}, 0) }

func set(ctx context.Context, since time.Time, most time.Duration) {
	if l, ok := ctx.Value(key{}).(*beat); ok {
		l.board.mu.Lock()
		defer l.board.mu.Unlock()
		l.since, l.most = since, most
	}
}

// Stuck is a loop that stands still.
type Stuck struct {
	Name string
	For  time.Duration // since the last progress
}

func (s Stuck) String() string {
	return fmt.Sprintf("%s has been stuck for %s", s.Name, s.For.Round(time.Second))
}

// Stuck lists the loops whose round takes longer than it may, by name.
func (b *Board) Stuck(now time.Time) (stuck []Stuck) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for l := range b.loops {
		if d := now.Sub(l.since); !l.since.IsZero() && d > l.most {
			stuck = append(stuck, Stuck{l.name, d})
		}
	}
	slices.SortFunc(stuck, func(a, b Stuck) int { return strings.Compare(a.Name, b.Name) })
	return stuck
}
