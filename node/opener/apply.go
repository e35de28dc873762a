package opener

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/wait"
)

const (
	// applyTimeout is how long Apply waits for trees. Only a mount or a lost quorum keeps them longer.
	applyTimeout = 10 * time.Second
	// openRetryInterval is the pause after a tree with new settings could not be opened.
	openRetryInterval = 5 * time.Second
)

var errStopping = errors.New("the daemon is stopping")

// Apply opens the trees of cfg that are new, closes those that it lacks, and reopens those whose settings
// or guard limits have changed. It returns when they are open. After an error about opening a tree, Run
// goes on trying. Start must have returned, Run must be running, and calls must not overlap.
func (o *Opener) Apply(ctx context.Context, cfg config.Config) error {
	started, stopped, err := o.replaceRunners(cfg)
	if err != nil {
		return err
	}
	for _, r := range started {
		select {
		case o.added <- r:
		case <-o.ended:
			return errStopping
		}
	}
	ctx, cancel := context.WithTimeout(ctx, applyTimeout)
	defer cancel()
	await := func(tree string, event <-chan struct{}, otherwise string) {
		select {
		case <-event:
		case <-ctx.Done():
		}
		if !isClosed(event) {
			err = errors.Join(err, fmt.Errorf("tree %s %s: `gatesync status` says why", tree, otherwise))
		}
	}
	for _, r := range stopped {
		await(r.settings.Name, r.done, "is not closed yet")
	}
	for _, r := range started {
		await(r.settings.Name, r.tried, "is not open yet")
	}
	for _, t := range cfg.Trees {
		if why := o.Trees.Failure(t.Name); why != nil {
			err = errors.Join(err, fmt.Errorf("tree %s cannot be opened: %w", t.Name, why))
		}
	}
	return err
}

// replaceRunners stops the runners whose settings are outdated, and makes those that are missing. After an
// error no runner has changed.
func (o *Opener) replaceRunners(cfg config.Config) (started, stopped []*treeRunner, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, t := range cfg.Trees {
		if o.runners[t.Name].runsWith(t, cfg.Guard) {
			continue
		}
		r, err := o.newRunner(t, cfg.Guard)
		if err != nil {
			return nil, nil, err
		}
		started = append(started, r)
	}
	for _, r := range o.runners {
		current := slices.ContainsFunc(cfg.Trees, func(t config.Tree) bool { return r.runsWith(t, cfg.Guard) })
		if current || isClosed(r.stopped) {
			continue
		}
		if !keepsDirectory(cfg, r.settings) {
			if err := datadir.Dir(o.Config.DataDir).Detach(r.settings.Name); err != nil {
				return nil, nil, fmt.Errorf("tree %s: %w", r.settings.Name, err)
			}
		}
		stopped = append(stopped, r)
	}
	o.Trees.Want(cfg.Trees)
	for _, r := range stopped {
		close(r.stopped)
	}
	for _, r := range started {
		if old := o.runners[r.settings.Name]; old != nil {
			r.after = old.done
			r.isNew = old.isNew && !isClosed(old.tried)
		} else {
			r.isNew = true
		}
		o.runners[r.settings.Name] = r
	}
	return started, stopped, nil
}

// runsWith reports whether the runner works with these settings. A nil runner does not.
func (r *treeRunner) runsWith(t config.Tree, guard config.Guard) bool {
	if r == nil || isClosed(r.stopped) {
		return false
	}
	if slices.Equal(t.Ignore, r.settings.Ignore) { // an empty list is none
		t.Ignore = r.settings.Ignore
	}
	return r.guard == guard && reflect.DeepEqual(r.settings, t)
}

// Run runs the trees that Apply starts, until ctx ends or one of them fails.
func (o *Opener) Run(ctx context.Context) error {
	o.setUp()
	g, ctx := errgroup.WithContext(ctx)
	for {
		select {
		case <-ctx.Done():
			close(o.ended)
			return g.Wait()
		case r := <-o.added:
			g.Go(func() error {
				ctx := ctx
				if o.Watch != nil {
					var done func()
					ctx, done = o.Watch(ctx, r.settings.Name)
					defer done()
				}
				if err := r.serve(ctx, r.takeOver); err != nil {
					return fmt.Errorf("tree %s: %w", r.settings.Name, err)
				}
				return nil
			})
		}
	}
}

// serve runs work until ctx ends or Apply stops the runner.
func (r *treeRunner) serve(ctx context.Context, work func(context.Context) error) error {
	defer close(r.done)
	ctx, cancel := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		select {
		case <-r.stopped:
			cancel()
		case <-ctx.Done():
		}
	}()
	err := work(ctx)
	cancel()
	<-watched
	if !isClosed(r.stopped) {
		return err
	}
	if err != nil && !errors.Is(err, context.Canceled) { // as after a crash, the records say what is left to do
		r.Logger.Warn("the tree did not close without an error", "tree", r.settings.Name, "err", err)
	}
	r.Movers.Remove(r.settings.Name)
	r.Guard.Forget(r.settings.Name)
	return nil
}

// takeOver opens the tree once its predecessor has closed it, and runs it. A tree that cannot be opened
// does not stop the node, because the other trees work.
func (r *treeRunner) takeOver(ctx context.Context) error {
	if r.after != nil {
		<-r.after // also if ctx has ended, because the successor waits only for this runner
	}
	for ctx.Err() == nil {
		err := r.prepareAgreed(ctx)
		if err == nil {
			err = r.open(ctx)
		}
		if err != nil && ctx.Err() == nil {
			r.Trees.Fail(r.settings.Name, err)
			r.Logger.Error("cannot open the tree with its new settings", "tree", r.settings.Name, "err", err)
		}
		if !isClosed(r.tried) {
			close(r.tried)
		}
		if err == nil {
			return r.run(ctx)
		}
		_ = wait.For(ctx, openRetryInterval) // the loop looks at ctx
	}
	return nil
}

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
