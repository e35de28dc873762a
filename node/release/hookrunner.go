package release

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/longlock"
	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/internal/hook/workers"
	"github.com/gatesync/gatesync/internal/platform"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/vfs"
	"github.com/gatesync/gatesync/wait"
)

const (
	// observeInterval is the shortest pause between two questions to a tree that changes, after the first observeBurst.
	observeInterval = 20 * time.Millisecond
	observeBurst    = 16
	// noticeTimeout bounds the scan that follows a failed apply.
	noticeTimeout = 10 * time.Second
	// defaultHealthDelay is how long a gateway gets to switch to new files if that cannot be seen.
	defaultHealthDelay = time.Second
)

// placer is the tree behind a Gate, as its hooks need it. *syncer.Syncer implements it.
type placer interface {
	Placement(context.Context) (loop.Placement, error)
	// NextRound returns a channel that is closed when the placement may have changed.
	NextRound() <-chan struct{}
	// Notice waits until the tree has looked at everything that is on the disk now.
	Notice(context.Context) error
}

// hookRunner runs apply and health when its tracker says so, and saves the tracker's record.
type hookRunner struct {
	cfg     Config
	gate    *Gate
	wake    wait.Signal
	changed wait.Broadcast // sent when the record may have changed
	started chan struct{}  // closed once disk is set
	disk    placer
	mount   *vfs.Gate     // for reads in the tree
	paused  atomic.Bool   // no hook may begin
	purged  atomic.Bool   // see notePurge
	reports atomic.Uint64 // counts the calls of Gate.Placed

	observing chan struct{} // has a token while no observation is under way, so that they arrive in order

	ranAtStart atomic.Bool // the gateway ran before the first apply

	main                  atomic.Pointer[hookRunner] // of the tree that hooks.shared_with names, as it was last seen
	reloading             longlock.Mutex             // held while this tree's apply runs for any tree
	reloaded              atomic.Pointer[sharedReload]
	unchecked             atomic.Bool // see checkBeforeReload
	mainClosed, gathering stopwatch

	saving sync.Mutex
	saved  gateway.Record

	mu        sync.Mutex
	tracker   *gateway.Tracker
	splitPair string // why apply waits for a key or a certificate
}

func newHookRunner(cfg Config) *hookRunner {
	hooks := gateway.Hooks{
		Apply: cfg.Hooks.Apply, Health: cfg.Hooks.Health, HealthTimeout: cfg.Hooks.Patience(),
		HealthAfter: cfg.Hooks.HealthAfter.Std(), UnseenDelay: defaultHealthDelay, HealthEvery: cfg.Hooks.HealthEvery.Std(),
	}
	if cfg.AuthorFirst && cfg.Hooks.Check != "" { // a burst has gathered during the check and the author's reload
		hooks.Quiet = time.Millisecond
	}
	if name := cfg.Hooks.SharedWith; name != "" {
		hooks.Apply, hooks.Health, hooks.Quiet = "apply of "+name, "health of "+name, sharedQuiet
	}
	cfg.Shared = cmp.Or(cfg.Shared, new(sync.Map))
	r := &hookRunner{
		cfg: cfg, wake: wait.NewSignal(), started: make(chan struct{}), observing: make(chan struct{}, 1),
		mount: vfs.NewGate(cfg.Path), saved: cfg.Record, tracker: gateway.New(hooks, cfg.Record),
	}
	r.observing <- struct{}{}
	return r
}

// with calls fn with the tracker, under the lock.
func (r *hookRunner) with(fn func(*gateway.Tracker)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fn(r.tracker)
}

// state returns the record, and why apply cannot run.
func (r *hookRunner) state() (record gateway.Record, waits string) {
	r.with(func(t *gateway.Tracker) { record, waits = t.Record(), cmp.Or(t.Waits(), r.splitPair) })
	return record, waits
}

