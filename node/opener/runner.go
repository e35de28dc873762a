package opener

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/relocate"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/trees"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
	"github.com/gatesync/gatesync/vfs"
)

// treeRunner opens one tree and runs it. It closes the tree and opens it again when it moves.
// Its settings never change: for other settings, Apply replaces it with another runner.
type treeRunner struct {
	*Opener
	settings config.Tree
	mounts   *treeMounts
	requests chan reopening
	guard    config.Guard
	ignore   *manifest.Ignore
	atStart  bool // Start has made it
	isNew    bool // Apply has added the tree

	after   <-chan struct{} // done of its predecessor, or nil
	stopped chan struct{}   // closed by Apply, to end it
	done    chan struct{}   // closed when it has closed the tree for good
	tried   chan struct{}   // closed after the first attempt to open the tree, unless atStart

	// prepare sets these.
	worktree    worktree.Config // without a root and records
	rootOptions vfs.Options
	mover       *relocate.Mover

	gate atomic.Pointer[vfs.Gate] // of the root's path
	tree atomic.Pointer[trees.Tree]
}

// reopening asks to close the tree, to call between, and to open the tree again.
type reopening struct {
	between func() error
	done    chan error
}

func (o *Opener) newRunner(t config.Tree, guard config.Guard) (*treeRunner, error) {
	ignore, err := manifest.NewIgnore(cmp.Or(t.Preset, "plain"), t.Ignore)
	if err != nil {
		return nil, fmt.Errorf("tree %s: %w", t.Name, err)
	}
	return &treeRunner{
		Opener: o, settings: t, guard: guard, ignore: ignore, mounts: &treeMounts{tree: t.Name, log: o.Log}, requests: make(chan reopening),
		stopped: make(chan struct{}), done: make(chan struct{}), tried: make(chan struct{}),
	}, nil
}

// begin opens the tree if that cannot delay the start of the node, and returns the rest of the work.
func (r *treeRunner) begin() (func(context.Context) error, error) {
	f, known := r.Record.Tree(r.settings.Name)
	if !known || f.New {
		return func(ctx context.Context) error {
			if err := r.prepareAgreed(ctx); err != nil {
				return err
			}
			return r.openAndRun(ctx)
		}, nil
	}
	if err := r.prepare(f); err != nil {
		return nil, err
	}
	if r.mayHang() {
		return r.openAndRun, nil
	}
	return r.run, r.open(context.Background())
}

// prepareAgreed is prepare for a tree that the cluster may have to learn of first.
func (r *treeRunner) prepareAgreed(ctx context.Context) (err error) {
	f, known := r.Record.Tree(r.settings.Name)
	if !known || f.New {
		if f, err = r.agree(ctx, r.settings.Name); err != nil {
			return err
		}
	}
	return r.prepare(f)
}

