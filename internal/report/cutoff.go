package report

import (
	"errors"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/trees"
)

// This file keeps a gateway out of the balancer that has left it for others, and has then lost contact with them.

// standInAge is for how long the gateways that have taken the requests are relied on after the last report.
// It covers the time until the node notices that it is cut off.
const standInAge = 10 * time.Second

// longestStayAlone ends the stay, because the other machines may be off, and a gateway that lacks a service serves more than none.
const longestStayAlone = 10 * time.Minute

const cutOffReason = "this gateway lacks a service, and the gateways that had it cannot be reached. " +
	"If they are gone, correct the file or restart the daemon"

// reliance remembers which members took the requests when the gateway was last out for a release or a lack.
type reliance struct {
	mu       sync.Mutex
	standIns []cluster.NodeID
	heardAt  time.Time // when they were last seen to do so
	at       time.Time // when the gateway last relied on them
}

// noteReliance records whether the gateway relies on others now. isOut says whether a fault keeps it out of the balancer.
// Only the task that announces the readiness calls it, so that no question of a user or a balancer prolongs a stay.
func (r *Report) noteReliance(isOut bool) {
	lacking := r.treesWithOutages()
	isHandedOver := r.Restarter.IsHandedOver()
	isLoading := slices.ContainsFunc(r.Trees.All(), func(t *trees.Tree) bool { return t.Release.Due() > 0 })

	left := &r.reliance
	left.mu.Lock()
	defer left.mu.Unlock()
	if isHandedOver {
		left.note(r.standInsOf(r.Trees.All()))
	} else if isOut {
		left.note(r.standInsOf(lacking))
	}
	if (len(lacking) > 0 || isLoading) && r.mayHaveSilentStandIn() {
		left.at = time.Now()
	}
}

// staysOutAlone reports whether the gateway stays out although it hears no stand-in. A silent daemon is no stopped gateway.
// A good release ends its gap by itself, so only an outage counts. If the other machine is off, staying out fails all services.
func (r *Report) staysOutAlone() bool {
	hasOutage := len(r.treesWithOutages()) > 0

	r.reliance.mu.Lock()
	defer r.reliance.mu.Unlock()
	return hasOutage && r.mayHaveSilentStandIn()
}

// mayHaveSilentStandIn reports whether a gateway on which this one has relied may still take the requests.
// The caller holds the lock of the reliance.
func (r *Report) mayHaveSilentStandIn() bool {
	left := &r.reliance
	if time.Since(left.at) > standInAge || time.Since(left.heardAt) > longestStayAlone {
		return false
	}

	mayServeAlone := r.Settings().Ready.WithoutQuorum == config.WithoutQuorumAlways || r.Restarter.IsLastInBalancer()
	return r.isCutOff() && slices.ContainsFunc(left.standIns, r.mayStillServe) && !mayServeAlone
}

func (r *Report) treesWithOutages() []*trees.Tree {
	return lists.Filter(r.Trees.All(), func(t *trees.Tree) bool { return len(t.Release.Artifacts().Outages) > 0 })
}

func (l *reliance) note(standIns []cluster.NodeID) {
	if len(standIns) > 0 {
		l.standIns = standIns
		l.heardAt = time.Now()
		l.at = l.heardAt
	}
}

func (r *Report) standInsOf(some []*trees.Tree) (ids []cluster.NodeID) {
	for _, t := range some {
		ids = lists.AppendNew(ids, r.standIns(t.Config.Name)...)
	}
	return ids
}

// isCutOff reports whether the silence of other members may be due to this node's own link.
func (r *Report) isCutOff() bool {
	hearsOthers := slices.ContainsFunc(r.Members.Others(), func(m cluster.Member) bool { return r.Peers.Alive(m.ID) })
	return !r.Log.Quorum() || !hearsOthers
}

// mayStillServe reports whether a member is silent, and may be in the balancer. A daemon that refuses connections fails its checks too.
func (r *Report) mayStillServe(id cluster.NodeID) bool {
	h, alive := r.Peers.Last(id)
	return !alive && !errors.Is(h.Err, syscall.ECONNREFUSED) && cluster.Contains(r.Members.Others(), id)
}
