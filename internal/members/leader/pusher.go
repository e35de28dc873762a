package leader

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// Pusher is what the leader knows about a member that pushes, or could push, to a
// target.
type Pusher struct {
	ID    cluster.NodeID
	Alive bool // the member has answered a moment ago and can push
	Dead  bool // the member has not answered for long
	// Failing is set if the member is the pusher and reports that it cannot reach the target.
	Failing bool
	// Tried is set if the member recently failed to reach the target.
	Tried bool
	Load  int // number of targets to which the member pushes
}

// NextPusher returns the new pusher of a target, and false if the present one
// stays. A pusher stays while it is alive and reaches the target. Otherwise the
// member that pushes to the fewest targets follows. If all members have tried, a
// living pusher stays, so that the target is not passed around.
func NextPusher(t cluster.Target, members []Pusher) (cluster.NodeID, bool) {
	i := slices.IndexFunc(members, func(m Pusher) bool { return m.ID == t.Pusher && !m.Dead })
	present := i >= 0
	if present && !members[i].Failing {
		return "", false
	}
	may := slices.DeleteFunc(slices.Clone(members), func(m Pusher) bool { return !m.Alive || m.ID == t.Pusher || present && m.Tried })
	if len(may) == 0 {
		return "", false
	}
	best := slices.MinFunc(may, func(a, b Pusher) int {
		return cmp.Or(cmp.Compare(lists.LastIf(a.Tried), lists.LastIf(b.Tried)), cmp.Compare(a.Load, b.Load), cmp.Compare(a.ID, b.ID))
	})
	return best.ID, true
}
