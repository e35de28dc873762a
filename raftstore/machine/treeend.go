package machine

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// TreesOf returns the trees that a member has named, or nil. The caller must not change them.
func (m *Machine) TreesOf(node string) *pb.MemberTrees {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.members[node].GetTrees()
}

// Ended reports whether the tree with this id has ended. Another tree may have its name by now.
func (m *Machine) Ended(name, id string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.trees[name]
	return t != nil && (t.ended || t.info.GetId() != id && t.info.GetId() != manifest.FirstTreeID(t.info.GetId()))
}

// putMemberTrees records the trees of a member, and ends those that it was the last to have.
func (s *state) putMemberTrees(p *pb.MemberTrees, now int64) *pb.Outcome {
	old := s.members[p.GetNode()]
	switch {
	case !s.has(TreeEndsFormat):
		return refuse(CodeFormat, "members name their trees from format %d on", TreeEndsFormat)
	case old == nil:
		return refuse(CodeNotMember, "%q is no member of this cluster", p.GetNode())
	}
	changed := proto.CloneOf(old) // a frozen snapshot may hold the old one
	changed.Trees = &pb.MemberTrees{Names: lists.Filter(p.GetNames(), validName)}
	if s.has(GatewayTreesFormat) && p.GetGateways() != nil {
		changed.Trees.Gateways = &pb.TreeNames{Names: lists.Filter(p.GetGateways().GetNames(), validName)}
	}
	s.members[p.GetNode()] = changed
	for _, name := range old.GetTrees().GetNames() {
		if t := s.trees[name]; t != nil && !t.ended && !s.inUse(name) {
			s.endTree(t, changed, now)
		}
	}
	return accepted()
}

// inUse reports whether a member has a tree, or may have it.
func (s *state) inUse(tree string) bool {
	for _, m := range s.members {
		if m.GetTrees() == nil && !m.GetWitness() || slices.Contains(m.GetTrees().GetNames(), tree) {
			return true
		}
	}
	return false
}

// endTree commits the deletion of all paths, so that only the history has their content. The rules stay, because the
// same directory may be added again, with the secrets that they ignore.
func (s *state) endTree(t *tree, by *pb.Member, now int64) {
	var changes []manifest.Change
	for p, n := range t.nodes.All {
		changes = append(changes, manifest.Change{Path: p, Expect: n.Revision})
	}
	about := manifest.Commit{Time: now, Message: "the tree has ended, because its last node has removed it"}
	s.commitApplied(t, s.applied(t, by.GetId(), changes), "gatesync", about)
	t.ended, t.rollout = true, nil
	t.importer = ""
}
