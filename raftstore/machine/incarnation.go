package machine

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// An incarnation lasts until a cluster is founded again. The first begins with init. The next
// one begins when an operator gives up a lost majority (recover) or makes a
// cluster from a backup (restore-cluster). Nodes of different incarnations do not
// exchange their logs, and package transport keeps them apart.

// Incarnation returns the incarnation to which the log belongs.
func (m *Machine) Incarnation() cluster.Incarnation {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.incarnation
}

// beginIncarnation begins the next incarnation of the cluster. All roots are then
// treated as those of joiners, and all tokens end. If the command has a founder,
// all other members are removed for good.
func (s *state) beginIncarnation(b *pb.BeginIncarnation, now int64) *pb.Outcome {
	next := cluster.Incarnation(b.GetIncarnation())
	if next <= s.incarnation {
		return refuse(CodeMalformed, "this log is of incarnation %s already", s.incarnation)
	}
	if f := b.GetFounder(); f != nil {
		if o := s.found(b, now); o != nil {
			return o
		}
	}
	s.incarnation = next
	s.tokens = make(map[string]*token)
	s.sessions = make(map[string]*session)
	s.parts = nil
	for _, t := range s.trees {
		t.info = s.generation(t.info, t.info.GetId())
	}
	return accepted()
}

// generation returns a tree with the generation of this incarnation. The roots of any
// other incarnation have another generation, even if it has the same number.
func (s *state) generation(p *pb.PutTree, id string) *pb.PutTree {
	return &pb.PutTree{Name: p.GetName(), Id: id, Generation: max(p.GetGeneration(), uint64(s.incarnation))}
}

// found makes the founder the only member and deletes all targets. A cluster that
// was made from a backup, perhaps in a laboratory, must not push old files to the
// targets of the original cluster, or lock that cluster out.
func (s *state) found(b *pb.BeginIncarnation, now int64) *pb.Outcome {
	old := s.members
	s.members = make(map[string]*pb.Member)
	if o := s.admissible(b.GetFounder()); o != nil {
		s.members = old
		return o
	}
	for id := range old {
		if id != b.GetFounder().GetId() {
			s.removed[id] = true
			s.leave(id)
		}
	}
	s.targets.byName = make(map[string]*pb.SnapshotTarget)
	s.setMember(b.GetFounder(), now)
	return nil
}

// Begin applies the first command of a new incarnation to a state from a log or a
// backup. self becomes its only voter.
func (m *Machine) Begin(b *pb.BeginIncarnation, self string, now int64) error {
	before := m.Members()
	out := m.Apply(&pb.Command{Format: m.Format(), TimeNs: now, Do: &pb.Command_BeginIncarnation{BeginIncarnation: b}})
	if err := OutcomeErr(out); err != nil {
		return err
	}
	m.nameAuthors(before)
	m.SetVoters([]string{self})
	m.promoted(self)
	return nil
}

// maxStarts bounds the list of incarnations, because each handshake carries it.
const maxStarts = 100

// Starts lists where the latest incarnations began, the oldest first. It is empty if the present one is not recorded.
func (m *Machine) Starts() []*pb.IncarnationStart {
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := len(m.starts); n == 0 || m.starts[n-1].GetIncarnation() != uint64(m.incarnation) {
		return nil
	}
	return m.starts
}

// Branch is Begin, and records the start. It adds the parent and its files to start. founder is set for a backup.
func (m *Machine) Branch(start *pb.IncarnationStart, founder *pb.Member, now int64) error {
	earlier := m.Starts()
	revision, files := m.FilesDigest()
	start.Parent, start.Revision, start.Files = uint64(m.Incarnation()), uint64(revision), files[0]
	if err := m.Begin(&pb.BeginIncarnation{Incarnation: start.GetIncarnation(), Founder: founder}, start.GetFounder(), now); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.starts = append(slices.Clone(earlier[max(0, len(earlier)+1-maxStarts):]), start)
	return nil
}
