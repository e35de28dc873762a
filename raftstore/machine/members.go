package machine

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// maxName bounds ids, names and addresses, in bytes.
const maxName = 255

// maxMembers bounds the number of members. It is far more than Raft and its
// observers can serve.
const maxMembers = 4096

// validName reports whether s may be stored as an id, a name or an address. The
// log and its snapshots hold valid UTF-8 only.
func validName(s string) bool { return s != "" && validText(s) }

// validText reports whether s is short and has no control characters. The
// terminals of all members print what one member calls itself.
func validText(s string) bool {
	return len(s) <= maxName && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// Members lists the members by id. Only observers have a role here, because Raft
// knows the roles of all others. Store.Members adds them.
func (m *Machine) Members() []cluster.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	members := make([]cluster.Member, 0, len(m.members))
	for _, p := range m.members {
		members = append(members, cluster.Member{
			ID: cluster.NodeID(p.GetId()), Name: p.GetName(), Address: p.GetAddress(), Store: p.GetStore(),
			Joined: p.GetJoinedNs(), Epoch: p.GetAddressEpoch(), Format: p.GetFormat(), Wish: cluster.Role(p.GetWish()), Witness: p.GetWitness(),
			Role: roleIn(p), Standby: p.GetStandby(), SucceedsVoter: p.GetSucceedsVoter(), Key: p.GetKey(),
		})
	}
	slices.SortFunc(members, func(a, b cluster.Member) int { return cmp.Compare(a.ID, b.ID) })
	return members
}

// Voters lists the ids of the voters at the machine's place in the log, sorted.
func (m *Machine) Voters() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.voters)
}

// SetVoters sets the voters to those of a configuration entry. The caller must
// call it in the order of the log, between the commands before and after that
// entry.
func (m *Machine) SetVoters(ids []string) {
	sorted := slices.Sorted(slices.Values(ids))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.voters = slices.Compact(sorted)
}

// FromMember returns the message for a member. It has the role of an observer
// alone. The role that an operator chose is missing, because only SetRole can
// change it.
func FromMember(m cluster.Member) *pb.Member {
	return &pb.Member{
		Id: string(m.ID), Name: m.Name, Address: m.Address, Store: m.Store,
		JoinedNs: m.Joined, AddressEpoch: m.Epoch, Format: m.Format, Witness: m.Witness, Follower: m.Role == cluster.Follower,
		Key: m.Key,
	}
}

func (s *state) putMember(p *pb.PutMember, now int64) *pb.Outcome {
	return cmp.Or(s.admit(p.GetMember(), "", now), accepted())
}

// admissible returns nil if m may be a member, and otherwise the refusal.
func (s *state) admissible(m *pb.Member) *pb.Outcome {
	if !validName(m.GetId()) || !validName(m.GetName()) || !validText(m.GetAddress()) || !validText(m.GetStore()) {
		return refuse(CodeMalformed, "a member needs an id and a name of at most %d bytes", maxName)
	}
	if s.has(MemberKeysFormat) && !validText(m.GetKey()) {
		return refuse(CodeMalformed, "the digest of a member's key has at most %d bytes", maxName)
	}
	if knownTo(m) < s.format {
		return refuse(CodeFormat, "the cluster's log is of format %d, %s understands formats up to %d; upgrade that node", s.format, m.GetName(), knownTo(m))
	}
	if s.removed[m.GetId()] {
		return refuse(CodeRemoved, "node %s was removed from the cluster; "+cluster.JoinAgain, m.GetId())
	}
	if _, ok := s.members[m.GetId()]; !ok && len(s.members) >= maxMembers {
		return refuse(CodeTooLarge, "the cluster has %d members already; remove some first", len(s.members))
	}
	for _, other := range s.members {
		if other.GetName() == m.GetName() && other.GetId() != m.GetId() {
			return refuse(CodeNameTaken, "the name %q belongs to node %s; choose another name, or remove that node first", m.GetName(), other.GetId())
		}
	}
	return nil
}

// setMember adds or changes an admissible member. It ignores a message whose
// address is older than the known one.
func (s *state) setMember(m *pb.Member, now int64) {
	joined, wish, follower := m.GetJoinedNs(), "", s.has(followersFormat) && m.GetFollower()
	standby := s.has(UnattendedFormat) && m.GetFollower() && m.GetStandby() // an observer that waits for a seat
	if old, ok := s.members[m.GetId()]; ok {
		standby = old.GetStandby()
		if m.GetAddressEpoch() < old.GetAddressEpoch() {
			return
		}
		joined, wish, follower = old.GetJoinedNs(), old.GetWish(), old.GetFollower()
	} else if joined == 0 {
		joined = now
	}
	trees := s.members[m.GetId()].GetTrees()
	if trees == nil && s.has(TreeEndsFormat) {
		trees = m.GetTrees() // of a joiner
	}
	key := s.members[m.GetId()].GetKey() // it never changes, because a renewal keeps the key
	if key == "" && s.has(MemberKeysFormat) {
		key = m.GetKey()
	}
	s.members[m.GetId()] = &pb.Member{
		Id: m.GetId(), Name: m.GetName(), Address: m.GetAddress(), Store: m.GetStore(),
		JoinedNs: joined, AddressEpoch: m.GetAddressEpoch(), Format: m.GetFormat(), Wish: wish, Witness: m.GetWitness(), Follower: follower,
		SucceedsVoter: s.members[m.GetId()].GetSucceedsVoter(), Standby: standby, Trees: trees, Key: key,
	}
}

// setRole records the role that an operator wants for a member. The leader then
// changes Raft's configuration.
func (s *state) setRole(r *pb.SetRole) *pb.Outcome {
	m, ok := s.members[r.GetId()]
	if !ok {
		return refuse(CodeNotMember, "%q is no member of this cluster", r.GetId())
	}
	if r.GetAutomatic() && s.has(UnattendedFormat) {
		return s.reseat(m, cluster.Role(r.GetRole()))
	}
	if changed := s.setFollower(m, cluster.Role(r.GetRole())); changed != nil && (validWish(r.GetRole()) || changed.Follower) {
		s.members[r.GetId()] = changed
		return accepted()
	}
	if !validWish(r.GetRole()) {
		return refuse(CodeMalformed, "%q is no role", r.GetRole())
	}
	changed := proto.Clone(m).(*pb.Member) // copied, because a frozen snapshot may hold m
	changed.Wish = r.GetRole()
	s.members[r.GetId()] = changed
	return accepted()
}

func validWish(role string) bool {
	return slices.Contains([]cluster.Role{"", cluster.Voter, cluster.NonVoter}, cluster.Role(role))
}

// removeMember deletes a member or a forgotten node, and everything that was stored for it. It
// remembers the id, so that a late PutMember cannot bring the member back.
func (s *state) removeMember(r *pb.RemoveMember) *pb.Outcome {
	id := r.GetId()
	_, member := s.members[id]
	forgotten := s.has(MemberKeysFormat) && s.findForgotten(id) != nil
	if !member && !forgotten {
		if s.removed[id] {
			return accepted()
		}
		return refuse(CodeNotMember, "%q is no member of this cluster", id)
	}
	if forgotten {
		s.dropForgotten(id)
	}
	s.dropMember(id)
	s.removed[id] = true
	if s.has(revocationFormat) {
		s.endTokens() // the removed node may have kept one
	}
	if r.GetUntrusted() && s.has(secretsFormat) {
		return s.revokeSecrets()
	}
	return accepted()
}

// Majority returns how many of so many voters must agree.
func Majority(voters int) int { return voters/2 + 1 }
