package virtual

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vcluster"
)

// This file has the conditions under which a node may be behind, or follow a log that the cluster gives up.

// apart reports whether a node may have been unable to reach another member since some time.
// A bad link between a member and an observer parts only the observer.
func (o *oracle) apart(n *vcluster.Node, since time.Time) bool {
	since = since.Add(-reconnectTime)
	return slices.ContainsFunc(o.c.Nodes(), func(other *vcluster.Node) bool {
		m := o.of(other)
		if other == n {
			return m.parted.lastedUntil(since) || m.had(since, frozen)
		}
		return other.Role == vcluster.Member && (m.parted.lastedUntil(since) || m.had(since, noPower, noDaemon, frozen))
	})
}

func (o *oracle) excusesLag(n *vcluster.Node) bool {
	return o.excuse(limitPairApart, o.facts[pair] && o.apart(n, time.Now())) || o.excusesFork(n, time.Now()) ||
		o.excuse(limitLastResort, o.c.Kind() != vcluster.WSO2 && o.isLastResort(n))
}

// isLastResort reports whether a node lacks its directory, or has another or an unfinished one while no other gateway is sound.
func (o *oracle) isLastResort(n *vcluster.Node) bool {
	const installTime = 6 * time.Second
	sound := func(g *vcluster.Node) bool {
		return g != n && !o.of(g).readySince.IsZero() && badFile(g.Gateway.Serves()) == ""
	}
	hasTakenOver := func(g *vcluster.Node) bool { return sound(g) && time.Since(o.of(g).readySince) > installTime }
	if o.of(n).had(time.Time{}, otherRoots) && !slices.ContainsFunc(o.c.Gateways(), hasTakenOver) {
		return true
	}

	return o.of(n).had(time.Now().Add(-time.Second), noDirectory) ||
		o.of(n).had(time.Now().Add(-installTime), noDirectory) && !slices.ContainsFunc(o.c.Gateways(), sound)
}

// excusesFork reports whether a node may have followed a log that the cluster gives up, at some time or later.
func (o *oracle) excusesFork(n *vcluster.Node, since time.Time) bool {
	limit := o.forkOf(n, since)
	return o.excuse(limit, limit != "")
}

// forkOf returns the limit under which a node may have followed a log that the cluster gives up, or "".
func (o *oracle) forkOf(n *vcluster.Node, since time.Time) excuse {
	rejoinsApart := func(n *vcluster.Node) bool { return o.of(n).rejoin.lastedUntil(since) && o.apart(n, since) }
	switch {
	case o.facts[pair] && slices.ContainsFunc(o.troubled(time.Time{}, restoredLog), rejoinsApart):
		return limitPairFork
	case o.outgrown(since):
		return limitOutgrown
	case o.facts[recovery] && rejoinsApart(n):
		return limitOldCluster
	}
	return ""
}

// mayBeReadyApart reports whether a node with an old log can answer 200 before it has met the newer log.
// That takes a pair, or another node from before a recovery.
func (o *oracle) mayBeReadyApart(n *vcluster.Node) bool {
	hasCompany := slices.ContainsFunc(o.c.Nodes(), func(other *vcluster.Node) bool {
		return other != n && o.of(other).rejoin.lasts() && !other.IsOff()
	})
	return (o.facts[pair] || o.facts[recovery] && hasCompany) && o.apart(n, time.Now())
}

// outgrown reports whether a pair has grown and lost a disk, and the new node may have been out of reach since some time.
func (o *oracle) outgrown(since time.Time) bool {
	var never time.Time
	since = since.Add(-reconnectTime)
	away := func(n *vcluster.Node) bool {
		return len(o.troubled(since, badLink)) > 0 || o.of(n).had(since, noPower, noDaemon, frozen)
	}
	return o.facts[pair] && (o.facts[rebuilt] || o.facts[restoredLog]) && slices.ContainsFunc(o.troubled(never, grown), away)
}

// excusesOverlap does not accept the restored voter of a pair, because the leader waits for the holders of the other log.
func (o *oracle) excusesOverlap(taker, holder *vcluster.Node) bool {
	now := time.Now()
	hasOwnCluster := func(n *vcluster.Node) bool { return o.forkOf(n, now) != limitPairFork && o.excusesFork(n, now) }
	return o.excuse(limitFrozenLock, o.of(holder).had(now.Add(-reconnectTime), frozen)) || hasOwnCluster(taker) || hasOwnCluster(holder)
}

// failedMachines counts the machines that have had a fault around the beginning of an outage, or have not been ready since one.
func (o *oracle) failedMachines(outage time.Time) (count int) {
	faults := append(disabling(), rebuilt, reinstalled, restoredLog, restoredTrees, recovery, grown)
	for _, n := range o.c.Nodes() {
		m := o.of(n)
		if m.had(outage.Add(-reconnectTime), faults...) || m.had(m.lastReady, faults...) {
			count++
		}
	}
	return count
}
