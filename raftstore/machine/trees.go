package machine

import (
	"maps"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// maxTrees bounds the number of trees.
const maxTrees = 1024

// TreeInfo names a tree.
type TreeInfo struct {
	Name       string
	ID         string
	Generation uint64 // of the root markers; a root with an older marker is treated as that of a joiner
}

// tree is the committed manifest of one tree.
type tree struct {
	info  *pb.PutTree
	nodes *manifest.Manifest
	// shared is a clone of nodes that readers got since the last write. All
	// readers of one revision share one clone.
	shared *manifest.Manifest
	places treeRoots
	ended  bool // it is empty, and only its history is of use
	// importer is manifest.View.Importer. It outlasts that node's membership, because the files are still missing then.
	importer string
	// rollout is set while not all nodes may take the newest revisions. rolloutEpochs is the
	// newest epoch of any rollout of the tree.
	rollout       *manifest.Rollout
	rolloutEpochs uint64
}

// share returns an immutable copy of the manifest. The caller holds the machine's
// lock, because the original must not be written during the copy.
func (t *tree) share() *manifest.Manifest {
	if t.shared == nil {
		t.shared = t.nodes.Clone()
	}
	return t.shared
}

// View returns a tree as committed, and false if the cluster has no such tree.
func (m *Machine) View(name string) (manifest.View, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t, ok := m.trees[name]
	if !ok {
		return manifest.View{}, false
	}
	return manifest.View{Tree: name, Revision: m.revision, Manifest: t.share(), Rollout: t.rollout, Importer: t.importer}, true
}

// Trees lists the trees that have not ended, by name.
func (m *Machine) Trees() []TreeInfo {
	m.mu.Lock()
	defer m.mu.Unlock()
	return lists.Collect(slices.Sorted(maps.Keys(m.trees)), func(name string) (TreeInfo, bool) {
		t := m.trees[name]
		return TreeInfo{Name: name, ID: t.info.GetId(), Generation: t.info.GetGeneration()}, !t.ended
	})
}

// putTree adds a tree. A tree that exists keeps its id, and takes over only a
// newer generation.
func (s *state) putTree(p *pb.PutTree) *pb.Outcome {
	if !validName(p.GetName()) || !validName(p.GetId()) {
		return refuse(CodeMalformed, "a tree needs a name and an id of at most %d bytes", maxName)
	}
	t, ok := s.trees[p.GetName()]
	if !ok && len(s.trees) >= maxTrees {
		return refuse(CodeTooLarge, "the cluster has %d trees already", len(s.trees))
	}
	if !ok {
		places := treeRoots{sightings: map[string]*pb.PutSighting{}}
		s.trees[p.GetName()] = &tree{info: s.generation(p, p.GetId()), nodes: manifest.New(), places: places}
		return accepted()
	}
	if t.ended {
		id := manifest.FirstTreeID(t.info.GetId()) + "+" + p.GetId()
		if !validName(id) {
			return refuse(CodeMalformed, "the id of tree %s is too long", p.GetName())
		}
		t.info, t.ended = s.generation(t.info, id), false
	}
	if p.GetGeneration() > t.info.GetGeneration() {
		// Only known fields are copied, so that the machine holds nothing that a snapshot would lose.
		t.info = &pb.PutTree{Name: p.GetName(), Id: t.info.GetId(), Generation: p.GetGeneration()}
	}
	return accepted()
}
