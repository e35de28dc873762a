package datadir

import (
	"cmp"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/cluster"
)

// Record writes node.json while the node runs. Each change is on disk before the method
// returns. It is safe for concurrent use.
type Record struct {
	dir  Dir
	mu   sync.Mutex
	file NodeFile
}

// Record returns the Record of a node whose node.json was just read.
func (d Dir) Record(file NodeFile) *Record {
	file.Trees = slices.Clone(file.Trees)
	return &Record{dir: d, file: file}
}

// Tree returns the saved state of a tree, and false if the node has not had the tree yet.
func (r *Record) Tree(name string) (TreeFile, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f, ok := r.file.Tree(name); ok {
		return *f, true
	}
	return TreeFile{}, false
}

// SaveTree saves what the cluster knows about a tree.
func (r *Record) SaveTree(t TreeFile) error {
	return r.change(func(f *NodeFile) {
		if old, ok := f.Tree(t.Name); ok {
			*old = t
		} else {
			f.Trees = append(f.Trees, t)
		}
	})
}

// SaveRole saves whether this node is an observer, as of an entry of the log.
func (r *Record) SaveRole(observer bool, at uint64) error {
	return r.change(func(f *NodeFile) { f.Follower, f.FollowerAt = observer, at })
}

// SaveStore saves the id of the blob store once it has all content. A node that gives up
// its log saves nothing more.
func (r *Record) SaveStore(id string) error {
	return r.change(func(f *NodeFile) {
		if f.YieldTo == 0 {
			f.Store = id
		}
	})
}

// Yield saves that this node gives up its log and its changes, and rejoins in an incarnation that an operator has begun.
func (r *Record) Yield(to cluster.Incarnation) error {
	return r.change(func(f *NodeFile) { f.YieldTo, f.KeepTrees = to, false })
}

// Follow saves that this node gives up its log for another incarnation, and brings back what only that log has.
func (r *Record) Follow(to cluster.Incarnation) error {
	return r.change(func(f *NodeFile) { f.YieldTo, f.KeepTrees = to, true })
}

// Rebuilding returns why the node abandoned its state, and "" once it has rebuilt it.
func (r *Record) Rebuilding() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.file.Rebuilding
}

// EndRebuild saves that the node has the cluster's state again.
func (r *Record) EndRebuild() error {
	return r.change(func(f *NodeFile) { f.Rebuilding = "" })
}

// KeepRecords saves that the records of a tree, which are of an earlier generation, stay valid. The tree must be closed.
func (r *Record) KeepRecords(name string, generation uint64) error {
	return r.change(func(f *NodeFile) {
		if t, ok := f.Tree(name); ok && !t.New && generation < cmp.Or(t.KeepFrom, t.Generation) {
			t.KeepFrom = generation
		}
	})
}

// ForgetTree voids the records that a tree has of a generation. The tree must be closed.
func (r *Record) ForgetTree(name string, generation uint64) error {
	t, ok := r.Tree(name)
	dropsThemItself := generation < cmp.Or(t.KeepFrom, t.Generation)
	if !ok || dropsThemItself {
		return nil
	}

	if err := r.dir.forgetTree(&t); err != nil {
		return err
	}
	return r.SaveTree(t)
}

// ForgetAgreement voids the records of all trees, which must be closed.
func (r *Record) ForgetAgreement() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.dir.forgetAgreement(&r.file); err != nil {
		return err
	}
	return r.dir.WriteNode(r.file)
}

// HasLostChanges is Dir.HasLostChanges. No tree may be opened while it is true.
func (r *Record) HasLostChanges() bool { return r.dir.HasLostChanges() }

func (r *Record) change(with func(*NodeFile)) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	with(&r.file)
	return r.dir.WriteNode(r.file)
}
