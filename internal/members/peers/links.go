package peers

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// maxLinkStates bounds the links in one hello.
const maxLinkStates = 32

// Links returns the measurements of the links to the members. It may return nil.
func (p *Heartbeats) Links() *linkstate.Links {
	if p == nil {
		return nil
	}
	return p.cfg.Links
}

// isRecent reports whether a member that was last heard at a time counts as alive.
func (p *Heartbeats) isRecent(id cluster.NodeID, heard time.Time) bool {
	return !heard.IsZero() && !p.cfg.Now().After(p.cfg.Links.To(id).Deadline(heard, aliveTimeout))
}

// answersTooLate reports whether a caller would give up a hello over a slow link. That would only displace the regular one.
func (p *Heartbeats) answersTooLate(ctx context.Context, id cluster.NodeID) bool {
	deadline, limited := ctx.Deadline()
	link := p.cfg.Links.To(id)
	return limited && link.Slack() > 0 && time.Until(deadline) < link.RoundTrip()
}

// linkStates lists the links that are slow, or were full lately.
func (p *Heartbeats) linkStates() (states []*pb.LinkState) {
	for id, link := range p.cfg.Links.All() {
		state := &pb.LinkState{Member: string(id), Slow: link.Slow()}
		if rate, known := link.SendRate(); known {
			state.SendRate = rate.BytesPerSecond
			state.AgeMs = uint32(time.Since(rate.At).Milliseconds())
		}
		if state.Slow || state.SendRate > 0 {
			states = append(states, state)
		}
	}

	states = states[:min(len(states), maxLinkStates)]
	slices.SortFunc(states, func(a, b *pb.LinkState) int { return cmp.Compare(a.Member, b.Member) }) // equal hellos pack well
	return states
}

// hearLinks takes what a member has measured of its link to this node.
func (p *Heartbeats) hearLinks(from cluster.NodeID, s *pb.NodeState) {
	s.Links = s.Links[:min(len(s.Links), maxLinkStates)]
	isOursAndSlow := func(state *pb.LinkState) bool { return state.GetMember() == string(p.cfg.Self) && state.GetSlow() }
	p.cfg.Links.To(from).SlowThere.Store(slices.ContainsFunc(s.Links, isOursAndSlow))

	for _, state := range s.Links {
		if state.GetMember() == string(p.cfg.Self) && state.GetSendRate() > 0 {
			at := time.Now().Add(-time.Duration(state.GetAgeMs()) * time.Millisecond)
			p.cfg.Links.To(from).NoteReceiveRate(linkstate.Rate{BytesPerSecond: state.GetSendRate(), At: at})
		}
	}
}
