package fallback

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
)

// Observer connects a Push with the node around it. A nil field is not used. Its
// functions may be called by several goroutines at once.
type Observer struct {
	// Caller returns the peer that made a call, or "" if it is unknown. Open streams
	// are counted per peer.
	Caller func(context.Context) cluster.NodeID
	// Refused is called for everything from a peer that was not accepted.
	Refused func(peer cluster.NodeID, what string, why error)
}

// Observe sets the observer. Call it before Register.
func (p *Push) Observe(o Observer) { p.observer = o }

// The streams that one peer may have open to this node. It needs one for each of its
// lanes and one for each of its fetches. Each stream keeps its offers in memory.
const (
	maxPushing  = 16
	maxFetching = 64
)

// callKey tells the streams of a peer apart by their direction.
type callKey struct {
	peer cluster.NodeID
	push bool
}

// admit counts a new stream of a peer, unless it has too many. leave ends the count.
func (p *Push) admit(ctx context.Context, push bool) (peer cluster.NodeID, leave func(), err error) {
	if p.observer.Caller != nil {
		peer = p.observer.Caller(ctx)
	}
	key, most := callKey{peer, push}, maxFetching
	if push {
		most = maxPushing
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.openStreams[key] >= most {
		return peer, nil, status.Errorf(codes.ResourceExhausted, "%d streams are open already", most)
	}
	if !p.tasks.Enter() { // Close waits for the stream
		return peer, nil, statusOf(ErrClosed)
	}
	p.openStreams[key]++
	return peer, func() {
		defer p.tasks.Leave()
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.openStreams[key]--; p.openStreams[key] == 0 {
			delete(p.openStreams, key)
		}
	}, nil
}

// refused tells the observer, except when this node is shutting down.
func (p *Push) refused(peer cluster.NodeID, what string, why error) {
	if p.observer.Refused != nil && !errors.Is(why, ErrClosed) {
		p.observer.Refused(peer, what, why)
	}
}
