package peers

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// A node learns from the others for how long a member is dead, and the shortest figure counts.
func TestSilenceOutlastsTheNodesThatHeardAMember(t *testing.T) {
	now := time.Unix(1e9, 0)
	dead := cluster.Member{ID: "n-dead", Joined: now.Add(-100 * time.Hour).UnixNano()}
	node := func(heard time.Time) *Silences {
		p := New(Config{Self: "n-self", Now: func() time.Time { return now }})
		seen := &Seen{Last: datadir.SeenFile{Members: map[cluster.NodeID]datadir.SeenMember{dead.ID: {HeardByAny: heard}}}}
		return NewSilences(p, func() []cluster.Member { return []cluster.Member{dead, {ID: "n-other"}} }, seen)
	}
	witness := node(now.Add(-time.Hour))
	for name, c := range map[string]struct {
		heard         time.Time
		before, after time.Duration
	}{
		"a new node":          {time.Time{}, 100 * time.Hour, time.Hour},
		"a node that was off": {now.Add(-9 * time.Hour), 9 * time.Hour, time.Hour},
		"a later witness":     {now.Add(-time.Minute), time.Minute, time.Minute},
		"a delayed hello":     {now.Add(-time.Hour - time.Second), time.Hour + time.Second, time.Hour + time.Second},
	} {
		s := node(c.heard)
		before := s.Silence(dead)
		if err := s.peers.Hear("n-other", &pb.NodeState{Id: "n-other", SilentMs: witness.Report()}, nil); err != nil {
			t.Fatal(err)
		}
		s.update()
		if after := s.Silence(dead); before != c.before || after != c.after {
			t.Errorf("%s: %s and then %s, want %s and then %s", name, before, after, c.before, c.after)
		}
	}
}
