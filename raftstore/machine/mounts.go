package machine

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// mountsFormat is the format in which nodes report the other nodes that they see
// on a mount, and mounts have stewards.
const mountsFormat feature = 2

// maxSeen bounds the nodes that one report lists as seen, and as missing.
const maxSeen = 256

// treeRoots holds the reports about the roots of one tree. Frozen states share the messages, so those are
// replaced and never changed.
type treeRoots struct {
	sightings map[string]*pb.PutSighting // by node
	mounts    []*pb.SnapshotMount        // by id
	epochs    uint64                     // the newest epoch of any steward; it never decreases, also when a mount ends
}

func (p *treeRoots) clone() treeRoots {
	return treeRoots{sightings: maps.Clone(p.sightings), mounts: slices.Clone(p.mounts), epochs: p.epochs}
}

// Member returns the name of a member, and false if there is no member with that
// id.
func (m *Machine) Member(id cluster.NodeID) (name string, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p, ok := m.members[string(id)]
	return p.GetName(), ok
}

// Removed reports whether the node was a member and was removed.
func (m *Machine) Removed(id cluster.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.removed[string(id)]
}

// Shares returns the replicated state of the roots of a tree.
func (m *Machine) Shares(name string) cluster.Shares {
	m.mu.Lock()
	defer m.mu.Unlock()
	var out cluster.Shares
	t, ok := m.trees[name]
	if !ok {
		return out
	}
	for _, node := range slices.Sorted(maps.Keys(t.places.sightings)) {
		out.Sightings = append(out.Sightings, toSighting(t.places.sightings[node]))
	}
	for _, mt := range t.places.mounts {
		members := lists.Map(mt.GetMembers(), func(id string) cluster.NodeID { return cluster.NodeID(id) })
		out.Mounts = append(out.Mounts, cluster.Mount{ID: mt.GetId(), Members: members, Steward: cluster.NodeID(mt.GetSteward()), Epoch: mt.GetEpoch()})
	}
	return out
}

func toSighting(p *pb.PutSighting) cluster.MountReport {
	return cluster.MountReport{
		Node: cluster.NodeID(p.GetNode()), Nonce: p.GetNonce(), Sees: toSeen(p.GetSees()), Misses: toSeen(p.GetMisses()),
		Storage: p.GetStorage(), Joiner: p.GetJoiner(), Mount: p.GetMount(),
	}
}

func toSeen(in []*pb.SeenNonce) []cluster.NodeNonce {
	return lists.Map(in, func(s *pb.SeenNonce) cluster.NodeNonce {
		return cluster.NodeNonce{Node: cluster.NodeID(s.GetNode()), Nonce: s.GetNonce()}
	})
}

// FromSighting returns the command for a node's report about the root of a tree.
func FromSighting(tree string, g cluster.MountReport) *pb.PutSighting {
	seen := func(in []cluster.NodeNonce) []*pb.SeenNonce {
		return lists.Map(in, func(s cluster.NodeNonce) *pb.SeenNonce { return &pb.SeenNonce{Node: string(s.Node), Nonce: s.Nonce} })
	}
	return &pb.PutSighting{
		Node: string(g.Node), Tree: tree, Nonce: g.Nonce, Sees: seen(g.Sees), Misses: seen(g.Misses),
		Storage: g.Storage, Joiner: g.Joiner, Mount: g.Mount,
	}
}

// putSighting stores a node's report about its root, and updates which nodes
// share a mount.
func (s *state) putSighting(p *pb.PutSighting) *pb.Outcome {
	if o := s.sightingFits(p); o != nil {
		return o
	}
	t := s.trees[p.GetTree()]
	if p.GetNonce() == "" {
		delete(t.places.sightings, p.GetNode())
	} else {
		t.places.sightings[p.GetNode()] = p
	}
	t.places.regroup(p.GetNode())
	return accepted()
}

