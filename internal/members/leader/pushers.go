package leader

import (
	"context"
	"log/slog"
	"maps"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/raftstore/term"
)

const (
	// pusherDeadTimeout is how long a pusher may be silent before another member replaces it. If
	// it is alive after all, the target refuses it, because the new one has a higher epoch.
	pusherDeadTimeout = 4 * time.Second
	// pusherFailureTimeout is how long a pusher may fail to reach its target before another
	// member tries. pusherReportTimeout is how long it may say nothing about the target.
	pusherFailureTimeout = 10 * time.Second
	pusherReportTimeout  = 30 * time.Second
	// failedPusherTTL is how long a member that could not reach a target is not asked again.
	failedPusherTTL = 10 * time.Minute
	// forbiddenPusherTTL is the same for a member whose settings forbid the push. It is shorter,
	// because a person may change the settings at any time.
	forbiddenPusherTTL = time.Minute
	// laggingLoad is added to the load of a member that does not have all content yet.
	laggingLoad = 1 << 20
)

// TargetPushers names a pusher for each target that lacks one. It looks at the present
// state each time. A change of leaders loses only what the old leader remembered of
// failures.
type TargetPushers struct {
	Self   cluster.NodeID
	Log    targetLog
	Peers  *peers.Heartbeats
	Own    func() []*pb.TargetState // what this node itself reports about its targets
	Visit  bool                     // this node runs for one command only, so it pushes nothing
	Logger *slog.Logger
	Now    func() time.Time

	seen map[string]*pusherHistory
}

// pusherHistory is the leader's record of the pushers of one target.
type pusherHistory struct {
	epoch uint64
	since time.Time                    // when this leader first saw that epoch
	tried map[cluster.NodeID]time.Time // members that could not reach the target, and when that was found
	// forbidden has the members whose settings forbid the push, and when they last said so.
	forbidden map[cluster.NodeID]time.Time
}

// Run works until ctx ends.
func (p *TargetPushers) Run(ctx context.Context) error {
	return term.Each(ctx, p.Self, p.Log, p.Now, p.step)
}

// step names the missing pushers.
func (p *TargetPushers) step(ctx context.Context, since time.Time) {
	if since.IsZero() {
		p.seen = nil
		return
	}
	targets := p.Log.Targets()
	load, known := map[cluster.NodeID]int{}, map[string]*pusherHistory{}
	for _, t := range targets {
		load[t.Pusher]++
		known[t.Name] = p.remembered(t)
	}
	p.seen = known
	members := p.Log.Members()
	for _, t := range targets {
		id, ok := NextPusher(t, p.candidates(t, members, load, since))
		if !ok {
			continue
		}
		err := machine.Commit(ctx, p.Log, term.CommitWithin, &pb.Command{Do: &pb.Command_AssignTarget{AssignTarget: &pb.AssignTarget{
			Name: t.Name, Node: string(id), Epoch: t.Epoch,
		}}})
		if err != nil {
			p.Logger.Debug("cannot name a pusher now", "target", t.Name, "err", err)
			continue
		}
		load[t.Pusher]--
		load[id]++
		p.Logger.Info("a target has another pusher", "target", t.Name, "pusher", id, "before", t.Pusher)
	}
}

// remembered returns the record of a target's pushers, without expired entries.
func (p *TargetPushers) remembered(t cluster.Target) *pusherHistory {
	now := p.Now()
	seen := p.seen[t.Name]
	if seen == nil {
		seen = &pusherHistory{tried: map[cluster.NodeID]time.Time{}, forbidden: map[cluster.NodeID]time.Time{}}
	}
	if seen.since.IsZero() || seen.epoch != t.Epoch {
		seen.epoch, seen.since = t.Epoch, now
	}
	maps.DeleteFunc(seen.tried, func(_ cluster.NodeID, at time.Time) bool { return now.Sub(at) > failedPusherTTL })
	return seen
}

// candidates returns the members that may push to a target.
func (p *TargetPushers) candidates(t cluster.Target, members []cluster.Member, load map[cluster.NodeID]int, since time.Time) []Pusher {
	now, seen := p.Now(), p.seen[t.Name]
	if told, _ := p.lastReport(t); told.GetState() == target.StateForbidden {
		seen.forbidden[t.Pusher] = now
	}
	var out []Pusher
	for _, m := range members {
		if m.Role == cluster.Follower {
			continue
		}
		c := p.candidate(m.ID, since)
		c.Load += load[m.ID]
		if m.ID == t.Pusher && c.Alive && p.fails(t, seen, now) {
			c.Failing, seen.tried[m.ID] = true, now
		}
		_, c.Tried = seen.tried[m.ID]
		if at, ok := seen.forbidden[m.ID]; ok && now.Sub(at) < forbiddenPusherTTL {
			c.Alive, c.Dead = false, true // any other member is better
		}
		out = append(out, c)
	}
	return out
}

// candidate returns the state of a member that does not depend on the target.
func (p *TargetPushers) candidate(id cluster.NodeID, since time.Time) Pusher {
	if id == p.Self {
		return Pusher{ID: id, Alive: !p.Visit, Dead: p.Visit}
	}
	h, alive := p.Peers.Last(id)
	c := Pusher{ID: id, Dead: p.Now().Sub(lists.Latest(h.At, since)) > pusherDeadTimeout}
	c.Alive = alive && h.State.GetRaft() && !h.State.GetVisit()
	if h.State.GetContent()+maxCompleteLag < uint64(p.Log.Revision()) {
		c.Load = laggingLoad
	}
	return c
}

// lastReport returns the last state that the pusher of a target reported, and its time. The
// state is nil if there is no report.
func (p *TargetPushers) lastReport(t cluster.Target) (*pb.TargetState, time.Time) {
	if t.Pusher == p.Self {
		return peers.TargetState(t, p.Own()), p.Now()
	}
	h, _ := p.Peers.Last(t.Pusher)
	return peers.TargetState(t, h.State.GetTargets()), h.At
}

// fails reports whether the living pusher of a target does not reach it.
func (p *TargetPushers) fails(t cluster.Target, seen *pusherHistory, now time.Time) bool {
	told, at := p.lastReport(t)
	if told == nil {
		return now.Sub(seen.since) > pusherReportTimeout
	}
	failing := time.Duration(min(told.GetFailingMs(), 1<<40)) * time.Millisecond
	return failing > 0 && failing+now.Sub(at) > pusherFailureTimeout
}

// targetLog is what TargetPushers needs of the log.
type targetLog interface {
	term.Log
	machine.Log
	Members() []cluster.Member
	Revision() manifest.Revision
	Targets() []cluster.Target
}
