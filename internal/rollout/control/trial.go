package control

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// trial is what a node knows about one rollout in addition to the state in the log: a summary of
// its commits, and how its gateways were. It reads no clock, disk or network.
type trial struct {
	tree string
	base manifest.Revision

	read    manifest.Revision // the commits are summarized up to here
	reverts []revert          // oldest first
	commits []manifest.Commit // without their changes

	names   map[string]string             // of the members, by id
	seen    map[string]gatewayObservation // the members that may have a part of the change, by id
	removed map[string]gatewayObservation // former members that were not known to be healthy with it, by id

	epoch         uint64    // of the rollout, at the last look as the leader
	wellSince     time.Time // since when all gateways with the newest revision are healthy
	troubledSince time.Time // since when the gateway that goes first cannot vouch for the change
	delayedSince  time.Time // since when its reload waits for an unfinished edit

	grace      time.Duration // for the present kind of trouble
	graceSince time.Time

	roster     roster
	references kind.References // see RolloutControl.References
}

// revert is a revision that restored the files of a proven revision.
type revert struct{ revision, backTo manifest.Revision }

// gatewayObservation is the last observed state of a gateway.
type gatewayObservation struct {
	name    string
	upTo    manifest.Revision // the newest revision that it could take
	well    bool
	drained bool      // an operator drained it before it got the change, or while it was healthy
	begun   time.Time // when it was first seen with a part of the change
	alive   time.Time // when it last reported the tree

	reported   bool              // it has reported the tree at least once
	healthy    manifest.Revision // the newest revision with which it was healthy
	lastChance manifest.Revision // the newest revision when its present failure became known, or 0
}

func newTrial(tree string, base manifest.Revision) *trial {
	return &trial{tree: tree, base: base, read: base, removed: map[string]gatewayObservation{}}
}

// note adds the commits up to newest to the summary.
func (t *trial) note(commits []manifest.Commit, newest manifest.Revision) {
	for _, c := range commits {
		switch {
		case c.Revision > newest:
			return
		case c.TakesBack != 0:
			t.reverts = append(t.reverts, revert{revision: c.Revision, backTo: c.TakesBack - 1})
		default:
			c.Changes = nil
			t.commits = append(t.commits, c)
		}
		t.read = c.Revision
	}
}

// authored returns the newest revision that a node has made, or 0.
func (t *trial) authored(id string) manifest.Revision {
	for _, c := range slices.Backward(t.commits) {
		if c.ID.Node == id {
			return c.Revision
		}
	}
	return 0
}

// revertOf returns the revert that took a revision back, and reports whether there is one.
func (t *trial) revertOf(rev manifest.Revision) (revert, bool) {
	return lists.Find(t.reverts, func(r revert) bool { return r.backTo < rev && rev < r.revision })
}

// proven returns the newest revision whose files have passed a step, or the base.
func (t *trial) proven(r manifest.Rollout) manifest.Revision {
	rev := max(r.Base, r.Proven)
	if len(t.reverts) > 0 {
		rev = max(rev, t.reverts[len(t.reverts)-1].revision)
	}
	return rev
}

// observe records the states of the gateways, and returns those that decide the rollout.
// since is when this node began to lead, or zero.
func (t *trial) observe(r manifest.Rollout, members []cluster.Member, gateways []Gateway, since, now time.Time) []Gateway {
	gateways = slices.DeleteFunc(gateways, t.stranded)
	seen, timeout := map[string]gatewayObservation{}, lostTimeout(r)
	for i, g := range gateways {
		if r.UpTo(g.ID) <= r.Base {
			continue
		}
		s, ok := t.seen[g.ID]
		if !ok {
			s.begun = now
		}
		if !ok || g.Alive {
			s.alive = now
		}
		s.drained = g.drained && (!ok || s.well || s.drained)
		s.name, s.upTo, s.well = g.Name, r.UpTo(g.ID), g.Alive && g.Healthy
		s.reported, s.healthy = s.reported || g.Alive || g.reported.Placed > 0, max(s.healthy, g.reported.Healthy)
		t.noteLastChance(r, &gateways[i], &s)
		seen[g.ID] = s
		// Silence from before the change does not count, because a node that returns may commit before its first heartbeat.
		gateways[i].Lost = g.Lost && now.Sub(s.begun) > timeout || now.Sub(lists.Latest(s.alive, since)) > timeout
	}
	t.noteRemovals(r, members)
	t.seen, t.names = seen, map[string]string{}
	for _, m := range members {
		t.names[string(m.ID)] = m.Name
	}
	if since.IsZero() || t.epoch != r.Epoch || t.wellSince.Before(since) || !allWell(r, t.withoutExcused(r, gateways)) {
		t.epoch, t.wellSince = r.Epoch, now
	}
	return gateways
}

// noteLastChance keeps a busy writer from hiding a failure in a rollout with steps. What is committed when the failure
// becomes known may be a correction, so the gateway tries that. The rollout does not wait for later revisions.
func (t *trial) noteLastChance(r manifest.Rollout, g *Gateway, s *gatewayObservation) {
	hooks := g.reported.Hooks
	runsInSteps := !r.Rules.AuthorFirst && r.State == manifest.RolloutRunning
	if !runsInSteps || hooks.Verdict == "" || hooks.LastFailed <= t.proven(r) {
		s.lastChance = 0
		return
	}

	s.lastChance = cmp.Or(s.lastChance, r.Newest)
	if hooks.LastFailed >= s.lastChance {
		g.Failed, g.uncorrected = hooks.Verdict, true
	}
}

