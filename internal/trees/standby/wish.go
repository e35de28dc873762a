package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/rollout/turn"
	"github.com/gatesync/gatesync/internal/trees/relocate"
)

// This file finds out which switch is due, and carries it out while the gateway is stopped.

const (
	// rehearsalInterval is how long the result of a dry run counts. It also bounds the dry run.
	rehearsalInterval = 10 * time.Second
	// openTimeout is how long a daemon that has just started waits for its trees before a switch.
	openTimeout = time.Minute
)

// treeMove is the move of one tree.
type treeMove struct {
	tree    *Guard
	options relocate.Options
}

// wishes is what the node remembers about the switches that it wants by itself.
type wishes struct {
	rehearsed   turn.Wish
	rehearsedAt time.Time
	refused     bool

	failedReturns int
	returnAfter   time.Time
}

// wish returns the most urgent switch. Each one costs a restart, so one that would be refused does not count.
func (r *Restarter) wish(ctx context.Context, own gateway) turn.Wish {
	if r.debt.Wish != turn.None {
		return r.debt.Wish
	}

	r.reason = own.reason(r.answered)
	due := own.due(r.reason)
	if due == turn.Failover && r.rehearse(ctx, own, due) {
		return due
	}
	if c := r.command; c != nil && !c.switched {
		return c.wish
	}
	mayReturn := r.state.Phase != turn.Failed && time.Now().After(r.wishes.returnAfter)
	if due == turn.Return && mayReturn && r.rehearse(ctx, own, due) {
		return due
	}

	if due == turn.None && r.state.Phase == turn.Idle && !r.service.showHasFailed() {
		r.trouble = ""
	}
	return turn.None
}

// reason returns why the failed mount of some tree is worth a restart of a gateway in some condition.
func (g gateway) reason(condition turn.Gateway) (reason turn.Reason) {
	for _, t := range g.trees {
		if s := t.Status(); s.Due == Switch {
			reason = cmp.Or(reason, s.Outage.Reason(condition))
		}
	}
	return reason
}

// due returns Failover if there is a reason for that, and Return if that is due for all trees that are on their copies.
func (g gateway) due(reason turn.Reason) turn.Wish {
	if reason != turn.NoReason {
		return turn.Failover
	}
	away := g.moves(turn.Return)
	stays := func(m treeMove) bool { return m.tree.Status().Due != Return }
	if len(away) > 0 && !slices.ContainsFunc(away, stays) {
		return turn.Return
	}
	return turn.None
}

// moves returns what a failover or a return still has to do.
func (g gateway) moves(wish turn.Wish) (moves []treeMove) {
	failed, _ := lists.Find(lists.Map(g.trees, (*Guard).Status), Status.failing)
	for _, t := range g.trees {
		s, mover := t.Status(), t.owner.Mover()
		switch {
		case mover == nil:
		case wish == turn.Return && mover.State().Standby:
			moves = append(moves, treeMove{t, relocate.Options{Back: true, Why: "the mount answers again"}})
		case wish == turn.Failover && s.Dir != "" && !s.Active && s.Complete:
			why := cmp.Or(s.Why, failed.Why, Unreachable.String())
			moves = append(moves, treeMove{t, relocate.Options{Dir: s.Dir, Immediate: true, Standby: true, Why: why}})
		}
	}
	return moves
}

// rehearse reports whether a switch can be expected to succeed.
func (r *Restarter) rehearse(ctx context.Context, own gateway, wish turn.Wish) bool {
	w := &r.wishes
	if w.rehearsed == wish && time.Since(w.rehearsedAt) < rehearsalInterval {
		return !w.refused
	}

	ctx, cancel := context.WithTimeout(ctx, rehearsalInterval)
	defer cancel()
	var err error
	if wish == turn.Failover {
		err = own.refusalOfFailover(ctx)
	} else {
		_, err = dryRun(ctx, own.moves(wish))
	}

	r.fail(err)
	w.rehearsed = wish
	w.rehearsedAt = time.Now()
	w.refused = err != nil
	return !w.refused
}

// refusalOfFailover returns an error if the gateway could not start after a switch.
func (g gateway) refusalOfFailover(ctx context.Context) error {
	for _, t := range g.trees {
		s := t.Status()
		isLost := s.failing() || t.owner.Mover() != nil && t.owner.Facts().Unreachable
		if isLost && !s.Complete {
			return fmt.Errorf("tree %s has lost its directory too, and has no complete standby copy, so the gateway could not start again: "+
				"give it a local directory with `gatesync move`", t.owner.Settings().Name)
		}
	}

	// Unlike its dry run, a failover does not wait for other operations.
	if _, err := dryRun(ctx, g.moves(turn.Failover)); errors.As(err, new(*relocate.RefusedError)) {
		return err
	}
	return nil
}

func dryRun(ctx context.Context, moves []treeMove) (results []relocate.Result, err error) {
	for _, m := range moves {
		m.options.DryRun = true
		res, err := m.run(ctx)
		if err != nil {
			return nil, err
		}
		results = append(results, res)
	}
	return results, nil
}

func (m treeMove) run(ctx context.Context) (relocate.Result, error) {
	m.options.Stopped = true
	res, err := m.tree.owner.Mover().Move(ctx, m.options)
	if err != nil {
		return res, fmt.Errorf("tree %s: %w", m.tree.owner.Settings().Name, err)
	}
	return res, nil
}

// switchTrees moves the trees of a stopped gateway.
func (r *Restarter) switchTrees(ctx context.Context, own gateway, wish turn.Wish) error {
	_ = await.PollWithin(ctx, openTimeout, StepInterval, func(context.Context) bool { // a tree that stays closed is not moved
		return !slices.ContainsFunc(own.trees, func(t *Guard) bool { return !t.isWatching() })
	})

	moves, deadline := own.moves(wish), time.Now().Add(returnTimeout)
	c := r.command
	isCommanded := c != nil && !c.switched && c.wish == wish
	if isCommanded {
		deadline = lists.Latest(deadline, c.deadline)
	}
	if isCommanded && wish == turn.Move {
		moves = c.moves
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	var results []relocate.Result
	var failure error
	for _, m := range moves {
		res, err := m.runUnlessMountFails(ctx)
		results = append(results, res)
		failure = errors.Join(failure, err)
		if err != nil && wish != turn.Failover {
			break
		}
	}

	if isCommanded {
		c.noteSwitch(results, failure, r.state.Phase.OwesStart())
	}
	r.wishes.noteSwitch(wish, failure)
	return failure
}

// runUnlessMountFails gives up a return whose mount stalls, because the gateway is stopped meanwhile.
func (m treeMove) runUnlessMountFails(ctx context.Context) (relocate.Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if m.options.Back {
		defer periodic.InBackground(ctx, func(ctx context.Context) {
			if await.Poll(ctx, StepInterval, func() bool { return m.tree.Status().MountStalled }) == nil {
				cancel()
			}
		})()
	}
	return m.run(ctx)
}

// noteSwitch delays the next attempt after a failure. For a return the delay doubles, because each attempt costs a restart.
func (w *wishes) noteSwitch(wish turn.Wish, err error) {
	if err == nil {
		*w = wishes{}
		return
	}

	w.rehearsed = wish
	w.rehearsedAt = time.Now()
	w.refused = true
	if wish == turn.Return {
		w.failedReturns = min(w.failedReturns+1, maxDoublings)
		w.returnAfter = time.Now().Add(returnRetryInterval << w.failedReturns)
	}
}
