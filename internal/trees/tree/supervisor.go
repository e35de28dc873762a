package tree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/config/setting"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/syncer/operation"
)

// retryInterval is the pause after a tree could not be opened, or its removal was refused.
const retryInterval = 5 * time.Second

// driver does what a supervisor decides.
type driver interface {
	// register waits until the cluster knows the tree.
	register(context.Context) error
	open(context.Context, config.Tree) (openTree, error)
	// failed reports that the tree stays closed.
	failed(error)
	// shortenTimeouts makes calls give up soon on a mount that hangs. Any goroutine may call it.
	shortenTimeouts()
	// runBackground does the work that outlasts an opening, until ctx ends.
	runBackground(context.Context)
	// close is the last call.
	close(departure)
}

// openTree is one opening of a tree.
type openTree interface {
	// publish makes it the one that the rest of the node uses.
	publish()
	// run works until ctx ends, and then closes the tree. That ends every wait on it.
	run(context.Context) error
	// pauseHooks waits for the hooks that run, and starts no other until resume is called.
	pauseHooks(context.Context) (resume func(), err error)
	// tune applies the settings that need no new opening.
	tune(config.Tree)
	state() operation.Kind
}

// departure says why a supervisor ends.
type departure uint8

const (
	stays     departure = iota // the daemon stops
	otherPath                  // the tree continues with another supervisor
	removed
)

// supervisor owns a tree while the settings have it at one path.
type supervisor struct {
	admissions
	driver     driver
	logger     *slog.Logger
	mustOpen   bool // a failure of the first opening stops the node
	wake       await.Signal
	reopenings chan reopening
	progress   await.Broadcast // sent when the fields under mu have changed
	leaving    context.Context
	leave      context.CancelFunc
	done       chan struct{}
	hurried    atomic.Bool // see interrupt

	// These belong to the goroutine of run.
	own     *ticket // its request to reconfigure or remove the tree, or nil
	retry   <-chan time.Time
	stopRun context.CancelFunc
	ran     chan error // of the open tree; nil while none runs

	mu        sync.Mutex
	wanted    config.Tree
	inForce   config.Tree
	departure departure
	opened    openTree // nil before the first opening, and after one has failed
	failure   error    // of that opening
}

// reopening asks to close the tree, to call between, and to open the tree again.
type reopening struct {
	admitted context.Context
	kind     operation.Kind
	between  func() error
	done     chan error
}

// newSupervisor returns a supervisor that still needs its driver. t has its deletion limit.
func newSupervisor(t config.Tree, logger *slog.Logger) *supervisor {
	s := &supervisor{
		logger: logger.With("tree", t.Name), wake: await.NewSignal(), reopenings: make(chan reopening), done: make(chan struct{}),
		wanted: t, inForce: t,
	}
	s.tree, s.byID = s, map[operation.ID]*ticket{}
	s.leaving, s.leave = context.WithCancel(context.Background())
	return s
}

// Settings returns the settings with which the tree runs.
func (s *supervisor) Settings() config.Tree {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.inForce
}

// configure asks for other settings, and does not wait.
func (s *supervisor) configure(t config.Tree) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wanted = t
	s.wake.Send()
}

// shutDown asks the supervisor to close the tree for good, and does not wait.
func (s *supervisor) shutDown(why departure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.departure = why
	s.leave()
	s.wake.Send()
}

func (s *supervisor) state() operation.Kind {
	s.mu.Lock()
	opened := s.opened
	s.mu.Unlock()
	if opened == nil {
		return operation.Closed
	}
	return opened.state()
}

// interrupt ends calls that wait in a failed mount. The opening keeps its short timeouts, so another one has to follow.
func (s *supervisor) interrupt() {
	s.driver.shortenTimeouts()
	s.hurried.Store(true)
	s.wake.Send()
}

