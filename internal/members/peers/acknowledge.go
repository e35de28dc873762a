package peers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// An observer acknowledges a revision for which a command waits with an extra hello to its parent. Each node passes
// that on in the same way. A member of Raft passes it on to the members that have subscribed, because a
// command waits there.
const (
	// ackDelay is the time in which the acknowledgements of several children gather.
	ackDelay = 20 * time.Millisecond
	// ackBurst and acksPerSecond bound the extra hellos under constant writes.
	ackBurst      = 10
	acksPerSecond = 4
	// subscriptionTTL is how long a subscription lasts. It is renewed after half of that.
	subscriptionTTL = 2 * time.Second
	// maxAskDelay bounds the pause of an observer that waits for other nodes.
	maxAskDelay = 500 * time.Millisecond
	// askShare bounds that pause to a part of the time that has passed, so that it adds little to any wait.
	askShare = 4
)

// Acknowledge sends the state of this node before the next regular hello, as soon as a command waits for it. It does not wait.
func (p *Heartbeats) Acknowledge() {
	p.demand.selfMovedOn()
	p.acks.Send()
}

// sendAcks sends the extra hellos until ctx ends.
func (p *Heartbeats) sendAcks(ctx context.Context, calls *sync.WaitGroup) {
	limit := rate.NewLimiter(acksPerSecond, ackBurst)
	var subscribed time.Time
	var announced manifest.Revision
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.subscribe:
			awaited := p.demand.newest()
			isDue := awaited > announced || time.Since(subscribed) > subscriptionTTL/2
			if isDue && p.subscribeAtAll(ctx, calls) {
				subscribed, announced = time.Now(), awaited
			}
			continue
		case <-p.acks:
		}
		if !p.demand.isDue(p.parent()) {
			continue
		}
		if await.For(ctx, max(p.gatherTime(), limit.Reserve().Delay())) != nil {
			return
		}

		unsent := p.demand.sending(loadedUpTo(p.State(ctx)))
		if busy := p.call(ctx, calls, p.subscribers(), false); slices.ContainsFunc(busy, p.Alive) {
			p.demand.movedOn(unsent) // the open call has an older state

			// Without a pause, the retries would use up the burst.
			if await.For(ctx, ackDelay) != nil {
				return
			}
			p.acks.Send()
		}
	}
}

// subscribeAtAll asks all members for their extra hellos. It reports false if it has left one out, because a call to it is open.
func (p *Heartbeats) subscribeAtAll(ctx context.Context, calls *sync.WaitGroup) bool {
	busy := p.call(ctx, calls, p.cfg.Members(), true)
	return !slices.ContainsFunc(busy, p.Alive)
}

// gatherTime returns how long an extra hello waits for those of the children.
func (p *Heartbeats) gatherTime() time.Duration {
	parent := p.parent()

	p.mu.Lock()
	defer p.mu.Unlock()
	for id, h := range p.heard {
		if id != parent && p.cfg.Topology.IsObserver(id) && p.isRecent(id, h.At) {
			return ackDelay
		}
	}
	return 0
}

// awaitedBy returns the newest revision for which the sender of a hello may wait. An older version does not say it.
func awaitedBy(req *pb.HelloRequest) manifest.Revision {
	return manifest.Revision(cmp.Or(req.GetAwaited(), req.GetState().GetRevision()))
}

// subscribers returns the members that get the extra hellos.
func (p *Heartbeats) subscribers() []cluster.Member {
	partners, now := p.cfg.Members(), p.cfg.Now()
	if p.Observes() {
		return partners
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(partners), func(m cluster.Member) bool { return now.Sub(p.of(m.ID).subscribed) > subscriptionTTL })
}

// askedForAll handles a hello in which the caller asks for the states of all members.
func (p *Heartbeats) askedForAll(ctx context.Context, caller cluster.NodeID) {
	if p.Observes() {
		p.awaitOpenCall(ctx)
	}
	if p.Observes() || p.IsObserver(caller) {
		p.askForAll(ctx)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.of(caller).subscribed = p.cfg.Now()
}

// awaitOpenCall waits a moment for the end of this observer's own hello, which may not ask for all
// states. All nodes say hello on the same second, so the hello of a child often meets it.
func (p *Heartbeats) awaitOpenCall(ctx context.Context) {
	parent, _ := p.cfg.Topology.Parent()
	ctx, cancel := context.WithTimeout(ctx, maxAskDelay)
	defer cancel()
	_ = await.Change(ctx, p.news.Next, func() bool {
		h, _ := p.Last(parent)
		return !h.calling
	})
}

// askForAll makes a member of Raft subscribe at the others. No node can call an observer, so that
// asks its parent instead, and waits for the answer.
func (p *Heartbeats) askForAll(ctx context.Context) {
	if p.Observes() {
		p.Refresh(ctx)
	} else {
		p.subscribe.Send()
	}
}

// noteProgress passes on what a child has acknowledged, for itself or for a node below it.
func (p *Heartbeats) noteProgress(from cluster.NodeID, before, now *pb.NodeState) {
	if loadedUpTo(now) <= loadedUpTo(before) || !p.cfg.Topology.IsObserver(from) {
		return
	}
	if parent, _ := p.cfg.Topology.Parent(); from != parent {
		p.demand.movedOn(loadedUpTo(before))
		p.acks.Send()
	}
}

// loadedUpTo returns the revision that a member has applied, and for which its hooks have run.
func loadedUpTo(s *pb.NodeState) manifest.Revision {
	rev := s.GetApplied()
	for _, t := range s.GetTrees() {
		if t.GetHooksDue() > 0 && t.GetGateway().GetWaits() == "" {
			rev = min(rev, t.GetHooksDue()-1)
		}
	}
	return manifest.Revision(rev)
}

// WaitApplied waits until a member says that it has applied a revision and that its hooks have
// run, directly or through others. It fails if the member is silent, or runs for one command only.
func (p *Heartbeats) WaitApplied(ctx context.Context, id cluster.NodeID, rev manifest.Revision) error {
	p.raiseDemand(rev)
	applied := false
	err := p.Await(ctx, id, func(h Heard, alive bool) bool {
		applied = loadedUpTo(h.State) >= rev
		return applied || !alive || h.State.GetVisit()
	})
	if err == nil && !applied {
		return fmt.Errorf("%s does not answer any more", id)
	}
	return err
}

// Await waits until done accepts what Last returns for a member.
func (p *Heartbeats) Await(ctx context.Context, id cluster.NodeID, done func(h Heard, alive bool) bool) error {
	begun := time.Now()
	timer := time.NewTimer(0) // also notices that the member has become silent
	defer timer.Stop()
	for {
		news := p.news.Next()
		if done(p.Last(id)) {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-news:
		case <-timer.C:
			timer.Reset(min(max(ackDelay, time.Since(begun)/askShare), maxAskDelay))
			p.askForAll(ctx)
		}
	}
}
