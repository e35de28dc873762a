package raftstore

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/tasks"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// congestedInterval is the pause between heartbeats on a full link below scarceRate, in bytes a second.
// At Raft's own pace, they would take a third of 64 kbit/s.
const (
	congestedInterval = 1500 * time.Millisecond
	scarceRate        = 25_000
)

// heartbeats lets a leader keep its lease while answers are on their way over a slow link.
//
// Raft's lease is fixed at the start, and cannot exceed the time after which a failed leader is replaced. So while
// a member's answer is not overdue for its link, heartbeats answers in its place. That only keeps the leader from
// stepping down. Commits need real answers, and so does Store.Heard, which asks confirmedAt.
// It also answers for a member that has just answered, because each request wakes both processes.
//
// Safe for concurrent use.
type heartbeats struct {
	send    sendEntries
	links   *linkstate.Links
	lease   time.Duration
	strict  atomic.Bool // see Store.hasStewards
	running tasks.Group

	mu        sync.Mutex
	newest    map[raft.ServerID]*heartbeat
	confirmed map[raft.ServerID]confirmation
}

// heartbeat is one that was really sent.
type heartbeat struct {
	backgroundRequest
	awaitedSince time.Time // when it was sent, or the first of the failed ones just before it
	reported     bool      // Raft has got its result; guarded by heartbeats.mu
}

func (r *heartbeat) succeeded() bool {
	return await.IsClosed(r.done) && r.err == nil && r.answer.Success
}

// confirmation is the newest request that a member has accepted from this node as its leader.
type confirmation struct {
	term           uint64
	sent, answered time.Time
}

// beat handles one heartbeat of Raft.
func (h *heartbeats) beat(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest) (raft.AppendEntriesResponse, error) {
	link := h.links.To(cluster.NodeID(id))
	strict := h.strict.Load()
	if strict && link.Slack() == 0 {
		var answer raft.AppendEntriesResponse
		err := h.sendAndNote(id, to, args, &answer)
		return answer, err
	}

	standIn := raft.AppendEntriesResponse{Term: args.Term, Success: true}
	if !strict && time.Since(h.last(id, args.Term).answered) < h.pause(link) {
		return standIn, nil
	}

	r := h.begin(id, to, *args)
	select {
	case <-r.done:
	case <-time.After(h.lease / 4):
		if time.Now().Before(h.overdueAt(id, r)) {
			return standIn, nil
		}
		<-r.done
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	r.reported = true
	return r.answer, r.err
}

// pause returns for how long after its last answer a member gets no heartbeat.
func (h *heartbeats) pause(link *linkstate.Link) time.Duration {
	switch {
	case link.Congested() && link.LowRate() < scarceRate && link.SlowThere.Load():
		return congestedInterval
	case link.Slack() > 0:
		return 0 // a member of an older version allows for no delay
	}
	return h.lease / 2
}

// overdueAt returns until when the answer to a heartbeat is given in the member's place.
func (h *heartbeats) overdueAt(id raft.ServerID, r *heartbeat) time.Time {
	answered := h.last(id, r.request.Term).answered
	if h.strict.Load() {
		return lists.Latest(r.awaitedSince, answered).Add(2 * h.lease)
	}

	link := h.links.To(cluster.NodeID(id))
	due := r.awaitedSince
	if !answered.IsZero() && link.Slack() == 0 { // the pause must not delay the end of a leader that is cut off
		due = due.Add(-h.pause(link))
	}
	return link.Deadline(lists.Latest(due, answered), 2*h.lease)
}

// begin returns the heartbeat that is under way to a member, and sends one if there is none.
func (h *heartbeats) begin(id raft.ServerID, to raft.ServerAddress, request raft.AppendEntriesRequest) *heartbeat {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := &heartbeat{awaitedSince: time.Now()}
	if last := h.newest[id]; last != nil && last.request.Term == request.Term && !last.succeeded() {
		if !last.reported {
			return last
		}
		r.awaitedSince = last.awaitedSince // otherwise a member whose refusals take long would never be overdue
	}

	r.request = request
	r.done = make(chan struct{})
	h.newest[id] = r
	begun := h.running.Go(func() {
		defer close(r.done)
		r.err = h.sendAndNote(id, to, &r.request, &r.answer)
	})
	if !begun {
		r.err = ErrClosed
		close(r.done)
	}
	return r
}

// sendAndNote sends any request of a leader, and records the member's confirmation.
func (h *heartbeats) sendAndNote(
	id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	sent := time.Now()
	if err := h.send(id, to, args, resp); err != nil {
		return err
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if resp.Success && !sent.Before(h.confirmed[id].sent) {
		h.confirmed[id] = confirmation{term: args.Term, sent: sent, answered: time.Now()}
	}
	return nil
}

func (h *heartbeats) last(id raft.ServerID, term uint64) confirmation {
	h.mu.Lock()
	defer h.mu.Unlock()
	if c := h.confirmed[id]; c.term == term {
		return c
	}
	return confirmation{}
}

// confirmedAt returns the last time at which a majority of the voters certainly followed self in a term, or zero.
func (h *heartbeats) confirmedAt(self raft.ServerID, servers []raft.Server, term uint64) time.Time {
	var times []time.Time
	for _, server := range servers {
		switch {
		case server.Suffrage != raft.Voter:
		case server.ID == self:
			times = append(times, time.Now())
		default:
			times = append(times, h.last(server.ID, term).sent)
		}
	}
	if len(times) == 0 {
		return time.Time{}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[(len(times)-1)/2]
}
