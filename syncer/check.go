package syncer

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
)

// Check judges changes before anything is proposed or sent to other nodes. refused has the
// edits that it has refused earlier and that still exist. It returns the changes to
// propose: the given ones, or all of both. If why is not empty, the changes are refused. An
// error means that the check could not judge, so the changes are checked again soon.
type Check func(ctx context.Context, changes, refused []manifest.Change) (pass []manifest.Change, why string, err error)

// checkedChanges and checkedBytes bound a batch of a tree with a check. Each check costs a run of a
// program over the whole tree, so a burst should need few of them.
const (
	checkedChanges = 10_000
	checkedBytes   = 2 << 20
)

// check passes a batch to the tree's check. If that refuses it, or cannot judge, check
// posts the answer and returns false.
func (s *Syncer) check(ctx context.Context, e *loop.Propose) bool {
	judge := s.cfg.Check
	if judge == nil && s.cfg.CheckFor != nil {
		judge = s.cfg.CheckFor(e.Changes)
	}
	if judge == nil && !s.onMount() && len(s.stillNamed(e.Changes)) == 0 {
		return true
	}
	wasEmpty := s.isEmpty()
	pass, why, err := s.passing(ctx, *e, judge)
	if why != "" && wasEmpty && s.importArrives(ctx, e.Changes) {
		why, err = "", errors.New("the cluster's files have arrived during the check")
	}
	if ctx.Err() != nil {
		return false
	}
	if err != nil || why != "" {
		s.inbox.post(loop.Proposed{Batch: e.Batch, Err: err, Unchecked: repair.ParseReason(why)})
		return false
	}
	e.Changes = pass
	return true
}

// importTimeout is how long a joiner's first refusal waits for the founder's files.
const importTimeout = 5 * time.Second

func (s *Syncer) isEmpty() bool {
	view, _ := s.cfg.Log.View(s.cfg.Tree)
	return view.Manifest == nil || view.Manifest.Len() == 0
}

// importArrives reports whether an empty tree has got its files. A joiner waits for them, because its check refuses
// valid edits until then.
func (s *Syncer) importArrives(ctx context.Context, edits []manifest.Change) bool {
	ctx, cancel := context.WithTimeout(ctx, importTimeout)
	defer cancel()
	st, err := s.LoopStatus(ctx)
	if err != nil || slices.ContainsFunc(edits, func(c manifest.Change) bool { return st.Notes[c.Path].Guard != "" }) {
		return false // a recheck or an approval
	}
	return !s.isEmpty() || len(st.Noted[loop.GuardJoiner]) > 0 && s.until(ctx, func(*loop.Loop) bool { return !s.isEmpty() }) == nil
}

// passing returns the changes to propose for a batch. If some must be withheld, the others are checked again without them.
func (s *Syncer) passing(ctx context.Context, e loop.Propose, judge Check) (pass []manifest.Change, why string, err error) {
	rest, err := s.readRest()
	if err != nil {
		return nil, "", err
	}
	refused, err := ask(ctx, s, (*loop.Loop).Unchecked)
	if err != nil {
		return nil, "", err
	}
	for changes := e.Changes; ; {
		if pass = changes; judge != nil {
			if pass, why, err = judge(ctx, changes, refused); err != nil {
				return nil, why, err
			}
		}

		if why != "" {
			return nil, why, nil
		}

		passed := pass // the loop may read it after ctx has ended
		named := s.stillNamed(passed)
		held, err := ask(ctx, s, func(l *loop.Loop) map[manifest.Path]loop.Note { return l.ToWithholdWith(passed, rest.Has, named) })
		if len(held) == 0 {
			if len(refused) > 0 {
				s.inbox.post(loop.Passed{Changes: pass})
			}
			return pass, "", err
		}

		s.inbox.post(loop.Withheld{Batch: e.Batch, Notes: held})
		isHeld := func(c manifest.Change) bool { return held[c.Path].Guard != "" }
		changes, refused = slices.DeleteFunc(slices.Clone(changes), isHeld), slices.DeleteFunc(slices.Clone(refused), isHeld)
		if len(changes) == 0 {
			return nil, "all of its changes are held", nil
		}
	}
}

// stillNamed asks Config.StillNamed about some changes.
func (s *Syncer) stillNamed(changes []manifest.Change) map[manifest.Path]string {
	if s.cfg.StillNamed == nil {
		return nil
	}
	return s.cfg.StillNamed(changes)
}

// ignoredChanged tells the loop of a tree with a check that an ignored file has changed.
func (s *Syncer) ignoredChanged(p manifest.Path) {
	if s.cfg.Check != nil && !strings.HasPrefix(string(p), manifest.MarkerDir) {
		s.inbox.post(loop.IgnoredChanged{})
	}
}

// RecheckRefused makes the next check of the refused and untried edits due now. It neither scans nor blocks.
func (s *Syncer) RecheckRefused() { s.inbox.post(loop.CheckAgain{}) }

// LoopStatus returns Status.Loop, without touching the disk.
func (s *Syncer) LoopStatus(ctx context.Context) (loop.Status, error) {
	return ask(ctx, s, (*loop.Loop).Status)
}

// Floor returns the newest revision that this disk may have had when the Syncer was opened.
func (s *Syncer) Floor() manifest.Revision { return manifest.Revision(s.agreedFloor.Load()) }

// placed reports steps that have changed the tree.
func (s *Syncer) placed(done []loop.StepResult) {
	if s.cfg.Placed != nil && slices.ContainsFunc(done, func(r loop.StepResult) bool { return r.Outcome == loop.StepDone }) {
		s.cfg.Placed()
	}
}
