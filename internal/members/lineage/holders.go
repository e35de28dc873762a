package lineage

import (
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/raftstore/lease"
)

// rivals says until when a run of `gatesync lock` may hold a lock that this node's log lacks.
// Such a run cannot renew its lock, so it ends within lease.Expiry of the moment at which its log has stopped.
type rivals struct {
	// unconfirmedUntil is set while this node may be an only voter whose own log went back.
	unconfirmedUntil time.Time
	// overruledUntil is set once this node has met another log that may have granted locks.
	overruledUntil time.Time
	// overruled has the last run of each such node. One that never yields must not block the locks for ever.
	overruled map[cluster.NodeID]string
}

// startAlone notes the start of an only voter that knows other members.
func (r *rivals) startAlone(now time.Time) { r.unconfirmedUntil = now.Add(lease.Expiry) }

// meet notes what a meeting says about other logs.
func (r *rivals) meet(c contact) {
	theirs := &c.theirs
	mayHaveLed := theirs.Leader != "" || theirs.onlyVoter() == theirs.Node

	switch {
	case c.ranking == agreed:
		r.unconfirmedUntil = time.Time{}
	case c.ranking == wins && mayHaveLed && r.overruled[theirs.Node] != c.nonce:
		if r.overruled == nil {
			r.overruled = map[cluster.NodeID]string{}
		}
		r.overruled[theirs.Node] = c.nonce
		r.overruledUntil = c.at.Add(lease.Expiry)
	}
}

func (r *rivals) mayHold(now time.Time) bool {
	return now.Before(r.unconfirmedUntil) || now.Before(r.overruledUntil)
}

// MayLackLockHolder reports whether a run may still hold a lock that only another log has granted.
func (g *Guard) MayLackLockHolder() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.rivals.mayHold(time.Now())
}
