package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// nodeFileFormat is the newest node.json that this program understands.
const nodeFileFormat = 1

// NodeFile is node.json. It says which node this is. Init and join write it last, and a
// data directory without it has no node.
type NodeFile struct {
	Format  int            `json:"format"`
	Node    cluster.NodeID `json:"node"`
	Name    string         `json:"name"`
	Cluster string         `json:"cluster"`
	// Address and Epoch were announced last. A new address gets a greater epoch.
	Address string     `json:"address"`
	Epoch   uint64     `json:"address_epoch"`
	Joiner  bool       `json:"joiner"` // came into an existing cluster
	Adopt   bool       `json:"adopt"`  // replicates the files that its trees had before the join
	Trees   []TreeFile `json:"trees"`

	// Incarnation is the incarnation of the cluster to which this node belongs; if absent,
	// the first one. YieldTo is another one in which the node rejoins at its next start.
	Incarnation cluster.Incarnation `json:"incarnation,omitempty"`
	YieldTo     cluster.Incarnation `json:"yield_to,omitempty"`
	// KeepTrees is set if no operator has chosen the files of YieldTo, so that the node keeps its records and its changes.
	KeepTrees bool `json:"keep_trees,omitempty"`
	// Overruled is a pair's takeover that this node has left for the former incarnation, and never follows again.
	Overruled cluster.Incarnation `json:"overruled,omitempty"`
	// Seeds are those of the daemon's last start. They are nil if that is unknown.
	Seeds []string `json:"seeds,omitzero"`
	// Starts counts the starts of this data directory.
	Starts uint64 `json:"starts,omitempty"`
	// HasLog is set once the node has opened its log. From then on the log must exist.
	HasLog bool `json:"has_log,omitempty"`
	// Follower is set if this node was an observer as of the log's entry FollowerAt, or if
	// that is 0, when it joined. Once the log is read up to there, only the log counts.
	Follower   bool   `json:"follower,omitempty"`
	FollowerAt uint64 `json:"follower_at,omitempty"`
	// Store is the blob store that was complete last.
	Store string `json:"store,omitempty"`
	// Rebuilding says why the node abandoned its state, until it has rebuilt it from the cluster.
	Rebuilding string `json:"rebuilding,omitempty"`
	// HasLostLog is only read. 1.7.0 sets it until the changes that only its abandoned log has are committed again.
	HasLostLog bool `json:"has_lost_log,omitempty"`
	// AbandonedLast is the highest index of any abandoned log. The other members remember it, and
	// would take a shorter log for an old copy of the data directory.
	AbandonedLast uint64 `json:"abandoned_last,omitempty"`
	// GatewayRole counts unless the settings have gateway_role. It is absent if an older version made the node.
	GatewayRole string `json:"gateway_role,omitempty"`
	// FormerAddresses are those of the Raft members in the backup from which this node restored the cluster.
	FormerAddresses []string `json:"former_addresses,omitempty"`
	// Wish and Standby are the node's latest values in the log. It returns with them after it was forgotten.
	Wish    cluster.Role `json:"wish,omitempty"`
	Standby bool         `json:"standby,omitempty"`
	// TakenName is the name in the settings, if another member had it when the node returned.
	TakenName string `json:"taken_name,omitempty"`
	// Left is set from the moment at which the node leaves until it is a member again.
	Left bool `json:"left,omitempty"`
	// WasOutside is set from a return after leaving or a removal until the next start has noted that in the trees' records.
	WasOutside bool `json:"was_outside,omitempty"`
	// FirstCA is the fingerprint of the cluster's CA when init or a first join made the node. It may be absent.
	FirstCA string `json:"first_ca,omitempty"`
}

// TreeFile holds the values that the marker of a tree's root must have.
type TreeFile struct {
	Name       string `json:"name"`
	ID         string `json:"id"`
	Generation uint64 `json:"generation"`
	// Made is set if this node added the tree to the cluster. Then the files in its
	// directory are the tree's content.
	Made bool `json:"made"`
	// New is set until the cluster knows the tree.
	New bool `json:"new,omitempty"`
	// KeepFrom is the first generation whose markers and records are this node's own. If it is
	// absent, only those of Generation are.
	KeepFrom uint64 `json:"keep_from,omitempty"`
	// Returned is set if the cluster was recovered without this node and the node has
	// rejoined, or if the node has abandoned its state. Files that only this node has are then kept as conflicts.
	Returned bool `json:"returned,omitempty"`
}

// check rejects values that gatesync never writes, because tree names become file names.
func (f *NodeFile) check() error {
	if f.Format > nodeFileFormat {
		return nil // a newer program wrote it, which another error says
	}
	if !cluster.IsNodeID(string(f.Node)) || f.Cluster == "" {
		return fmt.Errorf("it names node %q of cluster %q", cluster.Excerpt(string(f.Node)), cluster.Excerpt(f.Cluster))
	}
	for _, t := range f.Trees {
		if !cluster.IsName(t.Name) {
			return fmt.Errorf("it names a tree %q", cluster.Excerpt(t.Name))
		}
	}
	return nil
}

func (f *NodeFile) Tree(name string) (*TreeFile, bool) {
	for i := range f.Trees {
		if f.Trees[i].Name == name {
			return &f.Trees[i], true
		}
	}
	return nil, false
}

func (d Dir) ReadNode() (NodeFile, error) {
	var f NodeFile
	err := ReadJSON(d.NodePath(), &f)
	if errors.Is(err, fs.ErrNotExist) {
		if d.wasUsed() {
			return f, &PartError{DataDir: string(d), Part: "node.json"}
		}
		return f, fmt.Errorf("%s contains no node: run `gatesync up` first: %w", string(d), err)
	}
	if errors.Is(err, ErrDamaged) {
		return f, fmt.Errorf("node.json cannot be read: %w. Restore the file from a backup; or "+cluster.ReplaceSelf, err)
	}
	if err != nil {
		return f, fmt.Errorf("read node.json: %w", err)
	}
	if err := f.check(); err != nil {
		return f, fmt.Errorf("%s is damaged (%w): restore it from a backup; or "+cluster.ReplaceSelf, d.NodePath(), err)
	}
	if f.Format > nodeFileFormat {
		return f, fmt.Errorf("%s has format %d, this program knows %d: upgrade it", d.NodePath(), f.Format, nodeFileFormat)
	}
	return f, nil
}

// wasUsed reports whether a daemon has ever run in the directory, even if parts of it are
// missing.
func (d Dir) wasUsed() bool {
	if _, err := os.Stat(d.SeenPath()); err == nil {
		return true
	}
	records, err := vfs.GlobDir(d.Path("trees"), "*.db")
	return err == nil && len(records) > 0
}

func (d Dir) WriteNode(f NodeFile) error {
	f.Format = nodeFileFormat
	return d.orSpare(func() error { return WriteJSON(d.NodePath(), f) })
}

// CurrentIncarnation returns the incarnation of the cluster that this node belongs to.
func (f *NodeFile) CurrentIncarnation() cluster.Incarnation {
	return max(f.Incarnation, cluster.FirstIncarnation)
}

// ContinueInto moves this node to the next incarnation. Its roots and records stay valid.
func (f *NodeFile) ContinueInto(to cluster.Incarnation) {
	f.Incarnation, f.FollowerAt = to, 0
	for i := range f.Trees {
		if t := &f.Trees[i]; !t.New {
			t.KeepFrom = cmp.Or(t.KeepFrom, t.Generation)
			t.Generation = max(t.Generation, uint64(to))
		}
	}
}
