package release

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/wait"
)

// This file coordinates the trees that hooks.shared_with connects. The main tree is the one whose settings have the commands.

const (
	siblingTimeout = 5 * time.Second        // bounds each wait for the changes of another tree
	openTimeout    = 30 * time.Second       // a main tree that is closed for longer is reported
	sharedQuiet    = 500 * time.Millisecond // lets the site that names a new certificate arrive before the reload
)

// siblings returns the other running trees of the same gateway.
func (r *hookRunner) siblings() (all []*Gate) {
	for key := range r.cfg.Shared.Range {
		if o, ok := key.(*Gate); ok && o.cfg.Tree != r.cfg.Tree && o.hooks.mainName() == r.mainName() {
			all = append(all, o)
		}
	}
	return all
}

func (r *hookRunner) mainName() string { return cmp.Or(r.cfg.Hooks.SharedWith, r.cfg.Tree) }

// mainTree returns the running tree that hooks.shared_with names, or nil.
func (r *hookRunner) mainTree() *Gate {
	for _, o := range r.siblings() {
		if o.cfg.Hooks.SharedWith == "" {
			r.main.Store(o.hooks)
			return o
		}
	}
	return nil
}

// commands returns the runner whose commands serve this tree.
func (r *hookRunner) commands() *hookRunner { return cmp.Or(r.main.Load(), r) }

func (g *Gate) hasSiblings() bool { return g.hooks != nil && len(g.hooks.siblings()) > 0 }

// whyMainClosed reports a main tree that stays away, or returns "". Its caller has the token of observing.
func (r *hookRunner) whyMainClosed() string {
	name := r.cfg.Hooks.SharedWith
	if r.mainClosed.lasted(time.Now(), name != "" && r.mainTree() == nil) >= openTimeout {
		return fmt.Sprintf("hooks.shared_with names tree %s, which is not open or has no apply of its own", name)
	}
	return ""
}

// siblingObstacle says why another tree forbids a reload, or returns "".
func (r *hookRunner) siblingObstacle(ctx context.Context) string {
	for _, o := range r.siblings() {
		if why := o.whyUnloadable(ctx, r.cfg.Hooks.Check != ""); why != "" {
			return fmt.Sprintf("%s (in tree %s of the same gateway)", why, o.cfg.Tree)
		}
	}
	return ""
}

// whyUnloadable says why a reload for another tree must not read this one, or returns "". checked is true
// if that tree's check reads this disk. Not every check compares a key with its certificate.
func (g *Gate) whyUnloadable(ctx context.Context, checked bool) string {
	disk, err := g.hooks.disk.Placement(ctx)
	if err != nil {
		return "" // the tree closes
	}
	g.mu.Lock()
	edited := g.hold != nil && g.hold.Deployment == nil && (disk.Changing || g.editedIn == g.hold && disk.HeldPaths > 0)
	g.mu.Unlock()
	switch half, known := g.pairs.waiting(); {
	case edited:
		return "local edits wait for `gatesync hold --end`"
	case disk.AwaitsPair:
	case disk.Refused != "" && half != "":
		return half
	case checked && (known || disk.Refused == ""):
		return ""
	}
	return gateway.Obstacle(disk)
}

// announceRefusal lets the other trees go on. Their refused changes may pass together with that of the main tree.
func (g *Gate) announceRefusal() {
	if !g.hasSiblings() {
		return
	}
	g.hooks.wake.Send()
	if g.cfg.Hooks.SharedWith == "" {
		for _, o := range g.hooks.siblings() {
			o.again.Send()
		}
	}
}

// stopwatch measures how long a condition has been true.
type stopwatch struct{ since time.Time }

func (s *stopwatch) lasted(now time.Time, condition bool) time.Duration {
	if !condition {
		s.since = time.Time{}
		return 0
	}
	if s.since.IsZero() {
		s.since = now
	}
	return now.Sub(s.since)
}

// inTransit reports whether edits are on their way to the log, or commits to the disk.
func (g *Gate) inTransit(ctx context.Context) bool {
	disk, err := g.hooks.disk.Placement(ctx)
	if s := g.Status(); err != nil || s.Hold != nil || s.Refused != nil && !g.advancing.Load() {
		return false
	}
	if !disk.Known || disk.Changing && !disk.OnlyUncommitted {
		return true
	}
	commits, whole := g.Log.Since(g.cfg.Tree, disk.Revision)
	return len(commits) > 0 || !whole
}

// awaitSiblings lets the changes of the other trees go first, because this tree may name their files.
func (g *Gate) awaitSiblings(ctx context.Context) {
	g.awaitEach(ctx, func(ctx context.Context, o *Gate) bool { return o.yielding.Load() == 0 && o.inTransit(ctx) })
}

// awaitStarting lets the other trees catch up before the main tree, because inOrder does not count trees that start.
func (g *Gate) awaitStarting(ctx context.Context) {
	if g.cfg.Hooks.SharedWith != "" {
		return
	}
	starting := map[*Gate]bool{}
	g.awaitEach(ctx, func(ctx context.Context, o *Gate) bool {
		p := o.progress.Load()
		starting[o] = starting[o] || p == nil || !p.moves || !g.isFilled()
		return starting[o] && o.inTransit(ctx)
	})
}

