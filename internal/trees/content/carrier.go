package content

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/fallback"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// memberList has the method of the log that a Carrier uses.
type memberList interface{ Members() []cluster.Member }

// Carrier decides which members receive content, which ones supply it, and when enough of
// them have it. The syncers use it. It is safe for concurrent use.
type Carrier struct {
	Self    cluster.NodeID
	Members memberList
	Alive   func(cluster.NodeID) bool
	Way     *fallback.Push
	// Follows reports whether this node is an observer. Upstream returns its parent.
	Follows  func() bool
	Upstream func() (parent cluster.NodeID, path []string, ok bool)
	// Inline is the way of small content. It may be nil.
	Inline *Inliner

	mu     sync.Mutex
	asking map[manifest.Digest]int // being fetched now, by how many

	abandoned sync.Map // has the time at which the transfer of a digest was ended; see Abandoned
}

// Spread stores content on a majority of the voters. It sends it to every living member of
// Raft, also to those without a vote, because all of them will need it.
func (c *Carrier) Spread(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases) ([]manifest.Receipt, error) {
	voters := map[string]string{} // id → store
	reachable := 0
	for _, m := range c.Members.Members() {
		if m.Role == cluster.Voter {
			voters[string(m.ID)] = m.Store
			if c.Alive(m.ID) {
				reachable++
			}
		}
	}
	need := machine.Majority(len(voters))
	if reachable < need {
		return nil, fmt.Errorf("content cannot reach a majority of the voters, %d of %d are alive: %w", reachable, len(voters), cluster.ErrNoQuorum)
	}

	// The voters come first, because slow links take turns.
	others := c.others()
	first := lists.Filter(others, func(id cluster.NodeID) bool {
		_, votes := voters[string(id)]
		return votes
	})
	return c.Way.Spread(ctx, blobs, bases, lists.AppendNew(first, others...), func(receipts []manifest.Receipt) bool {
		return majority(voters, need, receipts)
	})
}

// PutAndSend stores size bytes of new content, and gives the Spread that will follow a head start.
func (c *Carrier) PutAndSend(r io.Reader, size int64) (manifest.BlobRef, error) {
	return c.Way.PutAndSend(r, size, c.others())
}

// others returns the other living members of Raft. An observer cannot be dialed, and asks for its content.
// The members with an id in also are included in any case.
func (c *Carrier) others(also ...string) (ids []cluster.NodeID) {
	for _, m := range c.Members.Members() {
		if m.ID != c.Self && (slices.Contains(also, string(m.ID)) || m.Role != cluster.Follower && c.Alive(m.ID)) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// majority counts the voters that gave a receipt with their present blob store.
func majority(voters map[string]string, need int, receipts []manifest.Receipt) bool {
	have := map[string]bool{}
	for _, r := range receipts {
		if store, ok := voters[r.Node]; ok && store == r.Store {
			have[r.Node] = true
		}
	}
	return len(have) >= need
}

// Fetch fetches content from any living members that have it.
func (c *Carrier) Fetch(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases, done func(manifest.Digest, error)) error {
	c.ask(blobs, 1)
	defer c.ask(blobs, -1)
	defer c.noteAbandoned(ctx)
	if c.Follows() {
		return c.fetchUp(ctx, blobs, bases, done)
	}
	return c.Way.Fetch(ctx, blobs, bases, c.others(), done)
}

func (c *Carrier) ask(blobs []manifest.BlobRef, more int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.asking == nil {
		c.asking = map[manifest.Digest]int{}
	}
	for _, ref := range blobs {
		if c.asking[ref.Digest] += more; c.asking[ref.Digest] == 0 {
			delete(c.asking, ref.Digest)
		}
	}
	if len(c.asking) == 0 {
		c.asking = nil // a map keeps its memory when it becomes empty
	}
}

// Coming reports whether a blob is being fetched now.
func (c *Carrier) Coming(d manifest.Digest) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.asking[d] > 0
}
