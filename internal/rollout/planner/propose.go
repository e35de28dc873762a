package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
)

// Offer is a batch of local edits that has passed the check.
type Offer struct {
	Changes []manifest.Change
	// First and Last are the times of its first and its last write, or zero if they are not known.
	First, Last time.Time
	// Marks has a mark for each other tree (loop.Loop.Mark). Work from before it may be an earlier edit.
	Marks map[*Tree]uint32
	// Challenge is true for ACME challenges, which wait for no other tree.
	Challenge bool
	// MayQueue is true if the edits can be committed behind a rollout with steps that has not reached this node.
	MayQueue bool

	made manifest.Revision // of the log, when it was offered
	held int               // the paths that the other trees held then
	met  *manifest.Rollout // the first one for which it has waited
}

// proposals is what the planner remembers about the edits of a tree.
type proposals struct {
	offers   []*Offer
	gaveWay  bool              // they have waited for a whole rollout of another node
	editedAt manifest.Revision // Pin.From of the last pin that has kept one from the log
	untried  Wait              // of the last ones that were held
	offered  editContext       // when held ones were last offered again
}

// editContext identifies what may release a refused or untried edit.
type editContext struct {
	others, healthy          uint64 // generations
	blocked, awaited, guilty bool
}

// Offer adds an offer to a tree, until Withdraw.
func (p *Planner) Offer(t *Tree, o *Offer) {
	o.made = t.Log.Revision
	o.held = p.heldBeside(t)
	t.offers = append(t.offers, o)

	// Waits shows the offer from now on, and the rollout may reach this node before Admit is called.
	if p.offerWait(t, o).Cause == ByRollout {
		o.met = t.Log.Rollout
	}
}

// Withdraw removes an offer that was proposed or given up.
func (t *Tree) Withdraw(o *Offer) {
	t.offers = slices.DeleteFunc(t.offers, func(other *Offer) bool { return other == o })
}

func (p *Planner) heldBeside(t *Tree) (paths int) {
	for _, o := range p.others(t) {
		paths += o.Disk.HeldPaths
		if p.Strands(o) {
			paths++
		}
	}
	return paths
}

// Strands reports whether the edits of a tree wait for an operator, although no guard holds them.
func (p *Planner) Strands(t *Tree) bool {
	return (!t.moves() || p.rolloutWait(t).Stuck) && (t.Disk.Changing || t.Disk.HeldPaths > 0)
}

// Admit says why an offer is not proposed now. If giveUp is true, the tree has to check and offer its edits anew.
func (p *Planner) Admit(t *Tree, o *Offer) (w Wait, giveUp bool) {
	switch w = p.offerWait(t, o); w.Cause {
	case ByPin, ByDeployment:
		t.editedAt = t.Pin.From
		return w, true
	case ByRollout:
		o.met = cmp.Or(o.met, t.Log.Rollout)
	case "":
		if p.AwaitsTree() && !o.Challenge {
			return Wait{Cause: ByOtherTree, Why: "another tree of the same gateway is not open"}, true
		}
		tookBack := func(t *Tree) bool { return slices.ContainsFunc(t.commitsIn(o.made, t.Log.Revision), isTakeBack) }
		if slices.ContainsFunc(p.Trees, tookBack) || p.heldBeside(t) > o.held {
			return Wait{Cause: ByCheck, Why: "a change that the edits may need was just held or taken back"}, true
		}
		if t.gaveWay = o.met != nil && t.Log.Rollout.Reached(p.Self) && (!t.gaveWay || !o.met.Rules.AuthorFirst); t.gaveWay {
			return Wait{Cause: ByRollout, Why: "a rollout has just reached this node"}, true
		}
	}

	// The tree cannot place a path while it offers it.
	return w, w.Lasts() && t.Given.Revision > t.Disk.Revision && IsOutdated(o.Changes, t.Given)
}