// prepare reads the settings of a tree that the cluster knows, and where it is.
func (r *treeRunner) prepare(f datadir.TreeFile) error {
	t := r.settings
	edits, err := manifest.ParseEdits(r.Config.Direction(t))
	if err != nil {
		return fmt.Errorf("tree %s: %w", t.Name, err)
	}
	uid, gid, err := config.ParseOwner(t.Owner)
	if err != nil {
		return fmt.Errorf("tree %s: owner %q: %w", t.Name, t.Owner, err)
	}
	r.rootOptions = vfs.Options{Node: string(r.File.Node), Owner: vfs.Owner{UID: uid, GID: gid}}
	r.worktree = worktree.Config{
		Tree: t.Name, ClusterID: r.File.Cluster, TreeID: f.ID,
		Generation: f.Generation, Since: f.KeepFrom, Aside: f.Returned, Joiner: !f.Made, Edits: edits,
		Unmarked: func() bool { return r.Log.Format() >= machine.UnattendedFormat }, KeepMarker: t.Storage == syncer.StorageDirect,
		Blobs: r.Blobs, Ignore: r.ignore, Reserve: int64(r.Config.FreeReserve),
		Evidence:  evidenceOf(cmp.Or(r.Config.GatewayRole, r.File.GatewayRole), edits),
		InHistory: r.mounts.InHistory, BootID: r.BootID, Logger: r.Logger,
	}
	if t.ModeMask != 0 {
		r.worktree.ModeMask = worktree.DefaultModeMask &^ uint32(t.ModeMask)
	}
	if manifest.Refuses(t.Preset) {
		r.worktree.Earlier = (&versionHistory{tree: t.Name, log: r.Log}).Earlier
	}
	r.mover, err = relocate.New(relocate.Config{
		Tree: t, DataDir: r.Config.DataDir, Self: r.File.Node, Worktree: r.worktree, RootOptions: r.rootOptions,
		MaxDelete: cmp.Or(r.maxDelete(), manifest.DefaultDeleteLimit()), Launcher: r.Launcher,
		Current: r.tree.Load, Reopen: r.reopen, Reserved: r.reserved, Shares: r.mounts.Shares, Running: r.running,
		Carrier: r.Carrier, Logger: r.Logger,
	})
	return err
}

func (r *treeRunner) maxDelete() manifest.DeleteLimit {
	limit := cmp.Or(r.settings.MaxDelete, &r.guard.MaxDelete)
	return manifest.DeleteLimit{Count: limit.Count, Percent: limit.Percent}
}

// reserved returns the directories of this node that the tree must not move into.
func (r *treeRunner) reserved() map[string]string {
	dirs := map[string]string{"the data directory": r.Config.DataDir, "the share": r.Config.Share}
	for _, t := range r.Trees.Wanted() {
		if t.Name == r.settings.Name {
			continue
		}
		dirs["the path of tree "+t.Name], dirs["the standby copy of tree "+t.Name] = t.Path, t.Standby
		if m, ok := r.Movers.Of(t.Name); ok {
			dirs["the directory of tree "+t.Name] = m.State().Directory
		}
	}
	return dirs
}

func (r *treeRunner) running(id cluster.NodeID) (name string, ok bool) {
	name, ok = r.Log.Member(id)
	return name, ok && (r.Alive == nil || r.Alive(id))
}

// mayHang reports whether opening the tree may take long.
func (r *treeRunner) mayHang() bool {
	mount, err := vfs.MountOf(relocate.Resolve(r.mover.Location().Root))
	return err != nil || !mount.Local() || r.mover.Interrupted() || r.settings.Hooks.Switch != ""
}

func (r *treeRunner) openAndRun(ctx context.Context) error {
	if err := r.open(ctx); err != nil {
		return err
	}
	return r.run(ctx)
}

