package report

import (
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/transport/pair"
)

const (
	// maxStopGap is how soon after a member's last hello its port must refuse, so that this node has observed the stop.
	maxStopGap = 5 * time.Second
	// maxReboot is how long a node may be off and still rely on having seen that no majority was left.
	maxReboot = 10 * time.Minute
)

// membership returns the voters as this node knows them.
func (r *Report) membership() membership {
	_, applied, _ := r.Log.Extent()
	m := membership{index: applied}
	servers, _ := r.Log.Servers() // Raft answers from memory, and never fails
	m.voters = lists.Map(lists.Filter(servers, cluster.Member.Votes), func(s cluster.Member) string { return string(s.ID) })
	slices.Sort(m.voters)
	return m
}

// noMajority reports whether this node hears no leader and has seen for itself that no majority is left.
func (r *Report) noMajority() bool {
	if r.Log.Quorum() {
		return false
	}
	e, _ := r.evidence(time.Now())
	_, firstHand := e.judge()
	return firstHand
}

// evidence returns what this node knows about the others, and the newest revision that any of them reports.
func (r *Report) evidence(now time.Time) (evidence, manifest.Revision) {
	silence, _ := r.History.Silence(now)
	noticed := now.Add(leaderLossDelay - silence)
	e := evidence{self: string(r.File.Node), membership: r.membership(), others: map[string]sighting{}}
	e.unwritable = r.dataStatus().Trouble != ""
	newest := r.Log.Revision()
	for _, m := range r.Members.Others() {
		h, alive := r.Peers.Last(m.ID)
		s := sighting{
			membership: membership{h.State.GetVotersIndex(), h.State.GetVoters()}, noMajority: h.State.GetNoQuorum(), age: now.Sub(h.At),
		}
		if alive {
			s.unwritable = h.State.GetUnwritable()
			newest = max(newest, manifest.Revision(h.State.GetRevision()))
		}
		// Older versions name no voters. An observer believes them, because it calls no voter itself.
		if r.Role.Observes() && m.Role != cluster.Follower && len(s.membership.voters) == 0 {
			s.membership = e.membership
		}
		switch {
		case alive && h.At.After(noticed) && h.State.GetLeader() != "":
			s.contact = contactLed
		case alive:
			s.contact = contactLeaderless
		case errors.Is(h.Err, syscall.ECONNREFUSED):
			s.contact = r.refusal(m.ID, h)
		case m.Role == cluster.Follower: // most observers are never heard
			continue
		}
		e.others[string(m.ID)] = s
	}
	return e, newest
}

// refusal says how much a refused connection proves. After a long time without contact it proves nothing,
// because machines that this node has never heard of may have replaced the member.
func (r *Report) refusal(id cluster.NodeID, h peers.Heard) contact {
	gap, before := h.RefusesSince.Sub(r.lastSeen(id, h)), r.Seen.Last
	_, told := r.History.Silence(h.RefusesSince)
	switch {
	case !h.At.IsZero() && gap <= maxStopGap, r.refusedUnderLeader(h):
		return contactStopped
	case !told && before.NoMajority && h.RefusesSince.Sub(before.Time) <= maxReboot:
		return contactStopped
	case gap <= max(r.Settings().Ready.MaxLag.Std(), maxStopGap):
		return contactRefuses
	}
	return contactSilent
}

// refusedUnderLeader reports whether a member had already stopped when this node last heard a leader.
func (r *Report) refusedUnderLeader(h peers.Heard) bool {
	now := time.Now()
	silence, told := r.History.Silence(now)
	return told && h.RefusesSince.Before(now.Add(-silence))
}

// partnersSilent reports whether this node is in a pair, and no partner answers. It takes the newest voters
// that any node has reported, because the pair may have grown while this node was offline.
func (r *Report) partnersSilent(e evidence) bool {
	newest := e.membership
	for _, s := range e.others {
		if s.membership.index > newest.index && len(s.membership.voters) > 0 {
			newest = s.membership
		}
	}
	if len(newest.voters) == 0 {
		return false
	}
	members := []cluster.Member{{ID: r.File.Node}}
	for _, id := range newest.voters {
		members = append(members, cluster.Member{ID: cluster.NodeID(id), Role: cluster.Voter})
	}
	for _, m := range r.Members.Others() {
		if m.Role != cluster.Follower && !cluster.Contains(members, m.ID) {
			members = append(members, cluster.Member{ID: m.ID})
		}
	}
	partners := pair.Partners(members, r.File.Node)
	return len(partners) > 0 && !slices.ContainsFunc(partners, r.answers)
}

// answers reports whether a member has lately shown that it runs. After a start, its log may arrive before its first hello.
func (r *Report) answers(m cluster.Member) bool {
	if r.Peers.Alive(m.ID) || time.Since(r.Peers.Newest(m.ID).Reached) <= peers.HelloTimeout {
		return true
	}
	leader, _ := r.Log.Leader()
	return leader == m.ID && time.Since(r.Log.Heard()) <= peers.HelloTimeout
}
