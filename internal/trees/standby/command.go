package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/turn"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/raftstore/lease"
)

// This file gives `gatesync move` a turn.

// commandPatience is how long a command waits for an obstacle that may need a person. The lock of a dead daemon expires in it.
const commandPatience = lease.Expiry + 15*time.Second

// ErrNoTurn means that a move concerns no tree whose gateway the node restarts.
var ErrNoTurn = errors.New("the move needs no turn")

// command is one call of Move.
type command struct {
	wish     turn.Wish
	moves    []treeMove
	deadline time.Time
	gone     <-chan struct{} // the caller has given up
	answer   chan outcome

	// These belong to Restarter.Run.
	switched  bool
	outcome   outcome
	blockedAt time.Time // since when it has had an obstacle that does not end by itself
}

type outcome struct {
	results   []relocate.Result
	restarted bool
	err       error
}

// Move is relocate.Mover.Move with a restart of the gateway in its turn, and returns when that has ended. A move back
// from a standby copy takes the gateway's other trees along. tree may be "" if that leaves no doubt.
func (r *Restarter) Move(ctx context.Context, tree string, o relocate.Options) (relocate.Result, error) {
	all := r.node.Guards()
	own := gatewayOf(all)
	named := lists.Filter(all, func(t *Guard) bool { return tree == "" || t.owner.Settings().Name == tree })
	isOwn := func(t *Guard) bool { return slices.Contains(own.trees, t) && t.owner.Mover() != nil }
	if !slices.ContainsFunc(named, isOwn) {
		return relocate.Result{}, ErrNoTurn
	}

	c := &command{wish: turn.Return, moves: own.moves(turn.Return), gone: ctx.Done(), answer: make(chan outcome, 1)}
	c.deadline, _ = ctx.Deadline()
	isAway := slices.ContainsFunc(c.moves, func(m treeMove) bool { return slices.Contains(named, m.tree) })
	returned, hasReturned := lists.Find(named, (*Guard).hasReturned)
	switch {
	case o.Back && isAway && o.Link == "":
	case o.Back && hasReturned && isOwn(returned): // another tree may have taken it along, and "back" must not mean the copy then
		at := returned.owner.Mover().State().Directory
		return relocate.Result{Tree: returned.owner.Settings().Name, From: at, To: at, DryRun: o.DryRun}, nil
	case len(named) == 1:
		c.wish = turn.Move
		c.moves = []treeMove{{named[0], o}}
	default:
		return relocate.Result{}, ErrNoTurn
	}

	results, err := dryRun(ctx, c.moves)
	if err != nil || o.DryRun {
		return summary(results, tree, own.unit), err
	}
	return r.await(ctx, c, tree, own.unit)
}

// hasReturned reports whether the last move of a tree has left its standby copy.
func (g *Guard) hasReturned() bool {
	dir, mover := g.owner.Settings().Standby, g.owner.Mover()
	return dir != "" && mover != nil && mover.State().Previous == relocate.Resolve(dir)
}

func (r *Restarter) await(ctx context.Context, c *command, tree, unit string) (relocate.Result, error) {
	if !await.Send(ctx, r.commands, c) {
		return relocate.Result{}, fmt.Errorf("the gateway is being restarted for another switch: %w", ctx.Err())
	}

	select {
	case out := <-c.answer:
		if !out.restarted {
			unit = ""
		}
		return summary(out.results, tree, unit), out.err
	case <-ctx.Done():
		return relocate.Result{}, fmt.Errorf("%w: %w", ErrTurnGoesOn, ctx.Err())
	}
}

// ErrTurnGoesOn means that a caller has stopped waiting, and does not know the result.
var ErrTurnGoesOn = errors.New("the gateway's turn has not ended; if it was stopped already, the move goes on: see `gatesync status`")

// summary returns the result of the named tree or of the first one, with what the others add.
func summary(results []relocate.Result, tree, restarted string) relocate.Result {
	if len(results) == 0 {
		return relocate.Result{}
	}
	main := max(0, slices.IndexFunc(results, func(res relocate.Result) bool { return res.Tree == tree }))
	sum := results[main]
	sum.Restarted = restarted
	sum.GatewayStopped = restarted == ""

	for i, other := range results {
		if i != main && (other.Moved || other.DryRun) {
			sum.With = append(sum.With, other.Tree)
			sum.Conflicts = append(sum.Conflicts, other.Conflicts...)
			sum.Warnings = append(sum.Warnings, other.Warnings...)
		}
	}
	return sum
}

func (c *command) noteSwitch(results []relocate.Result, err error, restarts bool) {
	c.switched = true
	c.outcome = outcome{results: results, restarted: restarts, err: err}
}

// takeCommand forgets a command that was given up before the stop, and takes the next one.
func (r *Restarter) takeCommand() {
	if c := r.command; c != nil && await.IsClosed(c.gone) && r.state.Phase != turn.Stopping {
		r.command = nil
	}
	if r.command != nil || r.debt.Wish != turn.None {
		return
	}
	select {
	case r.command = <-r.commands:
	default:
	}
}

// answerCommand ends a command whose turn is over, or cannot be expected.
func (r *Restarter) answerCommand(unit string, in turn.Input) {
	c, phase := r.command, r.state.Phase
	obstacle, member := r.service.obstacle(r.state, in)
	switch {
	case c == nil:
	case phase == turn.Failed:
		r.endCommand(advised(r.hazard.ExplainFailure(unit)))
	case c.switched && (phase == turn.Idle || phase == turn.Waiting):
		r.endCommand(nil)
	case obstacle.EndsByItself():
		c.blockedAt = time.Time{}
	case c.blockedAt.IsZero():
		c.blockedAt = in.Now
	case phase != turn.Waiting: // a turn that has begun goes on, and status has the remedy
	case in.Now.Sub(c.blockedAt) >= commandPatience, len(in.Members) == 0 && in.Gateway.Answers():
		why, advice := turn.Hazard{Obstacle: obstacle, Subject: r.hazard.Subject}.Explain(unit, member, r.service.pid)
		if obstacle == turn.Survives {
			advice = "Stop that process, and try again."
		} else if obstacle != r.hazard.Obstacle {
			advice = "Try again later, or stop it with `systemctl stop " + unit + "` first."
		}
		r.endCommand(advised("the gateway is not restarted, because "+why, advice))
	}
}

func advised(why, advice string) error { return fmt.Errorf("%s. %s", why, advice) }

func (r *Restarter) endCommand(err error) {
	if c := r.command; c != nil {
		c.outcome.err = errors.Join(c.outcome.err, err)
		c.answer <- c.outcome
		r.command = nil
	}
}
