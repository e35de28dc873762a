package report

import (
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/node/ready"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// verdict is the answer of /readyz.
type verdict struct {
	unready []string // why the gateway should get no traffic
	despite []string // the holds despite which it should, because no better gateway is ready
	lacks   int      // entries that it lacks because of holds
	at      time.Time
}

// lastResort holds the state of the decision for all callers, so that they get the same answer.
type lastResort struct {
	mu    sync.Mutex
	state ready.LastResort
	votes voteWait
}

// judge decides whether the gateway should get traffic.
func (r *Report) judge(answers []treeAnswer) verdict {
	f := r.readyFacts(answers)
	v := verdict{unready: f.Reasons(), lacks: f.Shortfall().Entries}
	var gateways []ready.Gateway
	if v.lacks > 0 {
		gateways = r.readyGateways()
	}
	r.lastResort.mu.Lock()
	defer r.lastResort.mu.Unlock()
	v.at = time.Now()
	if w := &r.lastResort.votes; len(v.unready) == 0 && !w.over {
		if *w = w.next(v.at, r.expectsVotes()); !w.over {
			v.unready = []string{"this node has the files, and waits up to a minute for the leader to move votes"}
		}
	}
	if r.lastResort.state = r.lastResort.state.Next(v.at, f, gateways); r.lastResort.state.Keeps() {
		v.unready, v.despite = nil, v.unready
		r.lastResort.votes.over = true
	}
	v.unready = append(v.unready, r.brokenReasons(answers)...)
	if r.emptyBesideAnother() {
		v.unready = append(v.unready, "this cluster has no files, and its list of addresses also leads to another cluster")
	}
	return v
}

// readyGateways lists the other nodes that answer and are ready.
func (r *Report) readyGateways() (all []ready.Gateway) {
	for _, m := range r.Members.Others() {
		if h, alive := r.Peers.Last(m.ID); alive {
			if g, ok := readyGateway(h.State, h.At); ok {
				all = append(all, g)
			}
		}
	}
	return all
}

// readyGateway reads a state that was sent at this time, and reports whether its node is ready.
// An older version does not say what it lacks, so it counts only while it holds nothing.
func readyGateway(s *pb.NodeState, sent time.Time) (ready.Gateway, bool) {
	holds := slices.ContainsFunc(s.GetTrees(), func(t *pb.TreeState) bool { return t.GetHeld() > 0 || t.GetUnfit() })
	if s.GetUnready() != "" || s.GetVisit() || s.GetShortfall() == nil && holds {
		return ready.Gateway{}, false
	}
	age := time.Second // of the tree states of an older version
	if s.GetShortfall() != nil {
		age = time.Duration(min(s.GetShortfall().GetAgeMs(), 1<<32)) * time.Millisecond
	}
	g := ready.Gateway{Lacks: int(min(s.GetShortfall().GetEntries(), 1<<30)), At: sent.Add(-age)}
	for _, t := range s.GetTrees() {
		if t.GetGateway().GetFailure() == nil {
			g.Trees = append(g.Trees, t.GetName())
		}
	}
	return g, true
}

// readyLacking returns status.MemberStatus.ReadyLacking.
func readyLacking(isReady bool, lacks uint64) uint64 {
	if isReady {
		return lacks
	}
	return 0
}