// awaitEach waits while another tree is busy, but no longer than siblingTimeout.
func (g *Gate) awaitEach(ctx context.Context, busy func(context.Context, *Gate) bool) {
	if g.hooks == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, siblingTimeout)
	defer cancel()
	for _, o := range g.hooks.siblings() {
		for busy(ctx, o) {
			if wait.For(ctx, observeInterval) != nil {
				return
			}
		}
	}
}

// checkShared runs the main tree's check, which reads the edits of this tree from the disk.
func (g *Gate) checkShared(ctx context.Context) (why string, err error) {
	if g.cfg.Hooks.SharedWith == "" {
		return "", nil
	}
	if why, err = g.runMainCheck(ctx); why == "" {
		return "", err
	}
	g.yielding.Add(1) // the main tree may be about to drop the site that names a deleted file
	g.awaitSiblings(ctx)
	g.yielding.Add(-1)
	return g.runMainCheck(ctx)
}

func (g *Gate) runMainCheck(ctx context.Context) (why string, err error) {
	if main := g.hooks.mainTree(); main != nil {
		return main.checkReleased(ctx)
	}
	return "", nil
}

// checkReleased checks the released files again, because something else that the check reads has changed.
func (g *Gate) checkReleased(ctx context.Context) (why string, err error) {
	view, _ := g.View(g.cfg.Tree)
	if g.cfg.Hooks.Check == "" || view.Manifest == nil || view.Manifest.Len() == 0 {
		return "", nil
	}
	o, err := g.try(ctx, view.Manifest)
	if err != nil || o.OK {
		return "", err
	}
	return o.refusal(), nil
}

// delaysHooks reports whether the hooks must wait for half a pair or for another tree. It belongs to run.
func (r *hookRunner) delaysHooks(ctx context.Context, g *Gate) bool {
	record, waits := r.state()
	delayed, why := g.awaitsPair()
	inTransit := false
	if record.Loaded.Generation < record.Placed.Generation {
		for _, o := range r.siblings() {
			split, whySplit := o.awaitsPair()
			delayed, why = delayed || split || o.Deployment() != nil || o.awaitsJoin(), cmp.Or(why, whySplit)
			inTransit = inTransit || o.inTransit(ctx)
		}
		if waits == "" && r.commands().cfg.Hooks.Apply != "" && r.siblingObstacle(ctx) != "" {
			delayed = true // it is newer than the last observation
		}
	}
	r.mu.Lock()
	r.splitPair = why
	r.mu.Unlock()
	patient := r.gathering.lasted(time.Now(), inTransit) < siblingTimeout
	if g.ownTrial() != nil && g.waits() != nil { // other nodes are queued behind this trial, and the other trees may be, too
		patient = false
	}
	return delayed || inTransit && patient || r.cfg.Hooks.SharedWith != "" && r.mainTree() == nil
}

// diskState identifies what a reload reads from a tree.
type diskState struct{ generation, overwrites uint64 }

// sharedReload is a reload for another tree, which has also loaded this one.
type sharedReload struct {
	read diskState
	run  gateway.Run
}

// restingState returns the state of a tree, and reports whether it is at rest.
func (r *hookRunner) restingState(ctx context.Context) (diskState, bool) {
	if r.observe(ctx) != nil {
		return diskState{}, false
	}
	record, _ := r.state()
	disk, err := r.disk.Placement(ctx)
	return diskState{record.Placed.Generation, disk.Overwrites}, err == nil && disk.Known && !disk.Changing && !disk.Temporary
}

// attemptShared runs a hook of the gateway. One reload serves all of its trees.
func (r *hookRunner) attemptShared(ctx context.Context, hook gateway.Hook) gateway.Run {
	main := r.commands()
	switch h := main.cfg.Hooks; {
	case hook == gateway.Apply && h.Apply == "", hook == gateway.Health && h.Health == "":
		return gateway.Run{OK: true, At: time.Now()}
	case hook != gateway.Apply:
		return main.attempt(ctx, hook)
	}
	main.reloading.Lock() // each of two reloads would take the other's new workers for its own
	defer main.reloading.Unlock()
	if done := r.reloaded.Swap(nil); done != nil {
		if state, rests := r.restingState(ctx); rests && state == done.read {
			return done.run
		}
	}
	if run := r.checkBeforeReload(ctx); !run.OK {
		return run
	}
	read := map[*hookRunner]diskState{}
	for _, o := range r.siblings() {
		if state, rests := o.hooks.restingState(ctx); rests {
			read[o.hooks] = state
		}
		o.hooks.wake.Send()
	}
	run := main.attempt(ctx, hook)
	for o, state := range read {
		if run.OK {
			o.reloaded.Store(&sharedReload{state, run})
		}
	}
	return run
}
