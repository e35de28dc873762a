package sim

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/home"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file models a gateway that polls. The real package home decides about the edits on its node, from what that gateway says.

const (
	pollTime = 700 * time.Millisecond
	// These are how often a poll finds the gateway stopped, a file still pending, and a file without an application refused.
	shareOfStops    = 0.1
	shareOfPending  = 0.2
	shareOfRefusals = 0.15
)

// wholeOf implements loop.Config.WholeOf. The gateway deploys the files in its folders.
func wholeOf(p manifest.Path, _ *manifest.Manifest) artifact.Whole {
	if p.Dir() == "" {
		return artifact.Whole{}
	}
	return artifact.Whole{Path: p}
}

// watchEdits has the gateway answer the edits that wait for it. An answer takes time, so it may be about an earlier version.
func (n *node) watchEdits() {
	if !n.w.opt.judges || n.pollPlanned == n.life {
		return
	}

	outlook := n.loop.Outlook()
	if !slices.ContainsFunc(outlook.Edits(), func(e artifact.LocalEdit) bool { return !e.IsHeld() }) {
		return
	}

	n.pollPlanned = n.life
	n.w.after(n.w.some(pollTime), n.whileRunning(func() {
		n.pollPlanned = 0
		n.post(loop.Judged{Decisions: n.decideEdits(outlook)})
	}))
}

func (n *node) decideEdits(outlook loop.Outlook) []artifact.Decision {
	view, hasView := n.view()
	if !hasView {
		return nil
	}

	edits := outlook.Edits()
	if n.w.opt.releases > 0 {
		edits = outlook.Notes.WithHeld(edits, view.Manifest, wholeOf)
	}

	sources := home.Sources{Now: n.w.now, Committed: view.Manifest, IsJudged: true, Claims: n.w.claimsOf, Fault: n.w.faultOf}
	facts := home.Facts{Now: n.w.now, Edits: home.Describe(edits, sources), Report: n.reportOn(edits), OthersServe: true}
	if n.w.faultsEnded || !n.w.chance(shareOfStops) {
		facts.Gateway = home.Serving
	}

	decisions := home.Decide(facts).Decisions
	for _, d := range lists.Filter(decisions, func(d artifact.Decision) bool { return !d.IsHeld() || d.Step != artifact.Hold }) {
		n.w.trace("node %d: %q in unit %d gets the step %d", n.index, d.Path, d.Unit, d.Step)
	}
	return decisions
}

// reportOn returns what the gateway says about some edits.
func (n *node) reportOn(edits []artifact.LocalEdit) artifact.Report {
	r := artifact.Report{Running: map[manifest.Path]string{}}
	for _, e := range edits {
		it := artifact.Item{Path: string(e.Path), State: artifact.Refused}
		version, isApplication := n.w.versions[e.New.Digest]
		mayFail := !n.w.faultsEnded && !e.IsHeld()

		switch {
		case mayFail && n.w.chance(shareOfPending):
			it.State = artifact.Pending
		case e.New.Absent():
			continue
		case isApplication && version.flaw != sound:
		case isApplication && n.hasRival(e.Path, version):
			it.Blameless, it.AwaitsDeletion = true, true
		case !isApplication && e.New.IsLeaf() && (e.IsHeld() && e.HeldWith == "" || mayFail && n.w.chance(shareOfRefusals)):
		default:
			r.Running[e.Path] = e.New.Digest.String()
			continue
		}
		r.Add(it)
	}
	return r
}
