package standby

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/rollout/turn"
)

// This file tells commands whether a switch of the gateway will end by itself.

// blockedTime is how long an obstacle must last until a switch needs a person. The other members first have to ask their gateways.
const blockedTime = 30 * time.Second

// IsSwitchDue reports whether the gateway of a tree is being switched, or will be without a person. r may be nil.
func (r *Restarter) IsSwitchDue(tree string) bool {
	if r == nil {
		return false
	}
	all := r.node.Guards()
	at := slices.IndexFunc(all, func(g *Guard) bool { return g.owner.Settings().Name == tree })
	if at < 0 || all[at].owner.Settings().Standby == "" {
		return false
	}

	own := all[at].Status()
	awaitsCopy := own.failing() && own.Complete && own.Trouble == ""
	if !all[at].owner.TakesTurns() {
		return awaitsCopy
	}

	v := r.View()
	isBlocked := !v.blockedSince.IsZero() && time.Since(v.blockedSince) >= blockedTime
	if isBlocked || v.Phase == turn.Failed {
		return false
	}
	return awaitsCopy || v.Phase == turn.Draining || v.Phase.OwesStart()
}

// noteObstacle dates an obstacle of a view that needs a person.
func (r *Restarter) noteObstacle(v *View) {
	needsPerson := !v.Obstacle.EndsByItself() || v.Phase == turn.Idle && v.Trouble != ""
	if !needsPerson {
		return
	}

	v.blockedSince = r.View().blockedSince
	if v.blockedSince.IsZero() {
		v.blockedSince = time.Now()
	}
}
