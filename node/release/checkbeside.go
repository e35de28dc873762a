package release

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/manifest"
)

// A tree with hooks.shared_with has a copy and no check of its own. The main tree's check runs with both copies in place of the trees.

// errNotShown means that this machine cannot show a copy at the path of a second tree.
var errNotShown = errors.New("the check cannot see the copy of another tree")

// tryBeside is try for a tree with hooks.shared_with. It refuses only a change that is the cause of the failure.
func (g *Gate) tryBeside(ctx context.Context, from, m *manifest.Manifest, held heldPaths) (Outcome, error) {
	main, passed := g.hooks.mainTree(), Outcome{OK: true, At: time.Now()}
	if main != nil && (main.judge == nil || main.judge.own != nil) {
		return passed, nil
	}
	var released, newest manifest.View
	if main != nil {
		main.mu.Lock()
		released = main.released
		newest, _ = main.newest()
		main.mu.Unlock()
	}
	if released.Manifest == nil || released.Manifest.Len() == 0 {
		g.hooks.unchecked.Store(true)
		return passed, nil
	}
	mainHeld, err := main.held(ctx)
	if err != nil {
		return Outcome{At: time.Now(), Why: err.Error()}, err
	}
	try := func(site, own *manifest.Manifest) (Outcome, error) {
		return g.judge.withCopy(ctx, own, held, func() (Outcome, error) {
			return main.judge.withCopy(ctx, site, mainHeld.after(released.Manifest, site), func() (Outcome, error) {
				return main.judge.runProgram(ctx, nil, g.judge.starter)
			})
		})
	}
	passes := func(site, own *manifest.Manifest) bool {
		o, tryErr := try(site, own)
		err = cmp.Or(err, tryErr)
		return o.OK
	}
	o, err := try(released.Manifest, m)
	switch {
	case errors.Is(err, errNotShown):
	case err != nil || o.OK:
		return o, err
	case newest.Manifest != nil && !same(newest.Manifest, released.Manifest) && passes(newest.Manifest, m): // each change needs the other
	case passes(released.Manifest, from) || err != nil:
		return o, err
	}
	g.hooks.unchecked.Store(true)
	return passed, nil
}

// checkBeforeReload runs the main tree's check on files that were placed without its consent.
func (r *hookRunner) checkBeforeReload(ctx context.Context) gateway.Run {
	run := gateway.Run{OK: true, At: time.Now()}
	if !r.unchecked.Swap(false) {
		return run
	}
	why, err := r.gate.runMainCheck(ctx)
	if err != nil {
		why = err.Error()
	}
	if why != "" {
		r.unchecked.Store(true)
		run.OK, run.Why = false, "no reload, because the check of tree "+r.mainName()+" fails: "+why
	}
	return run
}

// recheckSiblings has the refused edits of the other trees checked again, because they may have lacked a file of this one.
func (g *Gate) recheckSiblings(ctx context.Context) {
	for _, o := range g.hooks.siblings() {
		if disk, err := o.hooks.disk.Placement(ctx); err == nil && disk.Refused != "" {
			o.offerUntried(ctx)
		}
	}
}
