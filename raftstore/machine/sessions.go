package machine

import (
	"maps"

	gproto "google.golang.org/protobuf/proto"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Window is the number of proposals of one node whose outcomes the machine
// remembers. A node keeps the sequences of its open proposals closer together.
const Window = 128

// maxRemembered bounds one remembered outcome, in bytes. The answer to one entry
// always fits, the answer to a changeset of many parts may not. So one node
// cannot fill the memory of all others.
const maxRemembered = 2 * MaxEntry

// session holds the outcomes of the latest proposals of one node.
type session struct {
	newest   uint64
	outcomes map[uint64]*pb.Outcome // by sequence, for those above newest-Window
}

// stale reports whether seq is older than the remembered outcomes. It is then unknown whether that
// proposal was applied.
func (s *session) stale(seq uint64) bool { return s.newest >= Window && seq <= s.newest-Window }

// remembered returns the outcome of an earlier proposal, or the refusal of a
// stale one. It returns nil if the proposal is new.
func (s *state) remembered(node string, seq uint64) *pb.Outcome {
	ses, ok := s.sessions[node]
	if !ok {
		return nil
	}
	if ses.stale(seq) {
		return refuse(CodeStale, "proposal %s/%d is older than the last %d of that node; propose anew", node, seq, Window)
	}
	return ses.outcomes[seq]
}

// remember stores the outcome of a new proposal and deletes those that have left
// the window.
func (s *state) remember(node string, seq uint64, o *pb.Outcome) {
	ses, ok := s.sessions[node]
	if !ok {
		ses = &session{outcomes: make(map[uint64]*pb.Outcome)}
		s.sessions[node] = ses
	}
	if gproto.Size(o) > maxRemembered {
		// Only the refusal of very many paths is that long. Then nothing was
		// applied, or the proposer is no correct node.
		o = refuse(CodeStale, "the answer to %s/%d was too long to be remembered; propose anew", node, seq)
	}
	ses.outcomes[seq] = o
	if seq <= ses.newest {
		return
	}
	ses.newest = seq
	maps.DeleteFunc(ses.outcomes, func(old uint64, _ *pb.Outcome) bool { return ses.stale(old) })
	s.dropParts(func(p *partialChangeset) bool { return p.id.Node == node && ses.stale(p.id.Seq) })
}

// NewestSequence returns the highest number that a proposal of a node has had, or 0.
func (m *Machine) NewestSequence(node string) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if ses, ok := m.sessions[node]; ok {
		return ses.newest
	}
	return 0
}