// await waits until the tree runs with the settings that it is to have, or has been closed for good. It
// does not wait for the first opening at the start of the node, unless the settings have changed since.
func (s *supervisor) await(ctx context.Context) error {
	for {
		next := s.progress.Next() // before the state is read, so that no change is missed
		tried, reached, failure := s.openingState()
		ended := await.IsClosed(s.done)
		closedForGood := ended && s.leaving.Err() != nil

		switch {
		case reached && failure != nil:
			return fmt.Errorf("cannot be opened: %w", failure)
		case reached, closedForGood:
			return nil
		case ended:
			return errors.New("gets the change at the next start, because the daemon is stopping")
		case ctx.Err() != nil && !tried:
			return errors.New("is not open yet: `gatesync status` says why")
		case ctx.Err() != nil:
			return fmt.Errorf("gets the change later, because %s", cmp.Or(s.current().Describe(), "it is busy"))
		}

		select {
		case <-next:
		case <-s.done:
		case <-ctx.Done():
		}
	}
}

// openingState reports whether an opening has ended yet, and whether the wanted settings are in force.
// failure is the error of the last opening.
func (s *supervisor) openingState() (tried, reached bool, failure error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	tried = s.opened != nil || s.failure != nil
	upToDate := !needsReopening(s.inForce, s.wanted) && !needsTuning(s.inForce, s.wanted)
	reached = (tried || s.mustOpen) && s.departure == stays && upToDate
	return tried, reached, s.failure
}

func needsReopening(a, b config.Tree) bool {
	return setting.Differ(a, b, setting.Tree()[setting.Reopen])
}

func needsTuning(a, b config.Tree) bool {
	return *a.MaxDelete != *b.MaxDelete || setting.Differ(a, b, setting.Tree()[setting.Live])
}

// Reopen closes the tree, calls between, and opens the tree again in any case. The caller is admitted
// for operation k. Once the tree is being closed, the end of that operation does not stop it.
func (s *supervisor) Reopen(admitted context.Context, k operation.Kind, between func() error) error {
	r := reopening{admitted: admitted, kind: k, between: between, done: make(chan error, 1)}
	if !await.Send(admitted, s.reopenings, r) {
		return admitted.Err()
	}
	return <-r.done
}

// run owns the tree until ctx ends, the supervisor is shut down, or it fails for good.
func (s *supervisor) run(ctx context.Context) (err error) {
	defer close(s.done)
	ctx, cancel := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer func() {
		cancel()
		s.driver.shortenTimeouts()
		s.endOwn()
		s.stop()
		background.Wait()
		err = errors.Join(err, s.closeTree())
		s.mu.Lock()
		why := s.departure
		s.mu.Unlock()
		s.driver.close(why)
	}()
	if s.opened != nil { // at the start of the node
		s.startTree(ctx)
	}
	runBackground := sync.OnceFunc(func() { background.Go(func() { s.driver.runBackground(ctx) }) })
	for ended := false; !ended && err == nil; {
		if s.opened != nil {
			runBackground()
		}
		ended, err = s.step(ctx)
	}
	return err
}

// step handles one event, and reports whether the supervisor has to end.
func (s *supervisor) step(ctx context.Context) (ended bool, err error) {
	var decided <-chan error
	s.followSettings(ctx)
	if s.own != nil {
		decided = s.own.decided
	}
	select {
	case <-ctx.Done():
		return true, nil
	case err := <-s.ran:
		s.ran = nil
		return true, err
	case <-s.wake:
		s.retry = nil
	case <-s.retry:
		s.retry = nil
	case r := <-s.reopenings:
		r.done <- s.reopen(ctx, r)
	case refusal := <-decided:
		return s.runOwnOperation(ctx, refusal)
	}
	return ctx.Err() != nil, nil
}

// tune applies the keys that are live, and reports whether the tree needs a new opening.
func (s *supervisor) tune() (outdated bool) {
	s.mu.Lock()
	now, wanted := s.inForce, s.wanted
	s.mu.Unlock()
	if needsTuning(now, wanted) {
		now = setting.With(now, wanted, setting.Tree()[setting.Live])
		now.MaxDelete = wanted.MaxDelete
		if s.opened != nil {
			s.opened.tune(now)
		}
		s.note(now, s.opened, s.failure)
		s.progress.Send()
	}
	return s.opened == nil || s.hurried.Load() || needsReopening(now, wanted)
}

// followSettings requests the operation that the newest settings need.
func (s *supervisor) followSettings(ctx context.Context) {
	switch outdated := s.tune(); {
	case s.own != nil || s.retry != nil:
	case s.leaving.Err() != nil:
		s.own = s.request(ctx, operation.Remove)
	case outdated:
		s.own = s.request(ctx, operation.Reconfigure)
	}
}

