package members

import (
	"time"

	"github.com/gatesync/gatesync/cluster"
)

// strangerDelay is how long a starting node talks only to the members that it remembers. They bring its
// log up to date, or name the members that have joined since. After that time they may all be gone.
const strangerDelay = 5 * time.Second

// KeyOf returns the digest of a member's key, or "" if this node does not know it.
func (m *Members) KeyOf(id cluster.NodeID) string {
	if k := m.known.Load(); k != nil && k.keys[id] != "" {
		return k.keys[id]
	}
	return m.book.Key(id)
}

// Postponed reports whether a caller must wait, because this node cannot tell yet whether it is a
// new member or an id that the holder of a retired disk has made up.
func (m *Members) Postponed(id cluster.NodeID) bool {
	if !m.Uncertain() || time.Since(m.started) >= strangerDelay {
		return false
	}
	_, remembered := m.book.Address(id)
	return !remembered
}

// WasKeyless reports whether this run has seen a node as a member whose key the log never had.
// The last node that is upgraded may have left in the old format, which keeps no record of it.
func (m *Members) WasKeyless(id cluster.NodeID) bool {
	_, was := m.keyless.Load(id)
	return was
}

// noteKeys returns the keys of the members by id, and remembers the members without one. whole says that the log is read.
func (m *Members) noteKeys(all []cluster.Member, whole bool) map[cluster.NodeID]string {
	keys := make(map[cluster.NodeID]string, len(all))
	for _, o := range all {
		if o.Key != "" {
			keys[o.ID] = o.Key
			m.keyless.Delete(o.ID)
		} else if whole {
			m.keyless.Store(o.ID, true)
		}
	}
	return keys
}