// run works until ctx ends. It keeps observing the tree while a hook runs.
func (r *hookRunner) run(ctx context.Context, g *Gate, d placer) {
	defer context.AfterFunc(ctx, r.mount.Hurry)()
	r.disk = acceptingPlacer{d, g}
	r.ranAtStart.Store(r.cfg.Hooks.Apply != "" && r.findProcess(ctx) == gateway.Running)
	r.cfg.Shared.Store(g, nil)
	defer g.noteProgress(loop.Placement{})
	defer r.cfg.Shared.Delete(g)
	close(r.started)
	released, stop := g.Watch() // a rollout can begin or end without a change of the files
	defer stop()
	pace := rate.NewLimiter(rate.Every(observeInterval), observeBurst)
	var running sync.WaitGroup
	defer r.save()
	defer running.Wait()
	for {
		round := d.NextRound()
		if r.observe(ctx) != nil {
			return
		}
		onTrial, joins := g.onTrial(), g.awaitsJoin()
		before, _ := r.state()
		delayed := r.delaysHooks(ctx, g)
		var hook gateway.Hook
		var askAt time.Time
		r.with(func(t *gateway.Tracker) {
			if t.Record().Placed.Generation != before.Placed.Generation { // the pairs were read too early
				r.wake.Send()
				return
			}
			if delayed {
				return
			}
			if g.Deployment() == nil && !r.paused.Load() && !joins { // under the lock, so that awaitIdle sees a hook that has begun before
				hook, askAt = t.Next(time.Now(), onTrial)
			}
		})
		r.changed.Send()
		if _, waits := r.state(); askAt.IsZero() && waits != "" { // the cause may be outside of this tree's events
			askAt = time.Now().Add(time.Second)
		} else if delayed {
			askAt = time.Now().Add(5 * observeInterval)
		}
		if hook != "" {
			running.Go(func() { r.execute(ctx, hook) })
		}
		var due <-chan time.Time
		if !askAt.IsZero() {
			due = time.After(time.Until(askAt))
		}
		select {
		case <-ctx.Done():
			return
		case <-round:
			_ = wait.For(ctx, pace.Reserve().Delay()) // the next observation notices the end of ctx
		case <-released:
		case <-r.wake:
		case <-due:
		}
	}
}

// awaitIdle waits until no hook is running.
func (r *hookRunner) awaitIdle(ctx context.Context) error {
	for running := true; ; {
		next := r.changed.Next()
		if r.with(func(t *gateway.Tracker) { running = t.Running() }); !running {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-next:
		}
	}
}

// observe tells the tracker which files the disk has now.
func (r *hookRunner) observe(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-r.observing:
	}
	defer func() { r.observing <- struct{}{} }()
	placement, err := r.disk.Placement(ctx)
	if err != nil {
		return err
	}
	r.notePurge(placement)
	r.gate.noteInstalls(placement)
	placement.Changes += r.reports.Load()
	r.gate.noteProgress(placement)
	obstacle, main := cmp.Or(r.whyMainClosed(), r.siblingObstacle(ctx)), r.mainTree()
	r.with(func(t *gateway.Tracker) {
		if main != nil {
			t.SetHealthTimes(main.cfg.Hooks.HealthAfter.Std(), main.cfg.Hooks.Patience())
		}
		if placement.Known && placement.Checksum != t.Record().Checksum {
			for _, o := range r.siblings() {
				o.again.Send() // the files of this tree may have caused a refusal
			}
		}
		t.Observe(time.Now(), placement)
		t.Block(obstacle)
	})
	return nil
}

