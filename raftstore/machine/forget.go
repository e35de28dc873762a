package machine

import (
	"slices"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// A member that leaves, or is silent for long, is forgotten. The state keeps nothing about it, so
// it does not grow while machines come and go. A certificate of the cluster's CA proves that a node
// was a member, and the ids of removed members tell those apart that must not return.

// forgettingFormat is the format in which members can be forgotten and readmitted.
const forgettingFormat feature = UnattendedFormat

// maxForgotten bounds the forgotten members that a cluster with an own PKI remembers. Such a PKI
// also signs certificates for machines that never were members.
const maxForgotten = 256

// forgetMember deletes a member without a vote. A node that is no member is no error, because a
// command may be repeated.
func (s *state) forgetMember(f *pb.ForgetMember) *pb.Outcome {
	m, ok := s.members[f.GetId()]
	switch {
	case !s.has(forgettingFormat):
		return refuse(CodeFormat, "members can be forgotten from format %d on, the cluster's log is of format %d", forgettingFormat, s.format)
	case !ok:
		return accepted()
	case slices.Contains(s.voters, m.GetId()):
		return refuse(CodeMemberExists, "%s still has a vote", m.GetName())
	}
	s.dropMember(m.GetId())
	if s.ownPKI() {
		kept := s.forgottenExcept(m.GetName())
		kept = append(kept, &pb.Member{Id: m.GetId(), Name: m.GetName()})
		s.forgotten = kept[max(0, len(kept)-maxForgotten):]
	}
	return accepted()
}

// dropMember deletes a member and everything that was stored for it.
func (s *state) dropMember(id string) {
	delete(s.members, id)
	delete(s.sessions, id)
	s.leave(id)
	s.dropParts(func(p *partialChangeset) bool { return p.id.Node == id })
}

// readmitMember adds a forgotten node again, with the role that an operator had chosen for it. The
// proposer has checked its certificate.
func (s *state) readmitMember(r *pb.ReadmitMember, now int64) *pb.Outcome {
	m := r.GetMember()
	_, member := s.members[m.GetId()]
	switch {
	case !s.has(forgettingFormat):
		return refuse(CodeFormat, "nodes can return from format %d on, the cluster's log is of format %d", forgettingFormat, s.format)
	case member:
		return refuse(CodeMemberExists, "node %s is a member already", m.GetId())
	case !validWish(m.GetWish()):
		return refuse(CodeMalformed, "%q is no role", m.GetWish())
	}
	if o := s.admissible(m); o != nil {
		return o
	}
	same := func(f *pb.Member) bool { return f.GetId() == m.GetId() && f.GetName() == m.GetName() }
	if s.ownPKI() && !slices.ContainsFunc(s.forgotten, same) {
		return refuse(CodeNotMember, "the cluster does not remember a member %s with the id %s", m.GetName(), m.GetId())
	}
	s.forgotten = s.forgottenExcept(m.GetName())
	s.setMember(m, now)
	if added := s.members[m.GetId()]; !added.GetFollower() {
		added.Wish = m.GetWish()
	}
	return accepted()
}

// forgottenExcept returns a copy, because a frozen snapshot may hold the list.
func (s *state) forgottenExcept(name string) []*pb.Member {
	return slices.DeleteFunc(slices.Clone(s.forgotten), func(f *pb.Member) bool { return f.GetName() == name })
}

func (s *state) ownPKI() bool { return len(s.identity.GetCaKeyPem()) == 0 }
