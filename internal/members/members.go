package members

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/transport"
)

// Log is what Members needs of the log.
type Log interface {
	Members() []cluster.Member
	Servers() ([]cluster.Member, error) // in Raft's own configuration
	Removed(id cluster.NodeID) bool
	CaughtUp() bool
	Watch() (ch <-chan struct{}, stop func())
}

// Members provides the list of members. New makes one.
type Members struct {
	self cluster.NodeID
	book *peers.Book

	log     Log // nil before SetLog
	known   atomic.Pointer[memberSnapshot]
	logRead atomic.Bool
	started time.Time
	keyless sync.Map // the ids that this run has seen as members, and never with a key in the log
}

// memberSnapshot is the membership as the transport needs it for each handshake and call. It is
// never changed, only replaced.
type memberSnapshot struct {
	ids    map[cluster.NodeID]bool
	byName map[string]cluster.NodeID
	keys   map[cluster.NodeID]string
	whole  bool // the log is read, so a node that is not in ids was removed
	// removed reports whether the part of the log that is read has removed a node.
	removed func(cluster.NodeID) bool
}

// New returns the members that the address book has.
func New(self cluster.NodeID, book *peers.Book) *Members {
	return &Members{self: self, book: book, started: time.Now()}
}

// SetLog adds the log, which opens later than the port. Before SetLog only Is, Lookup, KeyOf
// and Postponed may be called.
func (m *Members) SetLog(log Log) { m.log = log }

// Is reports whether a node may connect. While the log is not read to its end, every node
// with a certificate of the cluster counts as a member, because the log could not be read
// otherwise. Nodes that are known to be removed do not, so that a restarted member without
// a quorum refuses them, too.
func (m *Members) Is(id cluster.NodeID) bool {
	k := m.known.Load()
	switch {
	case k == nil:
		return true
	case k.whole:
		return k.ids[id]
	}
	return !k.removed(id)
}

// Lookup finds a node by name, for certificates of an own PKI.
func (m *Members) Lookup(name string) (cluster.NodeID, bool) {
	if k := m.known.Load(); k != nil {
		if id, ok := k.byName[name]; ok {
			return id, true
		}
	}
	b, ok := lists.Find(m.book.Members(), func(b cluster.Member) bool { return b.Name == name })
	return b.ID, ok
}

// Uncertain reports whether the log is not read yet, so that a node may be a member
// although this node does not know it.
func (m *Members) Uncertain() bool {
	k := m.known.Load()
	return k == nil || !k.whole
}

// SelfRemoved reports whether the cluster has removed this node.
func (m *Members) SelfRemoved() bool {
	k := m.known.Load()
	return k != nil && k.whole && !k.ids[m.self]
}

// LogRead reports whether the log was read up to its end at the start of this daemon. A
// quorum that is lost later does not change that.
func (m *Members) LogRead() bool {
	if !m.logRead.Load() && m.log.CaughtUp() {
		m.logRead.Store(true)
	}
	return m.logRead.Load()
}

// All lists the members in the log. A node that has just started and finds no leader has
// not read its log. Then the members come from the address book, with their roles in
// Raft's configuration.
func (m *Members) All() []cluster.Member {
	all := m.log.Members()
	if cluster.Contains(all, m.self) || m.SelfRemoved() {
		return all
	}
	all = m.book.Members()
	servers, err := m.log.Servers()
	if err != nil {
		return all
	}
	for i := range all {
		if s, ok := cluster.Find(servers, all[i].ID); ok {
			all[i].Role = s.Role
		}
	}
	return all
}

// Others lists the members without this node. They come from the log or, until it is read,
// from the address book.
func (m *Members) Others() []cluster.Member {
	all := m.log.Members()
	if !cluster.Contains(all, m.self) {
		all = m.book.Members()
	}
	return slices.DeleteFunc(slices.Clone(all), func(o cluster.Member) bool { return o.ID == m.self })
}

// OtherIDs lists the ids of Others.
func (m *Members) OtherIDs() []cluster.NodeID {
	return lists.Map(m.Others(), func(o cluster.Member) cluster.NodeID { return o.ID })
}

// NameOf returns the name of a member, or its id if the name is not known.
func (m *Members) NameOf(id cluster.NodeID) string {
	o, _ := cluster.Find(m.All(), id)
	return cmp.Or(o.Name, string(id))
}

// pollInterval is how often Run checks whether the log is read. Watch does not report that.
const pollInterval = 50 * time.Millisecond

// Run follows the members in the log until ctx ends. It cuts the connections of removed
// members and forgets their addresses.
func (m *Members) Run(ctx context.Context, server *transport.Server, instances *transport.Instances) error {
	var last []cluster.Member
	return await.Follow(ctx, m.log.Watch, func() <-chan time.Time {
		pulse.Busy(ctx, pulse.Short)
		all := m.log.Members()
		if !slices.Equal(all, last) || m.known.Load() == nil || m.Uncertain() && len(all) > 0 && m.LogRead() {
			last = all
			m.take(all, server, instances)
		}
		pulse.Idle(ctx)
		if m.Uncertain() {
			return time.After(pollInterval)
		}
		return nil
	})
}

func (m *Members) take(all []cluster.Member, server *transport.Server, instances *transport.Instances) {
	k := &memberSnapshot{ids: map[cluster.NodeID]bool{}, byName: map[string]cluster.NodeID{}, removed: m.log.Removed,
		whole: m.LogRead() && len(all) > 0}
	for _, o := range all {
		k.ids[o.ID], k.byName[o.Name] = true, o.ID
	}
	k.keys = m.noteKeys(all, k.whole)
	m.known.Store(k)
	server.Prune()
	m.book.Learn(all...)
	if k.whole {
		m.book.Keep(func(id cluster.NodeID) bool { return k.ids[id] || id == m.self })
		instances.Forget(func(id cluster.NodeID) bool { return k.ids[id] })
	}
}
