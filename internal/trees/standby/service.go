package standby

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/host/hookservice"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/rollout/turn"
	"github.com/gatesync/gatesync/internal/trees/hazard"
)

// This file watches the gateway's unit and its process. An init script can report a stop long before the process has ended.

// restInterval is how often a node at rest looks whether it could end its gateway.
const restInterval = 10 * time.Second

// service is the last look at the unit and the process.
type service struct {
	unit  string
	at    time.Time
	shown map[string]string // by systemd; nil if that has failed

	pid     int  // 0 if no process is found
	outside bool // it is not in the unit
	denied  bool // the last stop or kill has failed

	requires []string  // the units without which it does not start
	reloaded time.Time // when systemd had last read its units
	changed  time.Time // when outside or requires has last changed
}

func properties(shown string) map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(shown) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		all[key] = value
	}
	return all
}

// look asks systemd, and then finds the process.
func (r *Restarter) look(ctx context.Context, own gateway) {
	shown, err := r.programs.control(ctx, hookservice.Show, own.unit)
	r.fail(err)

	s := &r.service
	s.unit = own.unit
	s.at = time.Now()
	s.shown = nil
	if err == nil {
		s.shown = properties(shown)
	}
	s.reloaded = lastReload()
	s.pid = r.processOf(own)
	s.note(r.runsOutside(), hazard.Required(shown))
}

func (s *service) note(outside bool, requires []string) {
	if outside != s.outside || !slices.Equal(requires, s.requires) {
		s.changed = time.Now()
	}
	s.outside = outside
	s.requires = requires
}

// lastReload returns when systemd has last read its units, or zero if that is unknown.
func lastReload() time.Time {
	info, err := os.Stat(hazard.Generated)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// lookAtRest finds obstacles before a switch is due. It asks systemd only about a new process, or after a reload or a failure.
func (r *Restarter) lookAtRest(ctx context.Context, own gateway) {
	s := &r.service
	s.denied = false
	if own.unit == s.unit && time.Since(s.at) < restInterval {
		return
	}

	switch pid := r.processOf(own); {
	case own.unit != "" && !lastReload().Equal(s.reloaded):
		r.look(ctx, own)
	case pid == 0:
		s.note(false, s.requires)
		*s = service{requires: s.requires, reloaded: s.reloaded, changed: s.changed}
	case pid != s.pid || own.unit != s.unit || s.shown == nil:
		r.look(ctx, own)
	default:
		s.at = time.Now()
		s.note(r.runsOutside(), s.requires)
	}
}

func (r *Restarter) processOf(own gateway) int {
	home := own.home()
	if home == "" {
		return 0
	}
	return kinds.ProcessIn(r.node.Proc, home, r.service.pid)
}

func (r *Restarter) runsOutside() bool {
	return r.service.pid != 0 && system.Machine{Proc: r.node.Proc}.RunsOutside(r.service.pid, r.service.shown["Id"])
}

func (s service) showHasFailed() bool { return s.unit != "" && s.shown == nil }

// isOff reports whether systemd takes the unit for stopped.
func (s service) isOff() bool {
	isQueued := s.shown["Job"] != "" && s.shown["Job"] != "0" // a start can wait for other units
	return (s.shown["ActiveState"] == "inactive" || s.shown["ActiveState"] == "failed") && !isQueued
}

func (s service) restarts() int {
	n, _ := strconv.Atoi(s.shown["NRestarts"]) // systemd counts since version 235
	return n
}

// condition completes the result of ask. stopping is true if the node has asked for a stop.
func (s service) condition(asked turn.Gateway, heard, stopping bool) turn.Gateway {
	lingers := s.isOff() && s.pid != 0 && (stopping || !heard)
	switch {
	case s.shown["LoadState"] != "loaded":
		return turn.Unknown
	case s.shown["ActiveState"] == "deactivating", lingers:
		return turn.ShuttingDown
	case s.isOff() && heard:
		return turn.Foreign
	case s.isOff():
		return turn.Stopped
	}
	return asked
}

// obstacle returns what a switch waits for, or would. What needs a person on this machine goes first.
func (s service) obstacle(state turn.State, in turn.Input) (why turn.Obstacle, member string) {
	waits := state.Phase == turn.Waiting
	switch {
	case state.Phase == turn.Failed && in.Diminished:
		return turn.Diminished, ""
	case waits && in.Hazard != turn.Clear && in.Gateway.Answers():
		return in.Hazard, ""
	case s.isOff() && s.pid != 0 && (waits || state.KillHasFailed(in.Now)):
		return turn.Survives, ""
	case s.denied, s.showHasFailed():
		return turn.Denied, ""
	case waits:
		return in.Obstacle()
	case state.Phase == turn.Idle:
		return in.Hazard, ""
	}
	return turn.Clear, ""
}
