package lineage

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/raftstore/lease"
)

func TestRivalsHoldLocksUntilTheirLeaseHasExpired(t *testing.T) {
	begun := time.Unix(1000, 0)
	met := func(v ranking, voter cluster.NodeID, run string, after time.Duration) contact {
		theirs := side{summary: summary{Node: "other", Voters: []cluster.NodeID{voter}}}
		return contact{meeting: meeting{theirs: theirs, ranking: v}, nonce: run, at: begun.Add(after)}
	}
	const later = 10 * time.Second

	for name, c := range map[string]struct {
		alone    bool
		contacts []contact
		want     time.Duration
	}{
		"an ordinary start":    {},
		"an only voter alone":  {alone: true, want: lease.Expiry},
		"its log is confirmed": {alone: true, contacts: []contact{met(agreed, "self", "1", 0)}},
		"an old follower":      {contacts: []contact{met(wins, "self", "1", later)}},
		"a restored voter":     {contacts: []contact{met(wins, "other", "1", later)}, want: later + lease.Expiry},
		"it has rejoined":      {contacts: []contact{met(wins, "other", "1", 0), met(agreed, "self", "2", later)}, want: lease.Expiry},
		"it never yields":      {contacts: []contact{met(wins, "other", "1", 0), met(wins, "other", "1", later)}, want: lease.Expiry},
		"it has restarted":     {contacts: []contact{met(wins, "other", "1", 0), met(wins, "other", "2", later)}, want: later + lease.Expiry},
	} {
		var r rivals
		if c.alone {
			r.startAlone(begun)
		}
		for _, one := range c.contacts {
			r.meet(one)
		}

		end := begun.Add(c.want)
		if r.mayHold(end) || c.want > 0 && !r.mayHold(end.Add(-1)) {
			t.Errorf("%s: locks are not withheld for exactly %s: %+v", name, c.want, r)
		}
	}
}
