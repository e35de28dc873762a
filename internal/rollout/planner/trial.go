package planner

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// passRetryDelay is the pause before the same revision is released again.
	passRetryDelay = 500 * time.Millisecond
	// blameTimeout bounds the wait for the verdict on another tree, in addition to the time that health may take.
	blameTimeout = time.Minute
	// yieldTimeout bounds the wait for the verdict of another gateway.
	yieldTimeout = 30 * time.Second
	// reportTimeout is how long the leader may act on this node's last heartbeat.
	reportTimeout = 1500 * time.Millisecond
	// nextEditTimeout is longer than a program must write a file until its edits no longer wait for quiet.
	nextEditTimeout = 12 * time.Second
)

// trial is what the planner remembers about a change that this gateway gets before others.
type trial struct {
	trialBegan time.Time
	failing    bool // at the last plan
	editing    bool // an edit is unfinished, or has just been finished and is not committed yet
	passing    bool
	passed     manifest.Revision
	passEnd    time.Time
	movedAt    time.Time // see yields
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
	r := t.Log.Rollout
	if p.OnTrial(t) {
		from = r.Base + 1
	}
	f := &t.Tracker.record.Failure
	if (f.ByEdit || f.Lasts() && t.Tracker.suspectsEdits()) && from > 0 && (t.Tracker.trialFrom == 0 || !t.failing) {
		commits := t.commitsIn(from-1, t.Log.ReleasedTo(p.Self))
		if i := slices.IndexFunc(commits, p.isOwnEdit); i >= 0 { // the gateway may have loaded the edit before its commit
			f.Revision = max(f.Revision, commits[i].Revision)
		}
	}

	if f.Lasts() && from > 0 {
		// No earlier take-back belongs to such a failure, although a restored record dates it before them.
		if blamedNothing := f.Tried == 0 && !f.ByChange; blamedNothing {
			f.Revision = max(f.Revision, r.Base)
		}

		f.Tried = cmp.Or(f.Tried, from)
		readEarly := t.Tracker.suspectsEdits() && t.Disk.Revision >= from // by a reload for another tree, or by hand
		if !t.failing && readEarly {
			f.Revision = max(f.Revision, from)
		}
	}

	t.failing = f.Lasts()
	t.editing = t.Disk.Unfinished || t.editing && t.Disk.Changing
	if from != t.Tracker.trialFrom {
		t.Tracker.trialFrom = from
		t.Tracker.failingAcross = time.Time{}
		t.trialBegan = now
	}
}

// yields keeps two gateways from trying one change. That happens if the trial has moved on while this one waited for a writer.
// After a long wait it may still move, until the leader has heard that the writer has finished.
func (p *Planner) yields(now time.Time, t *Tree, plan *Plan) Wait {
	r, age := t.Log.Rollout, now.Sub(t.trialBegan)
	untried := p.goesAlone(t) && t.Tracker.record.Loaded.Revision <= r.Base
	moved := untried && r.Nodes[len(r.Nodes)-1].Node != p.Self || !t.movedAt.IsZero() && p.awaitsTakeBack(t)
	mayMove := untried && age >= takeback.WriterGracePeriod-reloadInterval && age < writerTimeout // a writer may never pause for longer
	switch {
	case !moved && !mayMove:
		t.movedAt = time.Time{}
	case p.writer.Lasts():
		t.movedAt = now
	case !plan.reached(now, t.movedAt.Add(reportTimeout)), moved && !plan.reached(now, t.movedAt.Add(yieldTimeout)):
		return Wait{Cause: ByRollout, Why: "another gateway may try a change of tree " + t.Name}
	}
	return Wait{}
}

// awaitsTakeBack reports whether the disk may still have a change that has failed.
func (p *Planner) awaitsTakeBack(t *Tree) bool {
	return t.Log.Rollout != nil && t.Log.Rollout.State == manifest.RolloutReturning ||
		slices.ContainsFunc(t.commitsIn(t.Disk.Revision, t.Log.Revision), isTakeBack) // also while the disk stays behind it
}