// stranded reports whether a gateway is held or silent with a revision that was taken back, and was
// healthy with the files before it. Its state says nothing about what remains of the rollout.
// A gateway that may have a later change is not stranded, because one slow path keeps its placed revision back.
func (t *trial) stranded(g Gateway) bool {
	if g.Alive && !g.Held {
		return false
	}
	r, ok := t.revertOf(max(g.reported.Placed, t.authored(g.ID)))
	return ok && (g.reported.Placed == 0 || g.reported.Healthy >= r.backTo) && t.lastChange(g.limit) < r.revision
}

// lastChange returns the newest revision up to rev that is no revert and was not taken back.
func (t *trial) lastChange(rev manifest.Revision) manifest.Revision {
	for _, r := range slices.Backward(t.reverts) {
		if r.backTo < rev && rev <= r.revision {
			rev = r.backTo
		}
	}
	return rev
}

// noteRemovals remembers the gateways that left the cluster without a known good health, because
// the state machine forgets them.
func (t *trial) noteRemovals(r manifest.Rollout, members []cluster.Member) {
	isMember := func(id string) bool { return cluster.Contains(members, cluster.NodeID(id)) }
	if r.State == manifest.RolloutPaused { // a person decides
		clear(t.removed)
		return
	}
	for id, s := range t.seen {
		if !s.well && !isMember(id) {
			t.removed[id] = s
		}
	}
	// The log alone shows it for an author whose revision no other member has got.
	for _, c := range slices.Backward(t.commits) {
		id, rev := c.ID.Node, c.Revision
		_, known := t.removed[id]
		spread := slices.ContainsFunc(r.Nodes, func(n manifest.ReleasedNode) bool { return n.UpTo >= rev })
		if !known && !spread && rev > t.proven(r) && !isMember(id) {
			t.removed[id] = gatewayObservation{name: "node " + id, upTo: rev}
		}
	}
	// A revert explains the failure only if the gateway was healthy with the files that remain.
	maps.DeleteFunc(t.removed, func(_ string, s gatewayObservation) bool {
		back, takenBack := t.revertOf(s.upTo)
		return takenBack && (!s.reported || s.healthy >= back.backTo)
	})
}

// nextByHealth returns the step that follows from the health of the gateways.
func (t *trial) nextByHealth(r manifest.Rollout, gateways []Gateway, now time.Time) RolloutStep {
	proven := t.proven(r)
	if proven == r.Newest && r.Proven != proven {
		return RolloutStep{Action: machine.RolloutRelease, Proven: true, Why: r.Why}
	}
	var step RolloutStep
	switch deciding := t.withoutExcused(r, gateways); {
	case r.State != manifest.RolloutRunning:
		t.troubledSince = time.Time{} // a person decides
		step = nextInSteps(r, gateways, 0)
	case r.Rules.AuthorFirst:
		step = t.nextAuthorFirst(r, gateways, now)
	case len(deciding) < len(gateways) && !slices.ContainsFunc(deciding, func(g Gateway) bool { return g.Alive || r.UpTo(g.ID) > r.Base }):
		step = t.withoutCanary(r, gateways, now)
	default:
		t.troubledSince = time.Time{}
		well := wellFor(r, deciding, t.wellSince, now)
		if t.isConfirmedRelease(r, deciding) {
			well = r.Rules.HealthFor
		}
		step = nextInSteps(r, deciding, well)
	}
	passesOverRemoved := t.roster.polls && policyOf(r).mayLackCanary
	if len(t.removed) > 0 && r.State == manifest.RolloutRunning && !passesOverRemoved {
		first := slices.Min(slices.Collect(maps.Keys(t.removed)))
		step = failure(r, t.removed[first].name+" got the change and was removed before it had proved healthy")
		step.failed = &takeback.Failure{Node: first, UpTo: t.removed[first].upTo, Gone: true}
	}
	return t.keepingProven(r, step)
}

// keepingProven pauses a rollout instead of a take-back that would undo changes which have passed.
func (t *trial) keepingProven(r manifest.Rollout, step RolloutStep) RolloutStep {
	proven := t.proven(r)
	if step.Action == machine.RolloutReturn && proven < r.Newest && r.BackTo() < proven {
		// An edit came between a revert and its mark. The state machine would go back to the base.
		step.Action = machine.RolloutPause
		step.Why += fmt.Sprintf("; taking it back would also undo changes that have passed: to keep them, run "+
			"`gatesync rollback --tree %s %d` and then `gatesync rollout resume`", t.tree, proven)
	}
	return step
}

// withoutExcused leaves out the gateways that give no verdict, are drained or were failing before the rollout, because their state
// says nothing about the change. They get it at the end. One that has it already counts until it fails.
func (t *trial) withoutExcused(r manifest.Rollout, gateways []Gateway) []Gateway {
	return slices.DeleteFunc(slices.Clone(gateways), func(g Gateway) bool {
		if t.passesOver(r, g) {
			return true
		}
		if r.UpTo(g.ID) <= r.Base {
			return g.abstains || g.sitsOut || g.failedBefore || g.drained
		}

		wasOutOfService := g.failedBefore || t.seen[g.ID].drained
		fails := g.Failed != "" || g.refusesFile || g.Lost
		return g.abstains || wasOutOfService && fails
	})
}
