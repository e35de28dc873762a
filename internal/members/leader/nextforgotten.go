package leader

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

const (
	// minDeadKept is how many dead members a small cluster keeps for the whole time. A larger one
	// keeps as many as it has living members.
	minDeadKept = 5
	// minSilence is how long a member must be silent to count as dead. It outlasts a restart.
	minSilence = time.Minute
	// startGracePeriod is how long members have to appear after the leader's daemon has started,
	// because the whole cluster may have been off.
	startGracePeriod = 10 * time.Minute
)

// Absence is a member, and for how long no member has heard it.
type Absence struct {
	cluster.Member
	Silence time.Duration // 0 while it is alive
}

// Retention says how long dead members are kept.
type Retention struct {
	ForgetAfter time.Duration // 0: for ever
	Uptime      time.Duration // of the leader's daemon
}

func (r Retention) expired(a Absence) bool {
	return r.ForgetAfter > 0 && a.Silence >= r.ForgetAfter && r.Uptime >= min(r.ForgetAfter, startGracePeriod)
}

// NextForgotten returns the member that the cluster forgets next, and false if none is due. That is
// the one that has been silent longest, if its time is over or too many members are dead. Voters
// and members whose role an operator has chosen are never forgotten.
func NextForgotten(members []Absence, r Retention) (Absence, bool) {
	var dead []Absence
	living := 0
	for _, m := range members {
		switch {
		case m.Silence == 0:
			living++
		case m.Role != cluster.Voter && m.Wish == "" && m.Silence >= min(minSilence, r.ForgetAfter):
			dead = append(dead, m)
		}
	}
	if len(dead) == 0 || r.ForgetAfter == 0 {
		return Absence{}, false
	}
	longest := slices.MaxFunc(dead, func(a, b Absence) int { return cmp.Compare(a.Silence, b.Silence) })
	return longest, r.expired(longest) || len(dead) > max(minDeadKept, living)
}

// DeadFormatBlockers returns the members that do not understand a format, if all of them have been
// dead for long. Otherwise it returns none, because the upgrade has to wait anyway.
func DeadFormatBlockers(members []Absence, format uint32, r Retention) (blockers []Absence) {
	for _, m := range members {
		if m.Format >= format {
			continue
		}
		if !r.expired(m) {
			return nil
		}
		blockers = append(blockers, m)
	}
	return blockers
}
