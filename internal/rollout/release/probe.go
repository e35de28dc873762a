package release

import (
	"context"
	"net/url"
	"regexp"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/longlock"
	"github.com/gatesync/gatesync/internal/base/redact"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
	"github.com/gatesync/gatesync/internal/rollout/planner"
)

// This file asks whether the gateway is healthy.

// ownHookSite names an operator's own health hook in a comparison, where it counts as one site.
const ownHookSite = "health"

// ownHook is what one run of such a hook leaves for the next.
type ownHook struct {
	mu             longlock.Mutex // held during a run
	failsReleased  bool           // it has failed at its last run with released files
	worksElsewhere bool           // a comparison has shown that, since it last succeeded
}

// probe asks health once. The settings have that hook.
func (r *hookRunner) probe(ctx context.Context) planner.Run { return r.probeBefore(ctx, nil) }

// probeBefore is probe before a reload that brings some sites, unless next is nil.
func (r *hookRunner) probeBefore(ctx context.Context, next *webprobe.Config) planner.Run {
	ctx = platform.With(ctx, r.cfg.Host)
	if r.sites != nil {
		return r.askSites(ctx, next)
	}

	run, at := r.runOwnHook(ctx)
	switch {
	case run.OK, run.Process == planner.Stopped, at.Purged, at.Approved:
		return run
	case at.Released:
		run.Acquits = at.Cleared && r.failsWithoutChanges()
		return run
	case r.gate.triesAnything():
		return r.compareOwnHook(ctx, run)
	}
	return run
}

// runOwnHook also returns the state of the gateway meanwhile.
func (r *hookRunner) runOwnHook(ctx context.Context) (planner.Run, webprobe.Moment) {
	h := &r.ownHook
	h.mu.Lock()
	defer h.mu.Unlock()

	at := probed{r}.Moment()
	o, unasked := r.askHook(ctx)
	if unasked && r.findProcess(ctx) == planner.Stopped {
		o.OK, o.Why = false, webprobe.ErrStopped.Error()
	}
	run := r.runOf(ctx, o)
	run.Unasked = unasked && o.OK

	after := probed{r}.Moment()
	at.Released = at.Released && after.Released && after.Load == at.Load && ctx.Err() == nil
	if run.OK {
		h.failsReleased, h.worksElsewhere = false, false
	} else if at.Released && !after.Edited { // a gateway may read an edit without a reload
		h.failsReleased = r.findProcess(ctx) != planner.Stopped
	}
	return run, at
}

// compareOwnHook decides whether a failure counts against a change.
func (r *hookRunner) compareOwnHook(ctx context.Context, failed planner.Run) planner.Run {
	other := probed{r}.Compare(ctx, []string{ownHookSite})[0]

	h := &r.ownHook
	h.mu.Lock()
	h.worksElsewhere = h.worksElsewhere || other == webprobe.Works
	if other == webprobe.Fails && r.cfg.Hooks.Apply != "" { // both have begun to fail at once; a gateway that polls may just be starting
		h.failsReleased = true
	}
	excused := h.failsReleased && other != webprobe.Works
	h.mu.Unlock()

	if !excused || r.findProcess(ctx) == planner.Stopped {
		return failed // it runs again before a change is given up
	}
	untested := &planner.Sites{Untested: []string{"health, because it also fails without the change"}}
	return planner.Run{OK: true, At: failed.At, Seconds: failed.Seconds, Unasked: other == webprobe.NoOpinion, Sites: untested}
}

// failsWithoutChanges reports whether the gateway has had its time to recover from a take-back. That acquits the changes,
// unless their harm can have outlasted them. A reload keeps nothing of the earlier files.
func (r *hookRunner) failsWithoutChanges() bool {
	record := r.gate.record()
	hadItsTime := record.Health.Failed() && record.Health.Files.Generation == record.Loaded.Generation

	r.ownHook.mu.Lock()
	defer r.ownHook.mu.Unlock()
	return hadItsTime && r.cfg.Hooks.Apply != "" && (r.cfg.AuthorFirst || !r.ownHook.worksElsewhere)
}

// opinionOnHook runs health for another gateway. An Outage may be that of this machine alone, so it excuses no new failure there.
func (r *hookRunner) opinionOnHook(ctx context.Context) webprobe.Opinion {
	switch run, at := r.runOwnHook(ctx); {
	case !at.Released, run.Unasked:
		return webprobe.NoOpinion
	case run.OK:
		return webprobe.Works
	case at.Cleared, r.findProcess(ctx) == planner.Stopped:
		return webprobe.NoOpinion
	}

	failure := r.gate.record().Failure
	isOld := failure.Lasts() && time.Since(failure.Since) > r.cfg.Hooks.Patience()+r.cfg.Hooks.HealthEvery.Std()
	if isOld || r.findProcess(ctx) != planner.Running {
		return webprobe.Outage
	}
	return webprobe.Fails
}

// onlyRequest matches the health hooks that do nothing but ask their URL. The failure of any other one counts.
var onlyRequest = regexp.MustCompile(`^https?://|\b(curl|wget|probe) `)

// askHook runs a URL or a command, unless another machine would answer.
func (r *hookRunner) askHook(ctx context.Context) (o Outcome, unasked bool) {
	onlyAsks := onlyRequest.MatchString(r.cfg.Hooks.Health)
	if !onlyAsks || !r.asksElsewhere(ctx) {
		if o = r.runCommand(ctx, planner.Health); o.OK {
			if err := r.reinstalled(ctx); err != nil {
				o.OK, o.Why = false, err.Error()
			}
		}
		if !onlyAsks && !o.OK || !r.asksElsewhere(ctx) { // the address may have moved meanwhile
			return o, false
		}
	}
	return Outcome{OK: true, At: time.Now()}, true
}

func (r *hookRunner) asksElsewhere(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Hooks.Limit())
	defer cancel()
	if u, err := url.Parse(r.cfg.Hooks.Health); err == nil && config.IsURL(r.cfg.Hooks.Health) {
		return r.cfg.Host.IsElsewhere(ctx, u.Hostname()) // get picks this machine's address among several
	}
	return webprobe.AsksElsewhere(ctx, r.cfg.Hooks.Health)
}

func (r *hookRunner) runOf(ctx context.Context, o Outcome) planner.Run {
	run := planner.Run{OK: o.OK, Why: o.Why, Output: o.Output, At: o.At, Seconds: o.Seconds}
	if !o.OK {
		run.Process = r.process(ctx)
	}
	return run
}

// get runs a health hook that is a URL.
func get(ctx context.Context, url string, limit time.Duration) (o Outcome) {
	o.At = time.Now()
	if err := webprobe.AskHealth(ctx, url, limit); err != nil {
		o.Why = redact.Passwords(err.Error())
	}
	o.OK, o.Seconds = o.Why == "", time.Since(o.At).Seconds()
	return o
}
