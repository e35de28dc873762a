package syncer

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/pulse"
	"github.com/gatesync/gatesync/syncer/loop"
)

// outdatedInterval is how often Config.Outdated is asked again.
const outdatedInterval = 100 * time.Millisecond

// watchLog informs the loop about committed revisions.
func (s *Syncer) watchLog(ctx context.Context) {
	ch, stop := s.cfg.Log.Watch()
	defer stop()
	joining := s.initial.Joiner
	leaderDue, alone := time.After(leaderTimeout), false
	for {
		pulse.Busy(ctx, pulse.Short)
		caughtUp := s.hasCaughtUp()
		var again <-chan time.Time
		n, outdated := s.readLog(joining, alone)
		if outdated {
			again = time.After(outdatedInterval)
		}
		if caughtUp && s.logRead {
			joining = false
		}
		pulse.Idle(ctx)
		s.flood.gather(ctx, n, s.readUpTo)
		select {
		case <-ctx.Done():
			return
		case <-leaderDue:
			if alone = s.cfg.Alone != nil && s.cfg.Alone(); !s.logRead {
				leaderDue = time.After(leaderTimeout)
			}
		case <-again:
		case <-s.started:
		case _, ok := <-ch:
			if !ok {
				<-ctx.Done()
				return
			}
		}
	}
}

// hasCaughtUp notes and reports whether the log has everything that was committed before this run.
func (s *Syncer) hasCaughtUp() bool {
	if !s.caughtUp.Load() && s.cfg.Log.CaughtUp() {
		s.caughtUp.Store(true)
	}
	return s.caughtUp.Load()
}

// readLog posts the commits since the last call, and returns their number. See loop.Committed for joining.
// alone is set if this member of a pair has waited in vain for a leader, so that its own log counts.
func (s *Syncer) readLog(joining, alone bool) (posted int, outdated bool) {
	view, ok := s.cfg.Log.View(s.cfg.Tree)
	// Raft restarts at its snapshot and applies the log again. Until that has
	// reached the revisions that this disk may have, the log has no news.
	if s.agreementVoid.Swap(false) && !s.logRead {
		s.readUpTo, s.initial = 0, loop.State{Joiner: true, Lost: s.initial.Lost} // from another incarnation, or from a root that was given up
	}
	if !ok || view.Revision < s.readUpTo || !s.logRead && uint64(view.Revision) < s.agreedFloor.Load() || s.logRead && view.Revision == s.readUpTo {
		return 0, false
	}
	// Without the records it is unknown which revisions the disk has followed. A
	// log that is still being read would bring back files that were deleted long
	// ago. Likewise, a start with ClusterWins would remove files that were committed last.
	if !s.logRead && (s.initial.Lost || s.starting.Load() && !alone) && !s.cfg.Log.CaughtUp() {
		return 0, false
	}
	if view.Revision > s.readUpTo && s.cfg.Outdated != nil && s.cfg.Outdated(view.Revision) {
		return 0, true
	}
	ev := loop.Committed{View: view, Joining: joining}
	commits, whole := s.unreadCommits()
	ev.Jump = !whole
	if !s.logRead {
		ev.Lately = s.lately(view.Revision)
	}
	for _, c := range commits {
		if c.Revision > view.Revision {
			break // committed after the view, so it belongs to the next call
		}
		if !s.logRead {
			c.Changes = s.initial.News(c)
		}
		ev.Commits = append(ev.Commits, c)
	}
	s.readUpTo, s.logRead, s.initial = view.Revision, true, loop.State{}
	s.inbox.post(ev)
	return len(ev.Commits), false
}

// unreadCommits returns the commits that the loop has not seen, and whether these are all. A new joiner
// needs no copy of the history, because none of it is news to its disk (loop.State.News).
func (s *Syncer) unreadCommits() (commits []manifest.Commit, whole bool) {
	if s.initial.Joiner && !s.initial.Begun {
		return nil, false
	}
	return s.cfg.Log.Since(s.cfg.Tree, s.readUpTo)
}

// lately lists the commits up to a revision that are within the window of the
// deletion guard, by the authors' clocks. With them the guard continues the count
// of the last run.
func (s *Syncer) lately(upTo manifest.Revision) (lately []manifest.Commit) {
	for _, reach := range []manifest.Revision{1000, 100} { // the history mostly has the first number of revisions, and always the second
		commits, whole := s.cfg.Log.Since(s.cfg.Tree, upTo-min(upTo, reach))
		if !whole {
			continue
		}
		now, window := s.cfg.Now(), s.cfg.Loop.Window
		for _, c := range commits {
			if c.Revision <= upTo && now.Sub(time.Unix(0, c.Time)).Abs() <= window {
				lately = append(lately, c)
			}
		}
		break
	}
	return lately
}