// nextPass returns the revision with which this gateway has proved healthy for all others, or 0.
func (p *Planner) nextPass(now time.Time, t *Tree, plan *Plan) manifest.Revision {
	if t.passing || !p.goesAlone(t) || p.mayNeedTakenBack(t) {
		return 0
	}

	r := t.Log.Rollout
	t.Tracker.noteProof() // a hook that the settings lack ends within a plan
	rev := min(t.Tracker.Proven(r.Base), r.UpTo(p.Self))
	if rev <= r.Base || rev == t.passed && !plan.reached(now, t.passEnd.Add(passRetryDelay)) {
		return 0
	}
	t.passing, t.passed = true, rev
	return rev
}

// PassEnded notes the end of TreePlan.Pass.
func (t *Tree) PassEnded(now time.Time) { t.passing, t.passEnd = false, now }

// Passing reports whether TreePlan.Pass runs.
func (t *Tree) Passing() bool { return t.passing }

// AwaitsNextEdit reports whether the failure of a trial is not reported yet, because its take-back could overwrite an unfinished
// edit, which may be the correction.
func (p *Planner) AwaitsNextEdit(now time.Time, t *Tree) bool {
	failsItsTrial := p.goesAlone(t) && t.Tracker.record.Failure.Lasts()
	if !failsItsTrial || !t.editing || now.Sub(t.trialBegan) >= nextEditTimeout {
		return false
	}

	isOwn := func(c manifest.Commit) bool { return c.ID.Node == p.Self } // also a command, or a change that is tried again
	return slices.ContainsFunc(t.commitsIn(t.Log.Rollout.Base, t.Log.Revision), isOwn)
}

// BlamesOther reports whether the failure of a change on trial is not reported yet, because another tree is judged first.
func (p *Planner) BlamesOther(now time.Time, t *Tree) bool {
	main, own := p.Main(), t.Tracker.record
	waited := now.Sub(lists.Latest(own.Failure.Since, t.trialBegan)) // the failure may be older than the daemon
	if main == nil || own.WhyFailed() == "" || !p.OnTrial(t) || waited > blameTimeout+main.Tracker.hooks.HealthTimeout {
		return false
	}
	if !t.isMain() {
		return p.isSuspect(main) && p.goesBackFirst(main)
	}
	return slices.ContainsFunc(p.others(t), p.isSuspect) && !p.goesBackFirst(main)
}

// goesBackFirst reports whether the main tree is judged before the others, whose files count as routine.
// That is not so if it has only routine files on trial itself, and the gateway has failed without its other changes.
func (p *Planner) goesBackFirst(main *Tree) bool {
	if !p.OnTrial(main) || !main.Tracker.record.Failure.Lasts() || main.hasUnjudgedTakeBack() {
		return true
	}

	busy := p.busy(main)
	return slices.ContainsFunc(main.rolloutCommits(), func(c manifest.Commit) bool {
		isOrdinary := func(ch manifest.Committed) bool { return !busy.IsRoutine(c.ID.Node, ch) && !ch.New.IsDir() }
		isTried := c.Revision <= main.Log.ReleasedTo(p.Self) || p.isOwnEdit(c)
		return isTried && slices.ContainsFunc(c.Changes, isOrdinary)
	})
}

// hasUnjudgedTakeBack reports whether the hooks have last failed with files that were taken back since.
func (t *Tree) hasUnjudgedTakeBack() bool {
	r := t.Tracker.record
	var judged manifest.Revision
	for _, run := range []*Run{r.Apply, r.Health} {
		if run.Failed() {
			judged = max(judged, run.Files.Revision)
		}
	}
	return judged > 0 && slices.ContainsFunc(t.commitsIn(judged, t.Log.Revision), isTakeBack)
}

// isSuspect reports whether a tree has a change that has not proved healthy, or is still recovering from one.
func (p *Planner) isSuspect(t *Tree) bool {
	r := t.Tracker.record
	undecided := r.Busy() && r.Healthy.Generation < r.Placed.Generation || len(t.commitsIn(r.Placed.Revision, t.Log.ReleasedTo(p.Self))) > 0
	switch {
	case t.loadWait.Stuck:
		return false
	case p.OnTrial(t):
		return t.Log.Rollout.State != manifest.RolloutPaused && (undecided || r.Failure.Lasts())
	}

	awaitsCommit := t.Tracker.failsWithEdits() && p.rolloutWait(t).Lasts()
	awaitsTrial := t.isMain() && (p.isQueued(t) || awaitsCommit)
	return undecided && r.Failure.Lasts() || awaitsTrial
}
