package peers

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/transport"
)

// ListCheck keeps comparing the cluster ids behind a node's list of addresses. The zero value is ready,
// and it is safe for concurrent use.
type ListCheck struct {
	mu    sync.Mutex
	found map[string]sighting // by address
}

type sighting struct {
	cluster string
	at      time.Time
}

// Run dials the listed addresses at which no member is known to answer, until ctx ends.
func (c *ListCheck) Run(ctx context.Context, search OutsiderSearch) error {
	periodic.Every(ctx, searchInterval, func() {
		var calls sync.WaitGroup
		defer calls.Wait()
		for _, seed := range search.candidates() {
			if !slices.Contains(search.Addresses, seed) {
				continue
			}
			calls.Go(func() {
				for _, addr := range SeedAddresses(ctx, seed) {
					if !search.Peers.answersAt(addr) {
						calls.Go(func() { c.ask(ctx, search.Dial, addr) })
					}
				}
			})
		}
	})
	return nil
}

// answersAt reports whether a living member has an address.
func (p *Heartbeats) answersAt(addr string) bool {
	return slices.ContainsFunc(p.cfg.Book.Members(), func(m cluster.Member) bool { return m.Address == addr && p.Alive(m.ID) })
}

func (c *ListCheck) ask(ctx context.Context, dial addressDialer, addr string) {
	_, err := Knock(ctx, dial, addr, HelloTimeout)
	var wrong *transport.WrongClusterError
	if !errors.As(err, &wrong) || wrong.Theirs == "" || wrong.Theirs == wrong.Ours {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.found == nil {
		c.found = map[string]sighting{}
	}
	c.found[addr] = sighting{cluster.Excerpt(wrong.Theirs), time.Now()}
}

// Foreign returns the ids of the other clusters that have answered recently, by address. c may be nil.
func (c *ListCheck) Foreign() map[string]string {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.found, func(_ string, s sighting) bool { return time.Since(s.at) > outsiderTimeout })
	ids := map[string]string{}
	for addr, s := range c.found {
		ids[addr] = s.cluster
	}
	return ids
}
