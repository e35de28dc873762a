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
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/relocate"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/content"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/members"
	"github.com/gatesync/gatesync/node/trees"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/vfs"
)

// Opener opens the trees of the settings and runs them.
type Opener struct {
	Config  config.Config
	File    datadir.NodeFile
	Record  *datadir.Record
	Ahead   Ahead
	Guard   *datadir.OverlapGuard
	Ignores map[string]*manifest.Ignore // by tree, for Start; it compiles those that are missing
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

	// Movers gets the Mover of each tree once that is open. It may be nil.
	Movers *relocate.Movers
	// Alive reports whether another member runs. nil means that all do.
	Alive func(cluster.NodeID) bool

	// Watch makes the context for the loop of a tree that Apply starts. It may be nil.
	Watch func(ctx context.Context, tree string) (loop context.Context, done func())

	mu      sync.Mutex
	runners map[string]*treeRunner // the newest of each tree, also of a removed one
	added   chan *treeRunner       // from Apply to Run
	ended   chan struct{}          // closed when Run ends
}

// Start opens every tree and passes a function to run that works on it until its context
// ends. The cluster has to learn of a new tree first. Until then the other trees work
// already.
func (o *Opener) Start(run func(tree string, fn func(context.Context) error)) error {
	if err := o.detachAbsent(); err != nil {
		return err
	}
	o.setUp()
	o.Trees.Want(o.Config.Trees)
	for _, t := range o.Config.Trees {
		r, err := o.newRunner(t, o.Config.Guard)
		if err != nil {
			return err
		}
		r.atStart, r.ignore = true, cmp.Or(o.Ignores[t.Name], r.ignore)
		o.mu.Lock()
		o.runners[t.Name] = r
		o.mu.Unlock()
		work, err := r.begin()
		if err != nil {
			return err
		}
		run(t.Name, func(ctx context.Context) error { return r.serve(ctx, work) })
	}
	return nil
}

// setUp makes what the zero value lacks.
func (o *Opener) setUp() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.runners == nil {
		o.runners, o.added, o.ended = map[string]*treeRunner{}, make(chan *treeRunner), make(chan struct{})
	}
}

// Hurry makes all trees give up on mounts that hang. Call it before the trees stop, because
// they stop one after another.
func (o *Opener) Hurry() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range o.runners {
		r.gate.Load().Hurry()
	}
}

// makeRoot makes the directory of a tree that is gone, with those above it.
func makeRoot(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.Mkdir(path, 0o755)
}

// makeMissingRoot makes the directory of a tree on a new volume. If that fails, the root is reported as lost.
func (o *Opener) makeMissingRoot(tree, path string, gate *vfs.Gate) {
	_, err := vfs.Pass(gate, "mkdir", func() (struct{}, error) { return struct{}{}, makeRoot(path) }, nil)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		o.Logger.Warn("cannot make the tree's directory", "tree", tree, "err", err)
	}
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
