package peers

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"sync"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/datadir"
)

// Book is the address book. It has the last known address of each member, by id.
//
// A member announces its own address, directly or in the log, with an epoch. The greater epoch
// wins. An address that another member reports never replaces that. It is tried only when the
// announced address fails. So a lie costs one attempt at most.
//
// The book is saved in the data directory, so that the nodes find each other when all of them start
// at once. It is safe for concurrent use.
type Book struct {
	path   string
	logger *slog.Logger

	mu      sync.Mutex
	entries map[cluster.NodeID]bookEntry
	hearsay map[cluster.NodeID]hint
	detours map[cluster.NodeID]detour
}

// detour is a second way to a member, for when its own address does not work from here.
type detour struct {
	seed   string // the seed's address at which the member has answered, or ""
	needed bool   // its own address has failed
}

// hint is a member's address as reported by another member.
type hint struct {
	address string
	epoch   uint64
	try     bool // the announced address has failed
}

// maxBook bounds how many strangers a node that has not read the log believes
// to be members.
const maxBook = 1024

// maxKeyDigest is the length of a SHA-256 in hex.
const maxKeyDigest = 64

type bookEntry struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	Epoch   uint64 `json:"epoch"`
	// Follower is the role that the log last had. An observer that has not read its log
	// asks other members first.
	Follower bool `json:"follower,omitempty"`
	// Key is the digest of the member's key. It stands in for the log until that is read.
	Key string `json:"key,omitempty"`
}

// OpenBook reads the saved book. If that is damaged, the node starts with an empty book and
// learns the addresses again.
func OpenBook(path string, logger *slog.Logger) *Book {
	b := &Book{path: path, logger: logger, hearsay: map[cluster.NodeID]hint{}, detours: map[cluster.NodeID]detour{}}
	err := datadir.ReadJSON(path, &b.entries)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("the stored addresses cannot be read; other members will name them again", "file", path, "err", err)
	}
	if b.entries == nil {
		b.entries = map[cluster.NodeID]bookEntry{}
	}
	maps.DeleteFunc(b.entries, func(id cluster.NodeID, e bookEntry) bool { return id == "" || e.Address == "" })
	return b
}

// Learn records an address that a member announced itself, directly or in the log.
func (b *Book) Learn(members ...cluster.Member) {
	b.mu.Lock()
	defer b.mu.Unlock()
	changed := false
	for _, m := range members {
		old, ok := b.entries[m.ID]
		e := bookEntry{Name: m.Name, Address: m.Address, Epoch: m.Epoch, Follower: m.Role == cluster.Follower || ok && old.Follower && m.Role == ""}
		if ok && old.Key == "" && m.Key != "" { // also from a message whose address is outdated
			old.Key = m.Key
			b.entries[m.ID], changed = old, true
		}
		e.Key = cmp.Or(old.Key, m.Key)
		if m.ID == "" || m.Address == "" || ok && (e.Epoch < old.Epoch || e == old || e.Epoch == old.Epoch && e.Address != old.Address) {
			continue
		}
		b.entries[m.ID], changed = e, true
		delete(b.hearsay, m.ID)
		if e.Address != old.Address {
			delete(b.detours, m.ID)
		}
	}
	if changed {
		b.save()
	}
}

// hear records one member's report of another member's address. With quiet, the other member
// has not answered recently, so its new address is tried at once. With strangers, the log is
// not read yet, so any node may be a member.
func (b *Book) hear(m cluster.Member, quiet, strangers bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old, known := b.entries[m.ID]
	if m.ID == "" || m.Address == "" || len(m.Address) > cluster.MaxAddress {
		return
	}
	if !known {
		if strangers && len(b.entries) < maxBook {
			// It has no epoch, so any announcement of the member itself replaces it.
			b.entries[m.ID] = bookEntry{Name: m.Name, Address: m.Address, Key: m.Key}
			b.save()
		}
		return
	}
	if m.Epoch <= old.Epoch || m.Address == old.Address {
		return
	}
	if h, ok := b.hearsay[m.ID]; ok && (h.try || m.Epoch <= h.epoch) {
		return
	}
	b.hearsay[m.ID] = hint{address: m.Address, epoch: m.Epoch, try: quiet}
}

// Failed notes that the member was not at an address.
func (b *Book) Failed(id cluster.NodeID, addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.entries[id]; known {
		d := b.detours[id]
		if d.needed = true; d.seed == addr {
			d.seed = ""
		}
		b.detours[id] = d
	}
	h, ok := b.hearsay[id]
	switch {
	case !ok:
	case h.address == addr: // it was not true, or is not any more
		delete(b.hearsay, id)
	default:
		h.try = true
		b.hearsay[id] = h
	}
}

// Found notes that a member answered at an address. If another member had named that
// address, it replaces the announced one, with the same epoch. So the member's next
// announcement replaces it again.
func (b *Book) Found(id cluster.NodeID, addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if d := b.detours[id]; d.needed && d.seed != addr {
		b.detours[id] = detour{seed: d.seed}
	}
	h, ok := b.hearsay[id]
	if !ok || h.address != addr {
		return
	}
	delete(b.hearsay, id)
	e := b.entries[id]
	e.Address = addr
	b.entries[id] = e
	b.save()
}

// foundAtSeed notes that a member has answered at a seed's address. That address is used after the
// member's own has failed, until it fails, too.
func (b *Book) foundAtSeed(id cluster.NodeID, addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.detours[id] = detour{seed: addr, needed: b.detours[id].needed}
}

// lacksDetour reports whether some member's address has failed, and no seed leads to it.
func (b *Book) lacksDetour() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, d := range b.detours {
		if d.needed && d.seed == "" {
			return true
		}
	}
	return false
}

// Keep forgets all nodes that are no members.
func (b *Book) Keep(member func(cluster.NodeID) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := len(b.entries)
	for id := range b.entries {
		if !member(id) {
			delete(b.entries, id)
			delete(b.hearsay, id)
			delete(b.detours, id)
		}
	}
	if len(b.entries) < before {
		b.save()
	}
}

// save writes the book. The caller holds the lock, so that the writes keep their order.
func (b *Book) save() {
	if err := datadir.WriteJSON(b.path, b.entries); err != nil {
		b.logger.Warn("cannot cache the addresses", "err", err)
	}
}

// Address returns the address of a member.
func (b *Book) Address(id cluster.NodeID) (string, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if h := b.hearsay[id]; h.try {
		return h.address, true
	}
	e, ok := b.entries[id]
	if d := b.detours[id]; d.needed && d.seed != "" {
		return d.seed, ok
	}
	return e.Address, ok
}

// Key returns the digest of a member's key, or "" if the book lacks it.
func (b *Book) Key(id cluster.NodeID) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.entries[id].Key
}

// Members lists the book in the form that Hello carries.
func (b *Book) Members() []cluster.Member {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := make([]cluster.Member, 0, len(b.entries))
	for id, e := range b.entries {
		m := cluster.Member{ID: id, Name: e.Name, Address: e.Address, Epoch: e.Epoch, Key: e.Key}
		if e.Follower {
			m.Role = cluster.Follower
		}
		out = append(out, m)
	}
	return out
}
