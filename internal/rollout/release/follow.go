package release

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file runs the follower of a gateway that finds its files by itself.

const (
	// The follower looks at these intervals while nothing happens, and while an answer is awaited.
	idleLookInterval = time.Second
	busyLookInterval = 250 * time.Millisecond
	// shortestLookPause lets one look serve a burst of changes.
	shortestLookPause = 50 * time.Millisecond
	// These lengthen that pause for a large tree, because a report has the state of each file.
	lookPauseOfRunning = 20 * time.Microsecond
	lookPauseOfPending = 300 * time.Microsecond
	// stuckAfter is the time without a new look after which the follower counts as stuck.
	stuckAfter = 5 * time.Second
	// ageOfEarlierLacks dates the lacks that a daemon finds at its start. It exceeds the age of the other nodes' reports.
	ageOfEarlierLacks = 5 * time.Second
)

// following is the state of a gate's follower.
type following struct {
	wake await.Signal

	// The gate's lock protects these.
	report   artifact.Report
	brief    artifact.Summary
	begun    time.Time         // the newest look
	changed  time.Time         // the newest look that has found a change
	ended    time.Time         // the look of the report
	wasDown  bool              // the gateway, at the look of the report
	disk     loop.Outlook      // at the newest look
	revision manifest.Revision // of the view at that look
	answered manifest.Revision // see Gate.Answered

	dropped artifact.Dropped // belongs to the goroutine
}

// follow has the follower look until ctx ends.
func (g *Gate) follow(ctx context.Context) {
	defer g.cfg.Follower.Close()
	for {
		interval := idleLookInterval
		busy, pause := g.look()
		if busy {
			interval = busyLookInterval
		}
		if await.For(ctx, pause) != nil || !await.Next(ctx, g.following.wake, periodic.Next(interval)) {
			return
		}
	}
}

// look runs one look. It reports whether something waits for the gateway, and returns the least time until the next look.
func (g *Gate) look() (busy bool, pause time.Duration) {
	before := g.Condition()
	facts := g.beginLook()
	report := g.completed(g.cfg.Follower.Look(facts), facts.Now)
	brief := report.Brief()

	g.mu.Lock()
	defer g.mu.Unlock()
	f := &g.following
	g.judging.next = round{at: facts.Now, edits: f.disk.Edits(), report: report, condition: before}
	g.judging.wake.Send()

	for _, it := range brief.Items {
		if it.NeedsPerson() && !slices.Contains(f.report.Items, it) {
			g.logArtifact(it)
		}
	}
	f.report, f.brief, f.ended = report, brief, facts.Now
	f.wasDown = facts.Stopped
	if report.AnswersAll() && f.disk.Held == 0 {
		f.answered = report.Placed
	}
	if g.hooks != nil && g.facts.Tracker.EndLook(report.Open) {
		g.driver.wake.Send()
	}
	if g.hooks != nil && g.facts.Tracker.NoteShutdown(report.Halted) {
		g.driver.wake.Send()
	}
	g.driver.decided.Send() // for those who wait for a look

	awaitsPoll := slices.ContainsFunc(report.Unsent, func(u artifact.Unsent) bool { return !u.IsHeld && !u.AwaitsStart && !u.AwaitsSuccessor })
	busy = report.Pending > 0 || !report.Saving.IsZero() || awaitsPoll
	if !busy && !facts.Changed {
		return false, shortestLookPause
	}
	pause = time.Duration(len(report.Running))*lookPauseOfRunning + time.Duration(report.Pending)*lookPauseOfPending
	return busy, max(shortestLookPause, pause)
}

// completed adds to the report of the newest look what the node knows about the disk.
func (g *Gate) completed(r artifact.Report, now time.Time) artifact.Report {
	g.mu.Lock()
	notes := g.facts.Disk.Notes
	earlier, placed := g.following.report.Lacks, g.following.disk.Revision
	isFirstLook := g.following.ended.IsZero()
	r.Unsent, r.Halves = g.unsent(g.following.disk.Edits()), g.judging.halves
	isReplaced := g.replacedFiles()
	g.mu.Unlock()

	// The first look has the lacks from before the daemon's start, so the other gateways have had their time to meet the same fault.
	foundAt := now
	if isFirstLook {
		foundAt = now.Add(-ageOfEarlierLacks)
	}

	dropped := g.following.dropped.After(r, func(p manifest.Path) bool { return isReplaced[p] || notes.HoldsRemoval(p) })
	g.following.dropped = dropped
	r.Lacks = artifact.DateLacks(dropped.AddTo(r.Lacks), earlier, foundAt)
	r.Placed = placed
	return r
}

func (g *Gate) logArtifact(it artifact.Item) {
	message := "the gateway has refused a change"
	switch it.State {
	case artifact.NeedsRestart:
		message = "the gateway needs a restart for a change"
	case artifact.Lost:
		message = "the gateway has lost a save"
	case artifact.Cached:
		message = "the gateway may still accept the users of a changed store"
	case artifact.Failed:
		message = "a save has failed on the gateway"
	case artifact.Undone, artifact.Abandoned:
		message = "a save has failed on the gateway, and the committed files are back"
	}
	g.cfg.Logger.Warn(message, "tree", g.cfg.Tree, "path", it.Path, "state", it.State, "why", it.Quote())
}

