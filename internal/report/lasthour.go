package report

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
)

const (
	hourStep       = 30 * time.Second
	sampleInterval = time.Second // a lag that is shorter is nowhere to be seen
)

// LastHour remembers the traffic and the lag of the last hour. It is safe for concurrent
// use.
type LastHour struct {
	mu    sync.Mutex
	first hourTotals // when the step that is under way began
	last  hourTotals
	lag   time.Duration // the largest in that step
	steps []status.HourStep

	revisions uint64            // in that step
	counted   manifest.Revision // the newest revision that was counted
	counting  bool              // the log was read, so each further revision is new
}

// hourTotals are counters that only grow.
type hourTotals struct {
	at             time.Time
	sent, received uint64
	revision       manifest.Revision // does not count until the log was read
}

// add takes the present counters, and ends the step under way if it is old enough.
func (h *LastHour) add(t hourTotals, lag time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.first.at.IsZero() {
		h.first = t
	}
	h.last, h.lag = t, max(h.lag, lag)
	if h.counting && t.revision > h.counted { // it goes down while a node rebuilds its log
		h.revisions, h.counted = h.revisions+uint64(t.revision-h.counted), t.revision
	}
	if t.at.Sub(h.first.at) < hourStep {
		return
	}
	h.steps = append(h.steps, h.underWay())
	if most := int(time.Hour / hourStep); len(h.steps) > most {
		h.steps = slices.Delete(h.steps, 0, len(h.steps)-most)
	}
	h.first, h.lag, h.revisions = t, 0, 0
}

// beginCounting counts the revisions that the log had when it was read, each in the step in which
// it was committed. It adds steps for the time before the daemon started. Call add before it.
func (h *LastHour) beginCounting(newest manifest.Revision, committed []time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.counting, h.counted = true, newest
	for _, at := range committed {
		switch {
		case h.last.at.Sub(at) > time.Hour:
		case at.After(h.first.at):
			h.revisions++
		default:
			if len(h.steps) == 0 {
				h.steps = append(h.steps, status.HourStep{End: h.first.at})
			}
			for !at.After(h.steps[0].End.Add(-hourStep)) {
				h.steps = slices.Insert(h.steps, 0, status.HourStep{End: h.steps[0].End.Add(-hourStep)})
			}
			h.steps[slices.IndexFunc(h.steps, func(s status.HourStep) bool { return !at.After(s.End) })].Revisions++
		}
	}
}

func (h *LastHour) underWay() status.HourStep {
	s := status.HourStep{End: h.last.at, LagSeconds: h.lag.Seconds()}
	s.SentBytes, s.ReceivedBytes = h.last.sent-h.first.sent, h.last.received-h.first.received
	s.Revisions = h.revisions
	return s
}

// Status returns all steps, with the one that is under way as the last.
func (h *LastHour) Status() *status.LastHour {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := &status.LastHour{StepSeconds: int(hourStep.Seconds()), Steps: slices.Clone(h.steps)}
	if !h.first.at.IsZero() {
		s.Steps = append(s.Steps, h.underWay())
	}
	return s
}

// RecordLastHour fills in LastHour until ctx ends. It asks no tree, because a mount may
// hang.
func (r *Report) RecordLastHour(ctx context.Context) error {
	logRead := false
	periodic.Every(ctx, sampleInterval, func() {
		in, out := r.Traffic()
		logIn, logOut := r.Log.Traffic()
		in.Wire, out.Wire = in.Wire+logIn, out.Wire+logOut
		lag := time.Duration(0)
		for _, t := range r.Trees.States() {
			lag = max(lag, r.Trees.Lag(manifest.Revision(t.GetApplied())))
		}
		r.LastHour.add(hourTotals{at: time.Now(), sent: uint64(out.Wire), received: uint64(in.Wire), revision: r.Log.Revision()}, lag)
		if !logRead && r.Members.LogRead() {
			logRead = true
			r.LastHour.beginCounting(r.Log.CommitTimes(time.Now().Add(-time.Hour)))
		}
	})
	return nil
}