// IsOutdated reports whether a view has changed the path of one of some edits.
func IsOutdated(edits []manifest.Change, v manifest.View) bool {
	return slices.ContainsFunc(edits, func(c manifest.Change) bool {
		n, _ := v.Manifest.Get(c.Path)
		return n.Revision != c.Expect
	})
}

func isTakeBack(c manifest.Commit) bool { return c.TakesBack != 0 }

// offerWait keeps edits from the log while the tree could not take the revision that they make, or while they would
// overtake those of another tree.
func (p *Planner) offerWait(t *Tree, o *Offer) Wait {
	if w := t.pinsEdits(); w.Lasts() {
		return w
	}
	for _, other := range p.others(t) {
		if p.goesFirst(other, t, o) {
			return behind(other)
		}
	}
	r := t.Log.Rollout
	if r.Reached(p.Self) || p.queues(t, o) {
		return Wait{}
	}
	why := fmt.Sprintf("edits on this node wait for the rollout of revision %d", r.Newest)
	return Wait{Cause: ByRollout, Stuck: r.State == manifest.RolloutPaused, Why: why, Detail: "`gatesync rollout status`"}
}

func (t *Tree) pinsEdits() Wait {
	switch {
	case t.Pin.Cause == ByDeployment:
		return Wait{Cause: ByDeployment, Why: t.Pin.Why}
	case t.Pin.Lasts() && t.Log.Revision >= t.Pin.From-1:
		return Wait{Cause: ByPin, Stuck: true, Why: "the tree is pinned, so its edits wait", Detail: "`gatesync hold --end`"}
	}
	return Wait{}
}

// queues reports whether an offer is committed behind a rollout that has not reached this node.
//
// Behind the trial of another node, it waits for one trial at most, and for none if this gateway loads it anyway.
// Further edits gather on the disk, unless the gateway has read them in this node's trial,
// or a take-back is about to replace them.
// An outdated offer would keep its paths from this node's trial until the end of the queue.
func (p *Planner) queues(t *Tree, o *Offer) bool {
	r := t.Log.Rollout
	if !r.Rules.AuthorFirst {
		return o.MayQueue && !IsOutdated(o.Changes, t.Log)
	}

	belongsToTrial := p.OnTrial(t) && p.FailsOnTrial() || p.ProvesNothing(t)
	hasWaited := t.gaveWay || o.met != nil && r.Base > o.met.Base
	return r.State == manifest.RolloutRunning && (!p.isQueued(t) || belongsToTrial) &&
		(hasWaited || slices.ContainsFunc(p.Trees, p.OnTrial)) && !IsOutdated(o.Changes, t.Log)
}

func (p *Planner) isQueued(t *Tree) bool {
	return slices.ContainsFunc(t.commitsIn(t.Log.ReleasedTo(p.Self), t.Log.Revision), p.isOwnEdit)
}

// goesFirst reports whether another tree may have an edit that was written before an offer of t.
func (p *Planner) goesFirst(other, t *Tree, o *Offer) bool {
	unsettled := other.Disk.Settled < o.Marks[other]
	switch {
	case o.Challenge || !other.moves() || p.rolloutWait(other).Stuck:
		return false
	case len(other.offers) > 0:
		return slices.ContainsFunc(other.offers, func(theirs *Offer) bool { return isEarlier(other, theirs, t, o) })
	case t.isMain():
		untried := other.Disk.Uncommitted != 0 && !Obstacle(other.Disk.Placement).Lasts() && !p.otherObstacle(other).Lasts()
		return unsettled || other.Disk.Unfinished || !other.Disk.Known || untried && !p.OnTrial(t)
	}
	return unsettled && other.Disk.Known
}

// isEarlier orders two offers. If their times overlap or are not known, the main tree goes last.
func isEarlier(t *Tree, o *Offer, other *Tree, theirs *Offer) bool {
	switch {
	case t.isMain():
		return !o.Last.IsZero() && o.Last.Before(theirs.First)
	case other.isMain():
		return !isEarlier(other, theirs, t, o)
	}
	return o.First.Before(theirs.First)
}