// execute runs one hook and records its result. If ctx ends meanwhile, nothing is recorded, so the
// hook runs again at the next start.
func (r *hookRunner) execute(ctx context.Context, hook gateway.Hook) {
	r.save()
	run := r.attemptShared(ctx, hook)
	if hook == gateway.Apply && !run.OK && run.Process != gateway.Stopped && r.cfg.Hooks.Check != "" {
		r.findRefusedEdits(ctx)
	}
	if r.observe(ctx) != nil || ctx.Err() != nil {
		return
	}
	if run.OK && (hook == gateway.Health || r.cfg.Hooks.Health == "") {
		r.retrySiblings() // first, so that the leader never sees their old failure beside a healthy main tree
	}
	var before, after gateway.Record
	r.with(func(t *gateway.Tracker) {
		before = t.Record()
		t.Finish(time.Now(), run)
		after = t.Record()
	})
	if why := failure(after); why != "" && why != failure(before) {
		r.cfg.Logger.Warn("a hook has failed", "tree", r.cfg.Tree, "hook", hook, "revision", after.Ended().Revision,
			"why", outcomeOf(&run).text())
	}
	r.save()
	r.changed.Send()
	r.wake.Send()
	for _, o := range r.siblings() {
		if run.OK && o.cfg.Hooks.SharedWith != "" { // it has no health_every to see the gateway start
			o.hooks.noticeStart(ctx)
		}
		o.hooks.wake.Send()
	}
}

// runHook runs a hook. If apply reloads a master that can be watched, it ends when the master has
// switched to new workers or has failed to.
func (r *hookRunner) runHook(ctx context.Context, hook gateway.Hook) (o Outcome, switched bool) {
	var watch *workers.Watch
	if hook == gateway.Apply {
		words, _ := config.CommandWords(r.cfg.Hooks.Apply) // validated
		// It may read the gateway's configuration. If that hangs, so does the hook.
		watch, _ = vfs.Pass(r.mount, "read", func() (*workers.Watch, error) {
			return workers.Begin(ctx, config.CommandArgs(words, r.cfg.Path), r.cfg.Path, r.cfg.Hooks.PIDFile), nil
		}, nil)
	}
	if o = r.runProgram(ctx, hook); !o.OK || watch == nil {
		return o, false
	}
	switched, err := watch.Await(ctx, r.cfg.Hooks.Limit())
	if o.Seconds = time.Since(o.At).Seconds(); err != nil {
		o.OK, o.Why = false, err.Error()
	}
	return o, switched
}

func (r *hookRunner) runProgram(ctx context.Context, hook gateway.Hook) Outcome {
	o := r.runCommand(ctx, hook)
	if hook == gateway.Health && o.OK && r.reinstalled(ctx) {
		o.OK, o.Why = false, "nginx shows its welcome page after its files were removed, so it seems to be reinstalled"
	}
	return o
}

func (r *hookRunner) runCommand(ctx context.Context, hook gateway.Hook) Outcome {
	command := r.cfg.Hooks.Apply
	if hook == gateway.Health {
		if command = r.cfg.Hooks.Health; config.IsURL(command) {
			return get(platform.With(ctx, r.cfg.Host), command, r.cfg.Hooks.Limit())
		}
	}
	words, _ := config.CommandWords(command)                                                                       // validated
	o, _ := program{words: words, dir: r.cfg.Path, limit: r.cfg.Hooks.Limit(), start: hookStarter(r.cfg)}.run(ctx) // o has the error, too
	return o
}

// findRefusedEdits waits until the check has judged the local edits that apply has read. If it
// refuses one, that edit is blamed for the failure, and not the committed files.
func (r *hookRunner) findRefusedEdits(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	for err := r.disk.Notice(ctx); err == nil; err = wait.For(ctx, observeInterval) {
		if p, err := r.disk.Placement(ctx); err != nil || !p.Changing || p.Refused != "" {
			return
		}
	}
}

// save writes the record if it has news. A record that is too old only makes the hooks run once more.
func (r *hookRunner) save() {
	r.saving.Lock()
	defer r.saving.Unlock()
	record, _ := r.state()
	if r.cfg.SaveRecord == nil || !record.Differs(r.saved) {
		return
	}
	if err := r.cfg.SaveRecord(record); err != nil {
		r.cfg.Logger.Warn("cannot save what the gateway has loaded", "tree", r.cfg.Tree, "err", err)
		return
	}
	r.saved = record
}
