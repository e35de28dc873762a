package gateway

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

const (
	// restTimeout is how long a trial waits for its tree to rest. Then the revisions pass one by one.
	restTimeout = 2 * time.Second
	// passRetryDelay is the pause before the same revision is released again.
	passRetryDelay = 500 * time.Millisecond
	// blameTimeout bounds the wait for the verdict on the main tree, in addition to the time that health may take.
	blameTimeout = time.Minute
)

// trial is what the planner remembers about a change that this gateway gets before others.
type trial struct {
	trialBegan time.Time
	passing    bool
	passed     manifest.Revision
	passEnd    time.Time
}

// OnTrial reports whether a tree has a change that a rollout has not released to all nodes.
// Then its gateway must stay healthy.
func (p *Planner) OnTrial(t *Tree) bool {
	return t.Log.Rollout != nil && t.Log.Rollout.UpTo(p.Self) > t.Log.Rollout.Base
}

// goesAlone reports whether a rollout waits for this gateway alone.
func (p *Planner) goesAlone(t *Tree) bool {
	return p.OnTrial(t) && t.Log.Rollout.Rules.AuthorFirst && t.Log.Rollout.State != manifest.RolloutReturning
}

// holdsUpOthers reports whether a trial has its files, and must not wait for rest. The edits of this gateway
// wait for the trials of other nodes then, which may wait for this one.
func (p *Planner) holdsUpOthers(t *Tree) bool {
	return p.goesAlone(t) && t.Disk.Revision >= t.Log.Rollout.UpTo(p.Self) &&
		slices.ContainsFunc(p.Trees, func(o *Tree) bool { return p.rolloutWait(o).Lasts() && (o == t || o.Disk.Changing) })
}

// noteTrial gives each trial its own time to rest and to become healthy.
func (p *Planner) noteTrial(now time.Time, t *Tree) {
	var from manifest.Revision
	if r := t.Log.Rollout; p.OnTrial(t) {
		from = r.Base + 1
	}
	if f := &t.Tracker.record.Failure; f.ByEdit && from > 0 && t.Tracker.trialFrom == 0 &&
		slices.ContainsFunc(t.commitsIn(from-1, t.Log.ReleasedTo(p.Self)), p.isOwnEdit) {
		f.Revision = max(f.Revision, from) // the gateway may have loaded the edit before its commit
	}
	if from != t.Tracker.trialFrom {
		t.Tracker.trialFrom, t.trialBegan, t.Tracker.failingAcross, t.Tracker.masked = from, now, time.Time{}, false
	}
}

// nextPass returns the revision with which this gateway has proved healthy for all others, or 0.
func (p *Planner) nextPass(now time.Time, t *Tree, plan *Plan) manifest.Revision {
	if t.passing || !p.goesAlone(t) {
		return 0
	}
	r := t.Log.Rollout
	rev, exact := t.Tracker.Proven(r.Base)
	rev = min(rev, r.UpTo(p.Self))
	whole := rev == r.UpTo(p.Self) && (exact || p.holdsUpOthers(t))
	if rev <= r.Base || !whole && !plan.reached(now, t.trialBegan.Add(restTimeout)) ||
		rev == t.passed && !plan.reached(now, t.passEnd.Add(passRetryDelay)) {
		return 0
	}
	t.passing, t.passed = true, rev
	return rev
}

// PassEnded notes the end of TreePlan.Pass.
func (t *Tree) PassEnded(now time.Time) { t.passing, t.passEnd = false, now }

// Passing reports whether TreePlan.Pass runs.
func (t *Tree) Passing() bool { return t.passing }

// BlamesMain reports whether the failure of a change on trial may be that of a change of the main tree. That one is
// judged first, because a certificate is rarely the cause, and an authority issues only a few.
func (p *Planner) BlamesMain(now time.Time, t *Tree) bool {
	main, own := p.Main(), t.Tracker.record
	if t.isMain() || main == nil || main.loadWait.Stuck || own.WhyFailed() == "" || !p.OnTrial(t) ||
		now.Sub(own.Failure.Since) > blameTimeout+main.Tracker.hooks.HealthTimeout {
		return false
	}
	r := main.Tracker.record
	undecided := r.Busy() && r.Healthy.Generation < r.Placed.Generation ||
		len(main.commitsIn(r.Placed.Revision, main.Log.ReleasedTo(p.Self))) > 0
	if p.OnTrial(main) {
		return main.Log.Rollout.State != manifest.RolloutPaused && (undecided || r.Failure.Lasts())
	}
	return undecided && r.Failure.Lasts() || p.isQueued(main)
}
