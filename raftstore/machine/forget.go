package machine

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// A member that leaves, or is silent for long, is forgotten. The state keeps only the id, the name and
// the key of the latest ones, so it stays bounded while machines come and go. A certificate does not
// prove that a node was a member, because each retired disk has the key of the CA.

// forgettingFormat is the format in which members can be forgotten and readmitted.
const forgettingFormat feature = UnattendedFormat

// maxForgotten bounds the forgotten members that a cluster with an own PKI remembers. Such a PKI
// also signs certificates for machines that never were members.
const maxForgotten = 256

// MaxForgottenKeys bounds the forgotten members that a cluster with its own CA remembers.
const MaxForgottenKeys = 1024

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
	s.rememberKey(m)
	return accepted()
}

// rememberKey records the key with which a member that goes may return.
func (s *state) rememberKey(m *pb.Member) {
	if s.ownPKI() || !s.has(MemberKeysFormat) {
		return
	}
	kept := append(slices.Clone(s.forgotten), &pb.Member{Id: m.GetId(), Name: m.GetName(), Key: m.GetKey()})
	s.forgotten = kept[max(0, len(kept)-MaxForgottenKeys):]
}

// Forgotten lists the forgotten members that the log remembers, the oldest first.
func (m *Machine) Forgotten() []cluster.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return lists.Map(m.forgotten, func(f *pb.Member) cluster.Member {
		return cluster.Member{ID: cluster.NodeID(f.GetId()), Name: f.GetName(), Key: f.GetKey()}
	})
}

// MayReturn reports whether the holder of a key may be readmitted with an id.
//
// Earlier formats have no record of the nodes that they have forgotten. Such a node cannot be told from
// an id that the holder of a retired disk has made up. So it may return only while no such disk is known.
func (m *Machine) MayReturn(id cluster.NodeID, key string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ownPKI() || !m.has(MemberKeysFormat) {
		return true
	}
	if f := m.findForgotten(string(id)); f != nil {
		return f.GetKey() == "" || f.GetKey() == key
	}
	return len(m.forgotten) == 0 && len(m.removed) == 0
}

// findForgotten returns the record of a forgotten member, or nil.
func (s *state) findForgotten(id string) *pb.Member {
	f, _ := lists.Find(s.forgotten, func(f *pb.Member) bool { return f.GetId() == id })
	return f
}

// dropForgotten replaces the list, because a frozen snapshot may hold it.
func (s *state) dropForgotten(id string) {
	s.forgotten = slices.DeleteFunc(slices.Clone(s.forgotten), func(f *pb.Member) bool { return f.GetId() == id })
}

// dropMember deletes a member and everything that was stored for it.
func (s *state) dropMember(id string) {
	delete(s.members, id)
	delete(s.sessions, id)
	s.leave(id)
	s.dropParts(func(p *partialChangeset) bool { return p.id.Node == id })
}

// readmitMember adds a forgotten node again, with the role that an operator had chosen for it. The
// proposer has checked its certificate, and has asked MayReturn.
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
	if s.ownPKI() {
		s.forgotten = s.forgottenExcept(m.GetName())
	} else {
		s.dropForgotten(m.GetId())
	}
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
