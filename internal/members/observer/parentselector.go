package observer

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/backoff"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// parentSelector selects the node that an observer asks next to feed it. The caller supplies the
// time and the random numbers. A node that is full names its children, and the search
// continues among them at random. So the tree stays shallow and balanced.
type parentSelector struct {
	self  cluster.NodeID
	hints []cluster.NodeID             // named by the latest redirect, and asked first
	rests map[cluster.NodeID]time.Time // not asked before then
	fails map[cluster.NodeID]int       // in a row
}

// attemptResult is the result of an attempt to attach to a parent.
type attemptResult int

const (
	endUnreachable attemptResult = iota // it never answered
	endLost                             // it fed this node, and does no more
	endFull
	endLoop
	endNoUpstream
	endBehind
	endNoFollower
	endDiverged
	endStalled
	endBetter // this node found another parent that hears from a leader
)

// retryDelay is how long a node is not asked again after an attempt, before a random part is
// added. For unreachable nodes it doubles each time, up to maxRetryDelay.
var retryDelay = map[attemptResult]time.Duration{
	endUnreachable: time.Second, endLost: 500 * time.Millisecond, endFull: 10 * time.Second, endLoop: 3 * time.Second, endNoUpstream: time.Second,
	endBehind: time.Second, endNoFollower: time.Second, endDiverged: time.Minute, endStalled: 10 * time.Second, endBetter: 5 * time.Second,
}

const maxRetryDelay = 30 * time.Second

// resultOf reads a redirect.
func resultOf(why pb.FollowRedirect_Why) attemptResult {
	return map[pb.FollowRedirect_Why]attemptResult{ // endUnreachable for an unknown reason
		pb.FollowRedirect_FULL:        endFull,
		pb.FollowRedirect_LOOP:        endLoop,
		pb.FollowRedirect_NO_UPSTREAM: endNoUpstream,
		pb.FollowRedirect_BEHIND:      endBehind,
		pb.FollowRedirect_NO_FOLLOWER: endNoFollower,
		pb.FollowRedirect_DIVERGED:    endDiverged,
	}[why]
}

// next picks the node to ask. Nodes that a full parent named come first, then members of
// Raft, then other observers. The dice decide among equals. If no node may be asked now,
// next returns when to try again.
func (p *parentSelector) next(now time.Time, members []cluster.Member, dice func(n int) int) (cluster.NodeID, time.Duration) {
	var hinted, raft, others []cluster.NodeID
	soonest := maxRetryDelay
	for _, m := range members {
		if m.ID == p.self {
			continue
		}
		if until := p.rests[m.ID]; now.Before(until) {
			soonest = min(soonest, until.Sub(now))
			continue
		}
		switch {
		case slices.Contains(p.hints, m.ID):
			hinted = append(hinted, m.ID)
		case m.Role == cluster.Follower:
			others = append(others, m.ID)
		default:
			raft = append(raft, m.ID)
		}
	}
	for _, group := range [][]cluster.NodeID{hinted, raft, others} {
		if len(group) > 0 {
			return group[dice(len(group))], 0
		}
	}
	return "", soonest
}

// ended notes the result of an attempt.
func (p *parentSelector) ended(now time.Time, id cluster.NodeID, how attemptResult, instead []cluster.NodeID, dice func(n int) int) {
	if p.rests == nil {
		p.rests, p.fails = map[cluster.NodeID]time.Time{}, map[cluster.NodeID]int{}
	}
	pause := retryDelay[how]
	if how == endUnreachable {
		pause = backoff.Delay(pause, maxRetryDelay, p.fails[id])
		p.fails[id]++
	} else {
		delete(p.fails, id)
	}
	pause += time.Duration(dice(int(pause/2) + 1))
	p.rests[id] = now.Add(pause)
	if how == endFull || how == endBetter {
		p.hints = instead
	}
}

// keep forgets nodes that are no members any more.
func (p *parentSelector) keep(members []cluster.Member) {
	for id := range p.rests {
		if !cluster.Contains(members, id) {
			delete(p.rests, id)
			delete(p.fails, id)
		}
	}
}
