package release

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/webprobe"
	"github.com/gatesync/gatesync/internal/rollout/planner"
)

// stoppedRetryDelay is how long a failed apply is not repeated for a gateway that is still stopped.
// A reload every few seconds would only fill the logs.
const stoppedRetryDelay = time.Minute

// apply runs that hook. With hooks.health_every, health is asked first. next has the sites on the disk, or is nil.
func (r *hookRunner) apply(ctx context.Context, next *webprobe.Config) planner.Run {
	broken := r.gate.record().Failure.Process == planner.Running // a slow answer must not delay the repair
	if r.cfg.Hooks.HealthEvery > 0 && r.cfg.Hooks.Health != "" && !broken {
		probe := r.probeBefore(ctx, next)
		if ctx.Err() != nil {
			return probe
		}
		if probe.OK || !r.wasOvertaken() { // otherwise the new files may be the cause
			r.gate.driver.update(func() { r.gate.facts.Tracker.Probed(time.Now(), probe) })
		}

		record := r.gate.record()
		if probe.Process == planner.Stopped && justFailedWhileStopped(record) {
			return *record.Apply
		}
	}

	if run, mayLoad := r.awaitBackends(ctx, next); !mayLoad {
		return run
	}
	if r.cfg.Hooks.AwaitsWriters() && r.gate.refresh(ctx) == nil && r.gate.awaitsWriter() { // an edit has begun during the probe
		return planner.Run{Postponed: true}
	}

	o, switched := r.reload(ctx)
	run := r.runOf(ctx, o)
	run.Switched = switched
	return run
}

// wasOvertaken reports whether the gateway has got other workers since apply began. Most likely somebody else has loaded the new files.
func (r *hookRunner) wasOvertaken() bool {
	present := r.presentWorkers().ID

	r.gate.mu.Lock()
	defer r.gate.mu.Unlock()
	return present != 0 && !r.gate.driver.planner.KnowsWorkers(present)
}

// justFailedWhileStopped reports whether apply has lately failed with the present files, and found the gateway stopped.
func justFailedWhileStopped(record planner.Record) bool {
	last := record.Apply
	if !last.Failed() || last.Process != planner.Stopped {
		return false
	}
	sameFiles := last.Files.Generation == record.Placed.Generation
	return sameFiles && time.Since(last.At) < stoppedRetryDelay
}