// open opens the tree where it is now. It uses a gate for that path, so that a mount that hangs does
// not delay other trees.
func (r *treeRunner) open(ctx context.Context) error {
	t, first := r.settings, r.tree.Load() == nil
	if err := r.recoverMove(ctx); err != nil {
		return err
	}
	detached := false
	if first {
		var err error
		if detached, err = r.forgetDetached(); err != nil {
			return err
		}
	}
	at := r.mover.Location()
	gate := vfs.NewGate(at.Root)
	r.gate.Store(gate)
	defer context.AfterFunc(ctx, gate.Hurry)()
	hooked := t
	hooked.Path = at.HookPath
	released, err := r.release(hooked, r.ignore)
	if err != nil {
		return err
	}
	cfg := r.worktree
	cfg.Records, cfg.Ahead = datadir.Dir(r.Config.DataDir).Records(t.Name), r.Ahead[t.Name]
	cfg.OpenRoot = func() (vfs.FS, error) { return r.Guard.OpenRoot(t.Name, gate, at.Root, r.rootOptions) }
	mayFill := first && t.Storage != syncer.StorageDirect && !r.DryRun
	cfg.ClusterWins = mayFill && r.atStart && !detached && r.Config.ClusterWins
	if cfg.ClusterWins || mayFill && (detached || r.isNew) {
		r.makeMissingRoot(t.Name, at.Root, gate)
	}
	storage := t.Storage
	if at.Away && storage == syncer.StorageDirect { // the setting describes the directory that the tree has left
		storage = syncer.StorageAuto
	}
	sy, err := syncer.Open(syncer.Config{
		Config: cfg, Self: string(r.File.Node), Log: released, Check: checkOf(released),
		Carrier: r.Carrier, Inline: r.Carrier.Inline.Pack, PutAndSend: r.Carrier.PutAndSend,
		MakeRoot: func() error { return makeRoot(at.Root) },
		Loop:     loop.Config{Adopt: r.File.Adopt && !detached, Order: manifest.OrderOf(t.Preset), MaxDelete: r.maxDelete()},
		Mounts:   r.mounts, Storage: storage, Announce: at.Moved, Nudge: t.Nudge, ScanInterval: r.Config.Scan.Std(),
	})
	if err != nil {
		return err
	}
	tree := &trees.Tree{Config: t, Syncer: sy, Gate: gate, Release: released, Ignore: r.ignore, Deployer: r.deployer(hooked, released, sy)}
	r.tree.Store(tree)
	if r.Movers != nil {
		r.Movers.Add(r.mover)
	}
	r.Trees.Add(tree)
	return nil
}

// recoverMove completes or undoes a move that was interrupted.
func (r *treeRunner) recoverMove(ctx context.Context) error {
	switch interrupted := r.mover.Interrupted(); {
	case r.DryRun && interrupted:
		return fmt.Errorf("a move of tree %s was interrupted: `gatesync resync` without --dry-run completes it", r.settings.Name)
	case r.DryRun:
		return nil
	case interrupted:
		if err := r.Ahead[r.settings.Name].Close(); err != nil {
			return err
		}
	}
	return r.mover.Recover(ctx)
}

// run runs the tree, which is open, until ctx ends. In a dry run the tree only answers questions.
func (r *treeRunner) run(ctx context.Context) error {
	if r.DryRun {
		idle := r.tree.Load().Syncer
		err := idle.RunIdle(ctx)
		r.gate.Load().Hurry()
		return errors.Join(err, idle.Close())
	}
	ctx, cancel := context.WithCancel(ctx)
	var following sync.WaitGroup
	defer following.Wait()
	defer cancel()
	following.Go(func() { r.mover.Run(ctx) })
	for {
		request, err := r.runOnce(ctx)
		if request == nil {
			return err
		}
		if err != nil { // as after a crash, the records say what is left to do
			r.Logger.Warn("the tree did not close without an error", "tree", r.settings.Name, "err", err)
		}
		moveErr := request.between()
		err = r.open(ctx)
		request.done <- errors.Join(moveErr, err)
		if err != nil {
			return err
		}
	}
}

// runOnce runs the tree until ctx ends or a request comes, and closes it.
func (r *treeRunner) runOnce(ctx context.Context) (request *reopening, err error) {
	t := r.tree.Load()
	ctx, cancel := context.WithCancel(ctx)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		select {
		case <-ctx.Done():
		case got := <-r.requests:
			request = &got
			cancel()
		}
		t.Gate.Hurry()
	})
	err = runReleased(ctx, t)
	cancel()
	waiting.Wait()
	return request, errors.Join(err, t.Syncer.Close())
}

// reopen implements relocate.Config.Reopen. Once the tree is being closed, the end of ctx does not stop it.
func (r *treeRunner) reopen(ctx context.Context, between func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	request := reopening{between: between, done: make(chan error, 1)}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-r.stopped:
		return fmt.Errorf("the settings of tree %s have changed meanwhile: try again", r.settings.Name)
	case r.requests <- request:
		return <-request.done
	}
}
