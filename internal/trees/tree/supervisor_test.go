package tree

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/syncer/operation"
)

const workTime, hookTime = 20 * time.Second, 30 * time.Second

// fakeTree is a driver and all of its openings. Each opening begins with a run of its hook.
type fakeTree struct {
	t *testing.T

	mu       sync.Mutex
	stored   operation.Kind
	broken   error // of the next openings
	running  bool
	hookEnds time.Time
	settings config.Tree
	openings int
	killed   int // runs of the hook
	left     departure
}

func (f *fakeTree) with(fn func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fn()
}

func (*fakeTree) register(context.Context) error    { return nil }
func (*fakeTree) failed(error)                      {}
func (*fakeTree) shortenTimeouts()                  {}
func (*fakeTree) publish()                          {}
func (*fakeTree) runBackground(ctx context.Context) { <-ctx.Done() }
func (f *fakeTree) close(why departure)             { f.with(func() { f.left = why }) }
func (f *fakeTree) tune(t config.Tree)              { f.with(func() { f.settings = t }) }

func (f *fakeTree) state() (k operation.Kind) {
	f.with(func() { k = f.stored })
	return k
}

func (f *fakeTree) open(_ context.Context, t config.Tree) (openTree, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running {
		f.t.Error("the tree is open twice")
	}
	f.openings++
	f.running, f.settings, f.hookEnds = f.broken == nil, t, time.Now().Add(hookTime)
	return f, f.broken
}

func (f *fakeTree) run(ctx context.Context) error {
	<-ctx.Done()
	f.with(func() {
		if f.running = false; time.Now().Before(f.hookEnds) {
			f.killed++
		}
	})
	return nil
}

func (f *fakeTree) pauseHooks(ctx context.Context) (func(), error) {
	var rest time.Duration
	f.with(func() { rest = time.Until(f.hookEnds) })
	return func() {}, await.For(ctx, rest)
}

// bed is a running supervisor with a fake tree.
type bed struct {
	*fakeTree
	s      *supervisor
	wanted config.Tree
	stop   func()
}

func newBed(t *testing.T, stored operation.Kind) *bed {
	b := &bed{fakeTree: &fakeTree{t: t, stored: stored}, wanted: config.Tree{Name: "server", MaxDelete: &config.MaxDelete{}}}
	b.start()
	t.Cleanup(func() { b.stop() })
	return b
}

func (b *bed) start() {
	s := newSupervisor(b.wanted, slog.New(slog.DiscardHandler))
	b.s, s.driver = s, b.fakeTree
	ctx, cancel := context.WithCancel(b.t.Context())
	b.stop = func() { cancel(); <-s.done }
	go func() {
		if err := s.run(ctx); err != nil {
			b.t.Error(err)
		}
	}()
	synctest.Wait()
}

// outcome is how an operation has ended. admitted is zero for those that the supervisor runs itself.
type outcome struct {
	admitted, ended time.Time
	err             error
}

// begin starts an operation as its feature would.
func (b *bed) begin(k operation.Kind) <-chan outcome {
	result, s := make(chan outcome, 1), b.s
	if k == operation.Reconfigure {
		b.wanted.Hooks.Apply += "x"
		s.configure(b.wanted)
	}
	go func() {
		var o outcome
		ctx, cancel := context.WithTimeout(b.t.Context(), time.Hour)
		defer cancel()
		switch k {
		case operation.Reconfigure:
			o.err = s.await(ctx)
		case operation.Remove:
			if o.err = s.refusal(k); o.err == nil {
				s.shutDown(removed)
				o.err = s.await(ctx)
			}
		default:
			o.admitted, o.err = work(ctx, s, k)
		}
		o.ended = time.Now()
		result <- o
	}()
	synctest.Wait()
	return result
}

func work(ctx context.Context, s *supervisor, k operation.Kind) (admitted time.Time, err error) {
	ctx, end, err := s.Admit(ctx, k)
	if err != nil {
		return admitted, err
	}
	defer end()
	admitted = time.Now()
	if err = await.For(ctx, workTime); err == nil && (k == operation.Move || k.Urgent()) {
		err = s.Reopen(ctx, k, func() error { return nil })
	}
	return admitted, operation.Explain(ctx, err)
}

// requireWorking checks that the tree runs with the newest settings and fails over at once, or else that it was removed.
func (b *bed) requireWorking() {
	b.t.Helper()
	synctest.Wait()
	if gone := b.s.leaving.Err() != nil; b.running == gone || gone && b.left != removed {
		b.t.Fatalf("retired: %t, running: %t, departure: %d", gone, b.running, b.left)
	} else if gone {
		return
	}
	if b.settings.Hooks != b.wanted.Hooks {
		b.t.Errorf("the tree has the hooks %+v, want %+v", b.settings.Hooks, b.wanted.Hooks)
	}
	begun, openings := time.Now(), b.openings
	if o := <-b.begin(operation.Failover); o.err != nil || o.ended.Sub(begun) != workTime || b.openings != openings+1 {
		b.t.Errorf("a failover took %s and %d openings: %v", o.ended.Sub(begun), b.openings-openings, o.err)
	}
}