// editWaits lists why local edits are not committed.
func (p *Planner) editWaits(t *Tree) (all []Wait) {
	if t.hasPinnedEdits() {
		all = append(all, t.pinsEdits())
	}
	if t.Disk.Unfinished {
		all = append(all, p.writer)
	}
	for _, o := range t.offers {
		w := p.offerWait(t, o)
		if w.Cause == ByRollout {
			w.Edits = o.names()
		}
		all = append(all, w)
	}

	all = append(all, Obstacle(t.Disk.Placement))
	if t.Disk.Uncommitted != 0 {
		all = append(all, t.untried)
	}
	return all
}

// names lists the first paths of an offer, and counts the others.
func (o *Offer) names() string {
	const most = 3
	first := o.Changes[:min(len(o.Changes), most)]
	names := strings.Join(lists.Map(first, func(c manifest.Change) string { return text.Path(string(c.Path)) }), ", ")
	if more := len(o.Changes) - len(first); more > 0 {
		return fmt.Sprintf("%s and %d more", names, more)
	}
	return names
}

func (t *Tree) hasPinnedEdits() bool {
	return t.Pin.Cause == ByPin && (t.Disk.Changing || t.Disk.Unfinished || t.editedAt == t.Pin.From && t.Disk.HeldPaths > 0)
}

// Untried says why the gateway cannot try some edits now. With rollout.author_first these are held, because an open rollout
// delays the edits of all other nodes. probe is the gateway's present health.
func (p *Planner) Untried(t *Tree, edits []manifest.Change, probe Run) Wait {
	disk, r := t.Disk.Placement, t.Tracker.record
	if slices.ContainsFunc(edits, func(c manifest.Change) bool { return c.Path == disk.Refused }) {
		disk.Refused, disk.AwaitsPair = "", false
	}
	suspected := p.brokenByEdit() || t.Tracker.suspectsEdits() || probe.Sites != nil && probe.Sites.ByEdits
	w := Wait{Cause: ByGateway, Stuck: true}
	switch obstacle := cmp.Or(Obstacle(disk), p.otherObstacle(t)); {
	case obstacle.Lasts():
		w.Why = "it is not reloaded while " + obstacle.Why
	case probe.Process == Stopped:
		w.Why = "it does not run"
	case p.OnTrial(t) && disk.Uncommitted == 0, suspected: // they may be a correction, or have to be taken back
		w = Wait{}
	case !t.Tracker.weigh(probe).OK:
		w.Why = "it is not healthy: " + probe.Text()
	case r.Apply.Failed() && r.Failure.Process != Stopped:
		w.Why = r.WhyFailed()
	default:
		w = Wait{}
	}
	t.untried = w
	return w
}

// brokenByEdit reports whether the gateway has been failing since it loaded files that no other gateway has proved.
func (p *Planner) brokenByEdit() bool {
	return slices.ContainsFunc(p.Trees, func(t *Tree) bool { return t.Tracker.record.Failure.ByEdit })
}

// rechecksEdits reports whether the gateway or another tree has changed in a way that may release held edits.
func (p *Planner) rechecksEdits(t *Tree) bool {
	if t.Disk.Refused == "" && t.Disk.Uncommitted == 0 {
		return false
	}
	was, is := t.offered, editContext{healthy: t.offered.healthy, blocked: p.otherObstacle(t).Lasts(), guilty: p.brokenByEdit()}
	if t.Tracker.RunsUncommitted() {
		is.healthy = t.Tracker.record.Healthy.Generation
	}
	for _, o := range p.others(t) {
		is.others, is.awaited = is.others+o.Tracker.record.Placed.Generation, is.awaited || len(o.offers) > 0
	}
	t.offered = is
	return is != was
}