// sightingFits returns nil if the report is valid, and otherwise the refusal.
func (s *state) sightingFits(p *pb.PutSighting) *pb.Outcome {
	badly := func(list []*pb.SeenNonce) bool {
		return len(list) > maxSeen || slices.ContainsFunc(list, func(n *pb.SeenNonce) bool { return !validName(n.GetNode()) || !validName(n.GetNonce()) })
	}
	switch {
	case !s.has(mountsFormat):
		return refuse(CodeFormat, "the log's format is too old for shared mounts: upgrade the members that `gatesync status` names")
	case s.members[p.GetNode()] == nil:
		return refuse(CodeNotMember, "node %q is not, or no longer, a member of this cluster", p.GetNode())
	case s.trees[p.GetTree()] == nil:
		return refuse(CodeUnknownTree, "the cluster has no tree %q; see gatesync status for its trees", p.GetTree())
	case !validText(p.GetNonce()) || !validName(p.GetMount()) || len(p.GetMount()) > 64 || !validText(p.GetStorage()) || badly(p.GetSees()) || badly(p.GetMisses()):
		return refuse(CodeMalformed, "a malformed sighting of tree %q", p.GetTree())
	}
	return nil
}

// putSteward makes a member of a mount its steward. It refuses a command that
// names an epoch that has ended.
func (s *state) putSteward(p *pb.PutSteward) *pb.Outcome {
	t := s.trees[p.GetTree()]
	if !s.has(mountsFormat) || t == nil {
		return refuse(CodeUnknownTree, "the cluster has no tree %q; see gatesync status for its trees", p.GetTree())
	}
	at := slices.IndexFunc(t.places.mounts, func(m *pb.SnapshotMount) bool { return m.GetId() == p.GetMount() })
	if at < 0 {
		return refuse(CodeMount, "tree %q has no mount %s", p.GetTree(), p.GetMount())
	}
	old := t.places.mounts[at]
	if old.GetEpoch() != p.GetEpoch() || !slices.Contains(old.GetMembers(), p.GetNode()) {
		return refuse(CodeMount, "mount %s of tree %q has epoch %d and the members %v", old.GetId(), p.GetTree(), old.GetEpoch(), old.GetMembers())
	}
	t.places.epochs++
	t.places.mounts[at] = &pb.SnapshotMount{
		Tree: p.GetTree(), Id: old.GetId(), Members: old.GetMembers(), Steward: p.GetNode(), Epoch: t.places.epochs,
	}
	return accepted()
}

// leave deletes a member's reports and ends its work as a steward or pusher.
func (s *state) leave(node string) {
	s.targets.leave(node)
	for _, t := range s.trees {
		t.leaveRollout(node)
		if t.places.sightings[node] != nil {
			delete(t.places.sightings, node)
			t.places.regroup("")
		}
	}
}

// groups lists the nodes that share a directory. Each group is connected by pairs
// of nodes that see each other. A node that sees no other node, and that others
// need not know, is in no group.
func (p *treeRoots) groups() (out [][]string) {
	nodes := slices.Sorted(maps.Keys(p.sightings))
	in := map[string]bool{}
	for _, first := range nodes {
		if in[first] {
			continue
		}
		group := []string{first}
		in[first] = true
		for i := 0; i < len(group); i++ {
			a := toSighting(p.sightings[group[i]])
			for _, other := range nodes {
				if !in[other] && cluster.SameDirectory(a, toSighting(p.sightings[other])) {
					in[other] = true
					group = append(group, other)
				}
			}
		}
		if g := p.sightings[first]; len(group) > 1 || len(g.GetSees()) > 0 || g.GetStorage() == "direct" {
			slices.Sort(group)
			out = append(out, group)
		}
	}
	return out
}