// beginLook collects what has happened to the tree since the last look.
func (g *Gate) beginLook() (facts artifact.Facts) {
	g.mu.Lock()
	f := &g.following
	was, is := f.disk, g.facts.Disk
	facts.Now = time.Now()
	facts.View, _ = g.given()
	facts.Rollout = g.facts.Log.Rollout
	facts.Stopped = g.watching.watch.IsDown()
	facts.Changed = f.isBehind(is) || facts.View.Revision != f.revision
	f.begun, f.disk, f.revision = facts.Now, is, facts.View.Revision
	if facts.Changed {
		f.changed = facts.Now
	}
	if g.hooks != nil {
		g.facts.Tracker.BeginLook(facts.Now)
	}
	g.mu.Unlock()
	if !facts.Changed {
		return facts
	}

	touched, allKnown := is.Touches.Since(was.Touches.Count)
	facts.Paths = touched
	facts.Anywhere = !allKnown || was.Known != is.Known || was.Installs != is.Installs
	if !is.Known {
		return facts
	}

	commits, whole := g.Log.Since(g.cfg.Tree, cmp.Or(was.Revision, g.cfg.Record.Loaded.Revision))
	facts.Anywhere = facts.Anywhere || !whole
	facts.Commits = lists.Filter(commits, func(c manifest.Commit) bool { return c.Revision <= facts.View.Revision })
	return facts
}

// isBehind reports whether the disk may have changed since the newest look.
func (f *following) isBehind(is loop.Outlook) bool {
	was := f.disk
	sameFiles := was.Checksum == is.Checksum && was.Changes == is.Changes && was.Touches.Count == is.Touches.Count
	return !sameFiles || was.LocalEdits != is.LocalEdits || was.Revision != is.Revision || was.Known != is.Known
}

// lags reports whether the disk may have changed since the look of the report.
func (f *following) lags(disk loop.Outlook) bool {
	return f.isBehind(disk) || f.ended.Before(f.changed)
}

// isStuck reports whether the next look is long overdue, as on a mount that hangs or in a tree that has closed.
func (f *following) isStuck(now time.Time) bool {
	return !f.begun.IsZero() && now.Sub(f.begun) > stuckAfter
}

// awaitFollower waits for a new look, and then until oldest returns no time up to that look.
func (g *Gate) awaitFollower(ctx context.Context, oldest func(artifact.Report) time.Time) error {
	if g.cfg.Follower == nil {
		return nil
	}
	if err := g.refresh(ctx); err != nil {
		return err
	}
	f := &g.following
	g.mu.Lock()
	earlier := f.begun
	g.mu.Unlock()
	f.wake.Send()

	var own time.Time
	return g.until(ctx, func(*planner.Planner) bool {
		if !f.ended.After(earlier) {
			return false
		}
		own = cmp.Or(own, f.ended)
		at := oldest(f.report)
		return at.IsZero() || at.After(own)
	})
}

// AwaitSaves waits until the gateway has written the changes that users have made through it before the call.
func (g *Gate) AwaitSaves(ctx context.Context) error {
	return g.awaitFollower(ctx, func(r artifact.Report) time.Time { return r.Saving })
}

// AwaitLook waits until Artifacts covers the changes of the disk that the gate knows of. It starts no look itself,
// and does not wait for a follower that is stuck.
func (g *Gate) AwaitLook(ctx context.Context) error {
	if g.cfg.Follower == nil {
		return nil
	}
	f, asked := &g.following, time.Now()
	return g.until(ctx, func(*planner.Planner) bool { return !f.lags(g.facts.Disk) || f.ended.After(asked) || f.isStuck(asked) })
}

// Artifacts returns what the gateway has said about the files. It is empty unless the gateway finds them by itself.
func (g *Gate) Artifacts() artifact.Report {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.following.report
}

// FillTime returns how long the gateway of a new installation needs for its files, as far as that is known now.
func (g *Gate) FillTime() time.Duration {
	usual, filled := g.cfg.Hooks.HealthAfter.Std(), g.record().Filled
	if awaited := g.Artifacts().Awaited; !awaited.IsZero() && awaited.Before(filled.Add(usual)) {
		return time.Since(filled) + usual
	}
	return usual
}

// addArtifacts completes a Status. The gateway has not loaded a revision of which it refuses a file.
func (g *Gate) addArtifacts(s *Status) {
	if g.cfg.Follower == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	s.Artifacts = new(g.following.brief)
	if g.hooks != nil && g.facts.Tracker.Record().Failure.Orderly { // the gateway may be starting again
		s.Artifacts.Abstains = true
	}
	for _, it := range g.following.brief.Items {
		if it.State == artifact.Refused && it.Revision > 0 {
			s.Loaded = min(s.Loaded, uint64(it.Revision)-1)
		}
	}
}

// awaitsAnswer reports whether the gateway may still refuse a file of a rollout. The caller holds the lock.
func (g *Gate) awaitsAnswer() bool {
	f := &g.following
	view, _ := g.given()
	unseen := f.lags(g.facts.Disk) || f.disk.Revision < view.Revision
	return g.facts.Log.Rollout != nil && (unseen || f.report.Pending > 0)
}

// refusalOnTrial describes a file that the gateway has refused and a rollout is trying, or returns "". The caller holds the lock.
func (g *Gate) refusalOnTrial() string {
	r := g.facts.Log.Rollout
	if r == nil {
		return ""
	}
	for _, it := range g.following.brief.Items {
		if it.State != artifact.Refused || it.Blameless || it.Revision <= max(r.Base, r.Proven) {
			continue
		}
		commits, _ := g.Log.Since(g.cfg.Tree, it.Revision-1)
		if len(commits) > 0 && takeback.FirstTakenBack(commits[0]) == 0 && !takeback.IsSaved(commits[0], manifest.Path(it.Path)) {
			return it.AfterTakeBack()
		}
	}
	return ""
}