func eachPair(t *testing.T, test func(t *testing.T, first, second operation.Kind)) {
	for first := range operation.Requests {
		for second := range operation.Requests {
			t.Run(fmt.Sprint(first, "/", second), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, first, second) }) })
		}
	}
}

func refused(err error) bool { return errors.As(err, new(*operation.RefusedError)) }

func TestEachPairOfOperations(t *testing.T) {
	eachPair(t, func(t *testing.T, first, second operation.Kind) {
		b, begun := newBed(t, operation.Idle), time.Now()
		running := b.begin(first)
		two, one := <-b.begin(second), <-running
		verdict := operation.Decide(first, second)
		if refused(two.err) != (verdict == operation.Refused) || two.err != nil && !refused(two.err) {
			t.Errorf("the second has ended with %v", two.err)
		}
		repeated := first == operation.Reconfigure || first == operation.Remove
		if canceled := verdict == operation.Cancels && !repeated; (one.err != nil) != canceled || canceled && !operation.GaveWay(one.err) {
			t.Errorf("the first has ended with %v", one.err)
		}
		if verdict == operation.Waits {
			begun = one.ended
		}
		if !two.admitted.IsZero() && !two.admitted.Equal(begun) {
			t.Errorf("the second began at %s, want %s", two.admitted, begun)
		}
		if b.killed > 0 && !first.Urgent() && !second.Urgent() {
			t.Error("a hook was killed")
		}
		b.requireWorking()
	})
}

func TestEachPairWithARestartBetween(t *testing.T) {
	eachPair(t, func(t *testing.T, first, second operation.Kind) {
		b, begun := newBed(t, operation.Idle), time.Now()
		running := b.begin(first)
		b.stop()
		if one := <-running; !one.ended.Equal(begun) || one.err == nil && first != operation.Remove {
			t.Errorf("the stop has ended the first after %s, with %v", one.ended.Sub(begun), one.err)
		}
		b.start()
		if two := <-b.begin(second); two.err != nil {
			t.Errorf("the second has ended with %v", two.err)
		}
		b.requireWorking()
	})
}

func TestWhatADeploymentAndAHoldRefuse(t *testing.T) {
	for state, want := range map[operation.Kind]string{
		operation.Idle: "", operation.Held: "deploy-begin", operation.Deploying: "remove move copy deploy-begin hold-change",
	} {
		var got []string
		for k := range operation.Requests {
			synctest.Test(t, func(t *testing.T) {
				b := newBed(t, state)
				if o := <-b.begin(k); o.err != nil {
					got = append(got, k.String())
				}
				b.requireWorking()
			})
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q refuses %q, want %q", state, got, want)
		}
	}
}

func TestAFailoverOvertakesAllThatWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, begun := newBed(t, operation.Idle), time.Now()
		move := b.begin(operation.Move)
		waiting := []<-chan outcome{b.begin(operation.Copy), b.begin(operation.Reconfigure), b.begin(operation.Move), b.begin(operation.Hold)}
		if o := <-b.begin(operation.Failover); o.err != nil || !o.admitted.Equal(begun) || (<-move).err == nil {
			t.Errorf("the failover: %+v", o)
		}
		for i, result := range waiting {
			if o := <-result; o.err != nil {
				t.Errorf("request %d: %v", i, o.err)
			}
		}
		b.requireWorking()
	})
}

func TestLiveSettingsApplyAtOnceDuringAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t, operation.Idle)
		move := b.begin(operation.Move)
		time.Sleep(workTime + time.Second) // it waits for the hook now
		begun := time.Now()
		b.wanted.MaxDelete, b.wanted.Rollout.Canary = &config.MaxDelete{Count: 50}, 1
		b.s.configure(b.wanted)
		err := b.s.await(t.Context())
		b.with(func() { // the move is still running
			if err != nil || time.Since(begun) > 0 || b.settings.Rollout.Canary != 1 {
				t.Errorf("after %s the tree has %+v: %v", time.Since(begun), b.settings, err)
			}
		})
		if o := <-move; o.err != nil || b.openings != 2 || b.settings.MaxDelete.Count != 50 {
			t.Errorf("after %d openings the tree has %+v: %v", b.openings, b.settings, o.err)
		}
	})
}

func TestATreeThatCannotBeOpenedIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, broken := newBed(t, operation.Idle), errors.New("disk full")
		b.with(func() { b.broken = broken })
		if o := <-b.begin(operation.Reconfigure); !errors.Is(o.err, broken) {
			t.Errorf("the change of settings: %v", o.err)
		}
		if o := <-b.begin(operation.Move); !refused(o.err) {
			t.Errorf("a move of the closed tree: %v", o.err)
		}
		b.with(func() { b.broken = nil })
		time.Sleep(retryInterval)
		b.requireWorking()
	})
}