// runOwnOperation removes or reconfigures the tree. If that is canceled, followSettings asks again.
func (s *supervisor) runOwnOperation(ctx context.Context, refusal error) (ended bool, err error) {
	r := reopening{admitted: s.own.ctx, kind: s.own.kind, between: func() error { return nil }}
	switch {
	case refusal != nil:
		s.retry = time.After(retryInterval)
	case r.kind == operation.Remove:
		if ended = s.shut(ctx, r) == nil; ended {
			s.note(s.Settings(), nil, nil)
		}
	case s.tune():
		failure := s.reopen(ctx, r)
		if s.mustOpen && s.leaving.Err() == nil {
			err = failure
		}
	}
	s.endOwn()
	return ended || ctx.Err() != nil, err
}

func (s *supervisor) endOwn() {
	if s.own != nil {
		s.own.end()
		s.own = nil
	}
}

// reopen is the only way in which a tree gets other settings or another directory.
func (s *supervisor) reopen(ctx context.Context, r reopening) error {
	if err := s.shut(ctx, r); err != nil {
		return err
	}
	failure := r.between()
	if err := s.open(ctx, r.kind); err != nil {
		return errors.Join(failure, err)
	}
	s.startTree(ctx)
	return failure
}

// shut closes the tree. Hooks that run may finish first, unless the operation is urgent. After an error
// the tree goes on as it was.
func (s *supervisor) shut(ctx context.Context, r reopening) error {
	admitted, cancel := context.WithCancel(r.admitted)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	if s.ran != nil && !r.kind.Urgent() {
		resume, err := s.pauseHooks(admitted)
		if err != nil {
			return fmt.Errorf("a hook still runs: %w", err)
		}
		defer resume()
	}
	if err := admitted.Err(); err != nil {
		return err
	}
	if err := s.closeTree(); err != nil { // as after a crash, the records say what is left to do
		s.logger.Warn("the tree did not close without an error", "err", err)
	}
	return nil
}

// pauseHooks waits for the hooks that run. Live settings go on being applied, because a hook can take minutes.
func (s *supervisor) pauseHooks(ctx context.Context) (resume func(), err error) {
	opened, paused := s.opened, make(chan struct{})
	go func() {
		defer close(paused)
		resume, err = opened.pauseHooks(ctx)
	}()
	for {
		select {
		case <-paused:
			return resume, err
		case <-s.wake:
			s.tune()
		}
	}
}

// open opens the tree. Only a reconfiguration takes new settings, so those of a move do not change halfway.
func (s *supervisor) open(ctx context.Context, k operation.Kind) error {
	registering, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.leaving, cancel)()
	err := s.driver.register(registering)
	if err != nil && registering.Err() != nil {
		return err
	}
	s.mu.Lock()
	settings := s.inForce
	if k == operation.Reconfigure {
		settings = s.wanted
	}
	s.mu.Unlock()
	var opened openTree
	s.hurried.Store(false)
	if err == nil {
		opened, err = s.driver.open(ctx, settings)
	}
	defer s.progress.Send()
	if err != nil {
		s.driver.failed(err)
		s.note(settings, nil, err)
		s.retry = time.After(retryInterval)
		return err
	}
	s.mu.Lock() // whoever finds the tree must be admitted, and await must not return before it can be found
	defer s.mu.Unlock()
	opened.publish()
	s.inForce, s.opened, s.failure, s.mustOpen = settings, opened, nil, false
	return nil
}

func (s *supervisor) note(settings config.Tree, opened openTree, failure error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inForce, s.opened, s.failure = settings, opened, failure
}

// startTree runs the open tree. It outlives ctx, because operations have to end before it is closed.
func (s *supervisor) startTree(ctx context.Context) {
	ctx, s.stopRun = context.WithCancel(context.WithoutCancel(ctx))
	opened, ran := s.opened, make(chan error, 1)
	s.ran = ran
	go func() { ran <- opened.run(ctx) }()
}

func (s *supervisor) closeTree() error {
	if s.ran == nil {
		return nil
	}
	s.stopRun()
	s.driver.shortenTimeouts()
	err := <-s.ran
	s.ran = nil
	return err
}
