package peers

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
)

const (
	// maxSilences bounds the silent members in one hello.
	maxSilences = 256
	// minSilenceCorrection is the smallest difference for which a node takes over another's figure.
	// Each hello is delayed a little, and these delays must not add up.
	minSilenceCorrection = 10 * time.Second
	// maxSilence keeps a reported figure within the range of a Duration.
	maxSilence = 100 * 365 * 24 * time.Hour
)

// Silences knows when any member last heard each of the others. Hellos carry this and seen.json
// saves it, so it outlasts leaders, restarts and the replacement of all machines. It is safe for
// concurrent use.
type Silences struct {
	peers  *Heartbeats
	others func() []cluster.Member

	heard atomic.Pointer[map[cluster.NodeID]time.Time]
}

// NewSilences begins with what seen.json had at the start. others lists all members but this node.
func NewSilences(p *Heartbeats, others func() []cluster.Member, seen *Seen) *Silences {
	s, heard := &Silences{peers: p, others: others}, map[cluster.NodeID]time.Time{}
	for id, m := range seen.Last.Members {
		heard[id] = lists.Latest(m.Heard, m.HeardByAny)
	}
	s.heard.Store(&heard)
	return s
}

// Run follows the hellos until ctx ends.
func (s *Silences) Run(ctx context.Context) error {
	periodic.Every(ctx, helloInterval, s.update)
	return nil
}

func (s *Silences) update() {
	others := s.others()
	next := make(map[cluster.NodeID]time.Time, len(others))
	var reports []Heard
	for _, m := range others {
		h, alive := s.peers.Last(m.ID)
		next[m.ID] = lists.Latest(s.LastHeard(m.ID), h.At)
		if alive {
			reports = append(reports, h)
		}
	}
	for _, h := range reports {
		for id, ms := range h.State.GetSilentMs() {
			at := h.At.Add(-time.Duration(min(ms, uint64(maxSilence.Milliseconds()))) * time.Millisecond)
			if known, member := next[cluster.NodeID(id)]; member && at.Sub(known) > minSilenceCorrection {
				next[cluster.NodeID(id)] = at
			}
		}
	}
	s.heard.Store(&next)
}

// LastHeard returns when any member last heard a member. It returns zero if none remembers that.
func (s *Silences) LastHeard(id cluster.NodeID) time.Time {
	return (*s.heard.Load())[id]
}

// Silence returns for how long no member has heard a member. A member that was never heard is
// silent since it joined.
func (s *Silences) Silence(m cluster.Member) time.Duration {
	if s.peers.Alive(m.ID) {
		return 0
	}
	return s.peers.cfg.Now().Sub(lists.Latest(s.LastHeard(m.ID), time.Unix(0, m.Joined)))
}

// Report returns the silent members for a hello. An observer reports none, because it does not
// hear most members.
func (s *Silences) Report() map[string]uint64 {
	if s.peers.Observes() {
		return nil
	}
	now, out := s.peers.cfg.Now(), map[string]uint64{}
	for id, at := range *s.heard.Load() {
		if silence := now.Sub(at); !at.IsZero() && silence > aliveTimeout && len(out) < maxSilences {
			out[string(id)] = uint64(silence.Milliseconds())
		}
	}
	return out
}