// regroup makes a mount of each group. A mount continues, with its id and epoch,
// in the group that has most of its members. If two groups have equally many, it
// continues in the group of its steward, and otherwise in that of the node that
// reported last, because that node is alive. All other groups become new mounts.
func (p *treeRoots) regroup(spoke string) {
	type pair struct {
		group, old, shared int
		steward, spoke     bool
	}
	groups := p.groups()
	var pairs []pair
	for g, group := range groups {
		for o, old := range p.mounts {
			shared := len(lists.Filter(group, func(id string) bool { return slices.Contains(old.GetMembers(), id) }))
			if shared > 0 {
				pairs = append(pairs, pair{g, o, shared, slices.Contains(group, old.GetSteward()), slices.Contains(group, spoke)})
			}
		}
	}
	rank := map[bool]int{true: 0, false: 1}
	slices.SortStableFunc(pairs, func(a, b pair) int {
		x, y := p.mounts[a.old], p.mounts[b.old]
		return cmp.Or(cmp.Compare(b.shared, a.shared), rank[a.steward]-rank[b.steward], rank[a.spoke]-rank[b.spoke],
			cmp.Compare(y.GetEpoch(), x.GetEpoch()), cmp.Compare(x.GetId(), y.GetId()), cmp.Compare(a.group, b.group))
	})
	made := make([]*pb.SnapshotMount, len(groups))
	used := map[int]bool{}
	for _, c := range pairs {
		if made[c.group] != nil || used[c.old] {
			continue
		}
		used[c.old] = true
		old := p.mounts[c.old]
		m := &pb.SnapshotMount{Tree: old.GetTree(), Id: old.GetId(), Members: groups[c.group], Steward: old.GetSteward(), Epoch: old.GetEpoch()}
		if !c.steward {
			m.Steward = ""
		}
		made[c.group] = m
	}
	ids := lists.SetOf(made, (*pb.SnapshotMount).GetId) // "" for those that are still nil; it is no valid id
	for g, group := range groups {
		if made[g] != nil {
			continue
		}
		first := p.sightings[group[0]]
		id := first.GetMount()
		for n := 1; ids[id]; n++ { // another group continues the mount with this id
			id = fmt.Sprintf("%s.%d", first.GetMount(), n)
		}
		ids[id] = true
		made[g] = &pb.SnapshotMount{Tree: first.GetTree(), Id: id, Members: group, Epoch: p.epochs}
	}
	slices.SortFunc(made, func(a, b *pb.SnapshotMount) int { return cmp.Compare(a.GetId(), b.GetId()) })
	p.mounts = made
}

// writePlaces writes the reports and mounts of all trees.
func (f *Frozen) writePlaces(w snapshotWriter) {
	for _, name := range slices.Sorted(maps.Keys(f.trees)) {
		p := f.trees[name].places
		for _, node := range slices.Sorted(maps.Keys(p.sightings)) {
			w.put(&pb.SnapshotRecord{Of: &pb.SnapshotRecord_Sighting{Sighting: p.sightings[node]}})
		}
		for _, m := range p.mounts {
			w.put(&pb.SnapshotRecord{Of: &pb.SnapshotRecord_Mount{Mount: m}})
		}
	}
}

func (r *stateRestorer) addSighting(p *pb.PutSighting) error {
	if o := r.sightingFits(p); o != nil {
		return errors.New(o.GetMessage())
	}
	pl := &r.trees[p.GetTree()].places
	if p.GetNonce() == "" || pl.sightings[p.GetNode()] != nil {
		return errors.New("a malformed sighting")
	}
	pl.sightings[p.GetNode()] = p
	return nil
}

// addMount relies on the order of a snapshot: reports come before mounts, and
// mounts are sorted by id.
func (r *stateRestorer) addMount(m *pb.SnapshotMount) error {
	t := r.trees[m.GetTree()]
	if !r.has(mountsFormat) || t == nil || !validName(m.GetId()) || !validText(m.GetSteward()) || len(m.GetMembers()) == 0 {
		return errors.New("a malformed mount")
	}
	if slices.ContainsFunc(m.GetMembers(), func(id string) bool { return t.places.sightings[id] == nil }) {
		return errors.New("a mount with a member that says nothing of it")
	}
	if m.GetSteward() != "" && !slices.Contains(m.GetMembers(), m.GetSteward()) {
		return errors.New("a mount whose steward is not on it")
	}
	if n := len(t.places.mounts); n > 0 && t.places.mounts[n-1].GetId() >= m.GetId() {
		return errors.New("mounts out of order")
	}
	if m.GetEpoch() > t.places.epochs {
		return errors.New("a mount of an epoch that has not begun")
	}
	t.places.mounts = append(t.places.mounts, m)
	return nil
}
