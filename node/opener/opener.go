package opener

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/content"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/members"
	"github.com/gatesync/gatesync/node/trees"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
	"github.com/gatesync/gatesync/vfs"
)

// Opener opens the trees of the settings and runs them.
type Opener struct {
	Config  config.Config
	File    datadir.NodeFile
	Record  *datadir.Record
	Ahead   Ahead
	Guard   *datadir.OverlapGuard
	Ignores map[string]*manifest.Ignore // by tree
	BootID  string                      // of this boot of the machine
	DryRun  bool                        // open the trees and do nothing with them
	Log     *raftstore.Store
	Members *members.Members
	Counted *CountedLog
	Blobs   *content.Store
	Carrier *content.Carrier
	Trees   *trees.Set // each tree is added here once it is open
	Logger  *slog.Logger
	// Launcher starts hooks with their own mounts and rights. It may be empty.
	Launcher string

	gates []*vfs.Gate // one for each tree's path
}

// Start opens every tree and passes a function to run that works on it until its context
// ends. The cluster has to learn of a new tree first. Until then the other trees work
// already.
func (o *Opener) Start(run func(tree string, fn func(context.Context) error)) error {
	for _, t := range o.Config.Trees {
		gate := vfs.NewGate(t.Path)
		o.gates = append(o.gates, gate)
		f, known := o.Record.Tree(t.Name)
		if !known || f.New {
			run(t.Name, func(ctx context.Context) error {
				f, err := o.agree(ctx, t.Name)
				if err != nil {
					return err
				}
				return o.openAndRun(ctx, t, f, gate)
			})
			continue
		}
		if mount, err := gate.Mount(); err != nil || !mount.Local() { // it may hang, and must not delay the start
			run(t.Name, func(ctx context.Context) error { return o.openAndRun(ctx, t, f, gate) })
			continue
		}
		tree, err := o.open(t, f, gate)
		if err != nil {
			return err
		}
		run(t.Name, func(ctx context.Context) error { return o.runTree(ctx, tree) })
	}
	return nil
}

// Hurry makes all trees give up on mounts that hang. Call it before the trees stop, because
// they stop one after another.
func (o *Opener) Hurry() {
	for _, g := range o.gates {
		g.Hurry()
	}
}

func (o *Opener) openAndRun(ctx context.Context, t config.Tree, f datadir.TreeFile, gate *vfs.Gate) error {
	defer context.AfterFunc(ctx, gate.Hurry)()
	tree, err := o.open(t, f, gate)
	if err != nil {
		return err
	}
	return o.runTree(ctx, tree)
}

// open opens a tree. It uses the gate of the tree's path, so that a mount that hangs does
// not delay other trees.
func (o *Opener) open(t config.Tree, f datadir.TreeFile, gate *vfs.Gate) (*trees.Tree, error) {
	var mask uint32
	if t.ModeMask != 0 {
		mask = worktree.DefaultModeMask &^ uint32(t.ModeMask)
	}
	edits, err := manifest.ParseEdits(o.Config.Direction(t))
	if err != nil {
		return nil, fmt.Errorf("tree %s: %w", t.Name, err)
	}
	uid, gid, err := config.ParseOwner(t.Owner)
	if err != nil {
		return nil, fmt.Errorf("tree %s: owner %q: %w", t.Name, t.Owner, err)
	}
	var earlier func(manifest.Path) []manifest.Entry
	if manifest.Refuses(t.Preset) {
		earlier = (&versionHistory{tree: t.Name, log: o.Log}).Earlier
	}
	self, mounts := string(o.File.Node), &treeMounts{tree: t.Name, log: o.Log}
	released, err := o.release(t)
	if err != nil {
		return nil, err
	}
	clusterWins := o.Config.ClusterWins && t.Storage != syncer.StorageDirect && !o.DryRun
	if clusterWins {
		o.makeMissingRoot(t, gate)
	}
	sy, err := syncer.Open(syncer.Config{
		Config: worktree.Config{
			Tree: t.Name, ClusterID: o.File.Cluster, TreeID: f.ID,
			Generation: f.Generation, Since: f.KeepFrom, Aside: f.Returned, Joiner: !f.Made, Edits: edits, ClusterWins: clusterWins,
			Unmarked: func() bool { return o.Log.Format() >= machine.UnattendedFormat }, KeepMarker: t.Storage == syncer.StorageDirect,
			OpenRoot: func() (vfs.FS, error) {
				return o.Guard.OpenRoot(t.Name, gate, t.Path, vfs.Options{Node: self, Owner: vfs.Owner{UID: uid, GID: gid}})
			},
			Records: datadir.Dir(o.Config.DataDir).Records(t.Name), Ahead: o.Ahead[t.Name], Blobs: o.Blobs,
			Ignore: o.Ignores[t.Name], ModeMask: mask, Reserve: int64(o.Config.FreeReserve),
			Earlier: earlier, Evidence: evidenceOf(cmp.Or(o.Config.GatewayRole, o.File.GatewayRole), edits),
			InHistory: mounts.InHistory, BootID: o.BootID, Logger: o.Logger,
		},
		Self: self, Carrier: o.Carrier, Log: released, Check: checkOf(released),
		MakeRoot: func() error { return makeRoot(t.Path) },
		Loop: loop.Config{
			Adopt:     o.File.Adopt,
			Order:     manifest.OrderOf(t.Preset),
			MaxDelete: manifest.DeleteLimit{Count: o.Config.Guard.MaxDelete.Count, Percent: o.Config.Guard.MaxDelete.Percent},
		},
		Mounts: mounts, Storage: t.Storage, Nudge: t.Nudge,
		ScanInterval: o.Config.Scan.Std(),
	})
	if err != nil {
		return nil, err
	}
	tree := &trees.Tree{Config: t, Syncer: sy, Gate: gate, Release: released, Deployer: o.deployer(t, released, sy)}
	o.Trees.Add(tree)
	return tree, nil
}

