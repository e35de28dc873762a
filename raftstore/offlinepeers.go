package raftstore

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/internal/base/await"
)

// redialInterval is how often a member is dialed whose request is kept.
const redialInterval = time.Second

// offlinePeers keeps a leader's request for a member that cannot be dialed, until it can. Raft would
// pause longer after each failure, up to ten seconds, and nothing ends such a pause. To Raft, a
// request that was kept is one that the network has delayed. Safe for concurrent use.
type offlinePeers struct {
	leads func(id raft.ServerID, term uint64) bool // this node still leads the member in that term
	stop  <-chan struct{}

	news     await.Broadcast
	released atomic.Uint64 // requests of this term are not kept
}

// deliver calls send until it has got a connection, or the request is of no use any more.
func (a *offlinePeers) deliver(id raft.ServerID, term uint64, send func() error) error {
	for {
		news := a.news.Next()
		err := send()
		if !errors.As(err, new(dialError)) || a.released.Load() == term {
			return err
		}
		select {
		case <-a.stop:
			return err
		case <-news:
		case <-time.After(redialInterval):
		}
		if !a.leads(id, term) {
			return err
		}
	}
}

// release gives Raft its requests back, for the rest of a term. A leader that hands over may wait
// for the goroutine of such a request, and accepts no writes meanwhile.
func (a *offlinePeers) release(term uint64) {
	a.released.Store(term)
	a.news.Send()
}

// Redial makes a leader dial absent members now, because one may be back.
func (s *Store) Redial() { s.transport.absent.news.Send() }

// leads implements absentees.leads.
func (t *validatingTransport) leads(id raft.ServerID, term uint64) bool {
	if !await.IsClosed(t.ready) {
		return false
	}
	members := t.raft.GetConfiguration().Configuration().Servers
	return t.raft.State() == raft.Leader && t.raft.CurrentTerm() == term &&
		slices.ContainsFunc(members, func(m raft.Server) bool { return m.ID == id })
}

// isHeartbeat reports whether a request says nothing about the log. Raft has to learn that it
// fails, and pauses for half a second at most.
func isHeartbeat(r *raft.AppendEntriesRequest) bool {
	return r.PrevLogEntry == 0 && len(r.Entries) == 0
}
