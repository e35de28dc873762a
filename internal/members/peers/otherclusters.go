package peers

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/transport"
)

const (
	// searchInterval is how often a node looks for another cluster with its cluster's id.
	searchInterval = 5 * time.Second
	// outsiderTimeout is how long a node of such a cluster is reported after the last contact.
	outsiderTimeout = 20 * time.Second
	// maxOutsiders bounds how many of them are remembered.
	maxOutsiders = 16
)

// Outsider is a node with this cluster's id that is no member and has another incarnation. It
// belongs to a second cluster, as after restore-cluster beside nodes that still run.
type Outsider struct {
	Node        cluster.NodeID
	Address     string
	Incarnation cluster.Incarnation
	seen        time.Time
}

// OtherClusters remembers the outsiders that this node has met. Each contact tells both ends. The
// zero value is ready, and it is safe for concurrent use.
type OtherClusters struct {
	mu  sync.Mutex
	met map[cluster.NodeID]Outsider
}

// Met records a contact with an outsider.
func (c *OtherClusters) Met(id cluster.NodeID, address string, in cluster.Incarnation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expire()
	if c.met == nil {
		c.met = map[cluster.NodeID]Outsider{}
	}
	if _, known := c.met[id]; known || len(c.met) < maxOutsiders {
		c.met[id] = Outsider{Node: id, Address: address, Incarnation: in, seen: time.Now()}
	}
}

// Outsiders lists the outsiders that were met recently, by address.
func (c *OtherClusters) Outsiders() []Outsider {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expire()
	return slices.SortedFunc(maps.Values(c.met), func(a, b Outsider) int { return strings.Compare(a.Address, b.Address) })
}

// expire forgets old contacts. The caller holds the lock.
func (c *OtherClusters) expire() {
	maps.DeleteFunc(c.met, func(_ cluster.NodeID, o Outsider) bool { return time.Since(o.seen) > outsiderTimeout })
}

// OutsiderSearch makes contact with outsiders, which the transport then reports. Without it two
// clusters would not meet, because each dials only its own members. It works on one goroutine,
// with one more for each call.
type OutsiderSearch struct {
	Addresses []string // the seeds, and the addresses that the members had before restore-cluster
	Dial      addressDialer
	Peers     *Heartbeats
}

// Run searches until ctx ends.
func (s *OutsiderSearch) Run(ctx context.Context) error {
	periodic.Every(ctx, searchInterval, func() {
		await.All(s.candidates(), func(addr string) error {
			_, err := Knock(ctx, s.Dial, addr, HelloTimeout)
			return err
		})
	})
	return nil
}

// candidates lists the given addresses at which no member is known to answer, and those of members
// at which another node answers.
func (s *OutsiderSearch) candidates() []string {
	if s.Peers.Observes() {
		return nil // the members of Raft search
	}
	addresses := slices.Clone(s.Addresses)
	var answering []string
	for _, m := range s.Peers.cfg.Book.Members() {
		if h, alive := s.Peers.Last(m.ID); alive {
			answering = append(answering, m.Address)
		} else if other, ok := errors.AsType[*transport.PeerMismatchError](h.Err); ok {
			addresses = append(addresses, other.Addr)
		}
	}
	slices.Sort(addresses)
	return slices.DeleteFunc(slices.Compact(addresses), func(a string) bool { return slices.Contains(answering, a) })
}
