package virtual

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/testbed/vcluster"
)

// This file has the members that run `resync` from a timer instead of a daemon.

func timerVerbs() map[string]verb {
	return map[string]verb{
		"timer": {"PAUSE", (*session).startTimer},
		"ticks": {"[CODES]", (*session).awaitTick},
		"lives": {"DAYS", (*session).live},
	}
}

// tick is one run of a timer.
type tick struct {
	begun time.Time
	vcluster.Result
}

// timer runs the manual's line for cron on one node.
type timer struct {
	stop  context.CancelFunc
	ticks chan tick // has only the runs for which a step waits; closed at the end
}

func (s *session) startTimer(args []string) error {
	pause, err := time.ParseDuration(args[0])
	if err != nil {
		return err
	}
	if s.timers[s.node] != nil {
		return errors.New("it has a timer already")
	}
	s.stopDaemon(s.node)

	ctx, stop := context.WithCancel(context.Background())
	t := &timer{stop: stop, ticks: make(chan tick)}
	s.timers[s.node] = t
	go s.runTimer(ctx, t, pause)
	return nil
}

func (s *session) runTimer(ctx context.Context, t *timer, pause time.Duration) {
	defer close(t.ticks)
	var unjudged []*write
	for await.For(ctx, pause) == nil {
		unjudged = append(unjudged, s.oracle.takeEdits(s.node)...)
		before := s.node.Files()
		run := tick{begun: time.Now()}
		run.Result = s.node.Run("resync", "--quiet", "--wait=4m")

		if run.Code == 0 {
			s.oracle.resynced(s.node, run.begun)
			s.oracle.checkNotUndone(s.node, unjudged, before)
			unjudged = nil
		}
		select {
		case t.ticks <- run:
		default:
		}
	}
}

// stopTimers waits for the runs that have begun.
func (p *play) stopTimers() {
	for _, n := range p.Nodes() {
		if t := p.timers[n]; t != nil {
			t.stop()
			p.thaw(n)
			for range t.ticks {
				continue
			}
		}
	}
	clear(p.timers)
}

// awaitTick waits for the end of a run that begins after this step, and expects one of some exit codes.
func (s *session) awaitTick(args []string) error {
	t := s.timers[s.node]
	if t == nil {
		return errors.New("it has no timer")
	}

	asked := time.Now()
	run := <-t.ticks
	for !run.begun.After(asked) {
		run = <-t.ticks
	}

	s.output = run.Output
	if len(args) > 0 && !slices.Contains(strings.Split(args[0], ","), strconv.Itoa(run.Code)) {
		return fmt.Errorf("resync exits with %d: %s", run.Code, strings.TrimSpace(run.Output))
	}
	return nil
}

// checkNotUndone checks the edits that a successful run has found on its disk. Only a conflict or a trial may take one away.
func (o *oracle) checkNotUndone(n *vcluster.Node, edits []*write, before vcluster.Files) {
	defer o.lock()()
	after := n.Files()
	for _, w := range edits {
		if before[w.file] != w.content || w.isBad() || o.ledger.conflicts(w) {
			continue
		}
		o.counts["edits of a run"]++
		if !o.ledger.shows(after, w) {
			o.report(ruleNotUndone, fmt.Sprintf("%s lacks %s", n.Name, w))
		}
	}
}