// makeRoot makes the directory of a tree that is gone, with those above it.
func makeRoot(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.Mkdir(path, 0o755)
}

// makeMissingRoot makes the directory of a tree on a new volume. If that fails, the root is reported as lost.
func (o *Opener) makeMissingRoot(t config.Tree, gate *vfs.Gate) {
	_, err := vfs.Pass(gate, "mkdir", func() (struct{}, error) { return struct{}{}, makeRoot(t.Path) }, nil)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		o.Logger.Warn("cannot make the tree's directory", "tree", t.Name, "err", err)
	}
}

// runTree runs a tree until ctx ends. In a dry run the tree is only open.
func (o *Opener) runTree(ctx context.Context, t *trees.Tree) error {
	defer context.AfterFunc(ctx, t.Gate.Hurry)()
	var err error
	if o.DryRun {
		<-ctx.Done()
	} else {
		err = runReleased(ctx, t)
	}
	return errors.Join(err, t.Syncer.Close())
}

// agree waits until the cluster knows a tree, and returns the values for the marker of its
// root. The first node that proposes the tree creates it. All other nodes join it.
func (o *Opener) agree(ctx context.Context, name string) (datadir.TreeFile, error) {
	mine := datadir.TreeFile{Name: name, ID: cluster.NewTreeID(), Generation: 1}
	if f, ok := o.Record.Tree(name); ok {
		mine = f
	}
	said := false
	for {
		for _, t := range o.Log.Trees() {
			// A tree that has forgotten its past must not follow a log that is still being read.
			if t.Name != name || mine.Returned && !o.Members.LogRead() {
				continue
			}
			if err := o.awaitFormat(ctx); err != nil {
				return mine, err
			}
			agreed := datadir.TreeFile{
				Name: name, ID: t.ID, Generation: t.Generation,
				Made: t.ID == mine.ID && !mine.Returned, Returned: mine.Returned,
			}
			return agreed, o.Record.SaveTree(agreed)
		}
		// A node that has rejoined does not propose trees, because it knows only those of
		// an earlier incarnation.
		err := errUnknownTree
		if !mine.Returned {
			err = o.putTree(ctx, mine)
		}
		if err != nil {
			if mine.Returned && o.Members.LogRead() && !said {
				said = true
				o.Logger.Warn("the recovered cluster does not know a tree of this node, which leaves it alone: to have it again, add it to gatesync.yaml of another member first", "tree", name)
			}
			o.Logger.Debug("cannot add the tree to the cluster yet", "tree", name, "err", err)
			select {
			case <-ctx.Done():
				return mine, ctx.Err()
			case <-time.After(agreePause(err)):
			}
		}
	}
}

// awaitFormat waits while the leader is about to raise the log to the format in which trees need no
// marker file. Otherwise the first tree of a new cluster would have one for a moment.
func (o *Opener) awaitFormat(ctx context.Context) error {
	changed, stop := o.Log.Watch()
	defer stop()
	older := func(m cluster.Member) bool { return m.Format < machine.UnattendedFormat }
	timeout := time.NewTimer(formatTimeout)
	defer timeout.Stop()
	for o.Log.Format() < machine.UnattendedFormat && !slices.ContainsFunc(o.Log.Members(), older) {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-timeout.C:
			return nil
		case <-changed:
		}
	}
	return nil
}

// formatTimeout bounds awaitFormat. A tree that gets a marker file after that loses it later.
const formatTimeout = 10 * time.Second

// agreePause returns the pause before the next attempt to propose a tree. It is longer
// after a refusal, because each refused command still takes room in the log.
func agreePause(err error) time.Duration {
	var refused *machine.OutcomeError
	if errors.As(err, &refused) {
		return 5 * time.Second
	}
	return 200 * time.Millisecond
}

var errUnknownTree = errors.New("the recovered cluster does not know this tree")

func (o *Opener) putTree(ctx context.Context, f datadir.TreeFile) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	out, err := o.Log.Do(ctx, &pb.Command{Do: &pb.Command_PutTree{PutTree: &pb.PutTree{Name: f.Name, Id: f.ID, Generation: f.Generation}}})
	if err != nil {
		return err
	}
	if err := machine.OutcomeErr(out); err != nil {
		return fmt.Errorf("tree %s: %w", f.Name, err)
	}
	o.Logger.Info("the cluster has a new tree", "tree", f.Name, "id", f.ID)
	return nil
}
