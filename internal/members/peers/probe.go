package peers

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/transport/stall"
)

// probeInterval is the pause between two calls of Probe.
const probeInterval = 250 * time.Millisecond

// Probe calls the members until the given one answers, and reports whether it did. Earlier answers
// do not count, and neither does another node at its address. A call that the member makes itself
// counts, because it may have moved. Probe gives up when it has tried for atLeast and for
// HelloTimeout, and the member no longer counts as alive.
func (p *Heartbeats) Probe(ctx context.Context, id cluster.NodeID, atLeast time.Duration) (answers bool, err error) {
	begun := p.cfg.Now()
	atLeast = max(atLeast, HelloTimeout)
	if p.Observes() || p.IsObserver(id) { // its state is relayed, and may not have arrived since the start
		atLeast = max(atLeast, relayedStateTTL-begun.Sub(p.cfg.Started))
	}
	for first := true; ; first = false {
		p.Refresh(ctx)
		switch h, alive := p.Last(id); {
		case id == p.cfg.Self || h.At.After(begun):
			return true, nil
		case ctx.Err() != nil:
			return false, ctx.Err()
		case !first && !alive && p.cfg.Now().Sub(begun) >= atLeast:
			return false, nil
		}
		if err := await.For(ctx, probeInterval); err != nil {
			return false, err
		}
	}
}

// Knock makes only the handshake with the node at an address, and returns the id of that node.
// The timeout holds for each step of the handshake.
func Knock(ctx context.Context, dial addressDialer, addr string, timeout time.Duration) (cluster.NodeID, error) {
	ctx, cancel := stall.WithTimeout(ctx, timeout)
	defer cancel()
	conn, id, err := dial.DialAddr(ctx, addr)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return id, err
}
