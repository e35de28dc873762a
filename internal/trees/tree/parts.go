package tree

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/internal/trees/standby"
	"github.com/gatesync/gatesync/internal/trees/treestate"
	"github.com/gatesync/gatesync/syncer/deploy"
	"github.com/gatesync/gatesync/syncer/operation"
)

// watchInterval is how often the tree's directory is compared with the stored generation and the gateway's path.
const watchInterval = time.Second

// parts are the parts of a tree that outlast an opening. They are the driver of its supervisor, and
// answer the questions of its features.
type parts struct {
	repairs bool // the first opening has found the request of `resync --cluster-wins`

	node       *Node
	group      *Group
	owner      *supervisor
	name, path string
	atStart    bool            // the node has started with this tree
	after      <-chan struct{} // the end of the previous supervisor with this name, or nil

	files    treestate.Files
	mounts   *treeMounts
	deployer *deploy.Deployer
	standby  *standby.Guard

	// These are set before the first opening.
	agreed      datadir.TreeFile
	renewed     bool // the records were those of an ended tree with the same name
	detached    bool // the tree has forgotten its former directory
	mover       *relocate.Mover
	generations *treestate.Generations
	startup     *startup

	gate    atomic.Pointer[vfs.Gate] // of the root's path
	tree    atomic.Pointer[trees.Tree]
	upgrade atomic.Pointer[upgrade] // of that tree
}

func newParts(g *Group, t config.Tree) *parts {
	n := &g.node
	p := &parts{
		node: n, group: g, owner: newSupervisor(t, n.Logger), name: t.Name, path: t.Path,
		files: treestate.Of(n.Fixed.DataDir, t.Name), mounts: &treeMounts{tree: t.Name, Store: n.Log, formers: newContentHistory()},
	}
	p.owner.driver = p
	p.deployer = deploy.New(deploy.Config{Name: t.Name, LockFile: datadir.Dir(n.Fixed.DataDir).DeployLock(t.Name), Owner: p, Logger: n.Logger})
	p.standby = standby.New(p, p.owner.logger)
	return p
}

// load reads where the tree is.
func (p *parts) load() error {
	if p.mover != nil {
		return nil
	}
	mover, err := relocate.New(p, p.node.Fixed.DataDir, p.node.BootID)
	if err == nil {
		p.mover, p.generations = mover, p.files.Generations()
	}
	return err
}

// opensQuickly reports whether opening the tree waits for no quorum, mount or hook.
func (p *parts) opensQuickly() (bool, error) {
	if f, known := p.node.Record.Tree(p.name); !known || f.New || p.ended() || p.awaitsLostChanges() {
		return false, nil
	}
	if err := p.load(); err != nil {
		return false, err
	}
	mount, err := vfs.MountOf(relocate.Resolve(p.mover.Location().Root))
	return err == nil && mount.Local() && !p.mover.Interrupted() && p.Settings().Hooks.Switch == "", nil
}

// awaitsLostChanges reports whether the records may refer to a log that the node has given up.
// The gateway must not get the files of a restored majority that this node is about to replace, either.
func (p *parts) awaitsLostChanges() bool { return !p.node.DryRun && p.node.Record.HasLostChanges() }

func (p *parts) register(ctx context.Context) (err error) {
	if err := await.Poll(ctx, registerPause(nil), func() bool { return !p.awaitsLostChanges() }); err != nil {
		return err
	}

	f, known := p.node.Record.Tree(p.name)
	// A tree that has forgotten its past must not follow a log that is still being read. It may also have ended there.
	if f.New && f.Returned && await.Poll(ctx, registerPause(nil), p.node.Members.LogRead) != nil {
		return ctx.Err()
	}

	ended := p.ended()
	if ended {
		p.renewed = true
		if err := p.files.Detach(); err != nil {
			return err
		}
	}

	p.agreed = f
	if !known || f.New || ended {
		p.agreed, err = p.node.register(ctx, p.name, p.Settings().Preset, p.Settings().Path)
	}
	return err
}

func (p *parts) failed(err error) {
	p.node.Trees.Fail(p.name, err)
	p.owner.logger.Error("cannot open the tree", "err", err)
}

func (p *parts) shortenTimeouts() { p.gate.Load().Hurry() }

func (p *parts) runBackground(ctx context.Context) {
	if p.node.DryRun {
		return
	}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { p.mover.Run(ctx) })
	if !p.node.Visit {
		running.Go(func() {
			ctx, ended := pulse.Part(ctx, "standby copy")
			defer ended()
			p.standby.Run(ctx)
		})
	}
	for due := true; due; due = await.Next(ctx, nil, periodic.Next(watchInterval)) {
		p.Current().Syncer.Worktree().Root().Glance()
		_, _ = p.Generation() // the next round saves it again
		if p.mover.Strayed() || p.ended() {
			p.followPath(ctx)
		}
	}
}

// followPath opens the tree where the gateway's path leads now, or begins it again after its end.
func (p *parts) followPath(ctx context.Context) {
	ctx, end, err := p.Admit(ctx, operation.Rescue)
	if err != nil {
		return
	}
	defer end()
	if p.mover.Strayed() || p.ended() { // otherwise a move was switching the path
		_ = p.Reopen(ctx, operation.Rescue, func() error { return nil }) // the supervisor reports a failure
	}
}

// shutDown ends the supervisor. The note comes first, in case the daemon is killed before the tree is closed.
func (p *parts) shutDown(why departure) {
	_ = p.files.Detach() // close repeats it, and reports a failure
	p.owner.shutDown(why)
}

func (p *parts) isShutDown() bool { return p.owner.leaving.Err() != nil }

func (p *parts) close(why departure) {
	if p.mover != nil {
		p.mover.Close()
	}
	if why == stays {
		return
	}
	p.node.Apart.Forget(p.name)
	note := p.files.Detach
	if why == removed {
		note = p.files.Remove
	}
	if err := note(); err != nil {
		p.owner.logger.Error("cannot note that the tree has given up its directory", "err", err)
	}
}

// Admit implements operation.Admitter.
func (p *parts) Admit(ctx context.Context, k operation.Kind) (context.Context, func(), error) {
	ctx, end, err := p.owner.Admit(ctx, k)
	if err == nil && p.isShutDown() && k != operation.Failover && k != operation.Finish { // it was queued before the removal
		end()
		return nil, nil, &operation.RefusedError{By: operation.Remove}
	}
	return ctx, end, err
}

// Reopen implements relocate.Owner.
func (p *parts) Reopen(admitted context.Context, k operation.Kind, between func() error) error {
	return p.owner.Reopen(admitted, k, between)
}

// Settings returns the settings with which the tree runs.
func (p *parts) Settings() config.Tree { return p.owner.Settings() }

// Current returns the tree that was opened last, or nil.
func (p *parts) Current() *trees.Tree { return p.tree.Load() }

// RequestApply implements relocate.Owner.
func (p *parts) RequestApply() error { return p.files.RequestApply() }

// Reserved implements relocate.Owner.
func (p *parts) Reserved() map[string]string {
	dirs := map[string]string{"the data directory": p.node.Fixed.DataDir, "the share": p.node.Fixed.Share}
	for _, t := range p.node.Trees.Wanted() {
		if t.Name == p.name {
			continue
		}
		dirs["the path of tree "+t.Name], dirs["the standby copy of tree "+t.Name] = t.Path, t.Standby
		if m := p.group.Mover(t.Name); m != nil {
			dirs["the directory of tree "+t.Name] = m.State().Directory
		}
	}
	return dirs
}

// Shares implements relocate.Owner.
func (p *parts) Shares() cluster.Shares { return p.mounts.Shares() }

// Running implements relocate.Owner.
func (p *parts) Running(id cluster.NodeID) (name string, ok bool) {
	name, member := p.node.Log.Member(id)
	_, alive := p.node.Peer(id)
	return name, member && alive
}

// HeldOn implements relocate.Owner.
func (p *parts) HeldOn(name string) string {
	for _, m := range p.node.Log.Members() {
		states, alive := p.node.Peer(m.ID)
		if t := lists.Named(states, p.name); alive && m.Name == name && t.GetHealth().GetHeld() {
			return t.GetStays()
		}
	}
	return ""
}

// Generation implements deploy.Owner.
func (p *parts) Generation() (uint64, error) {
	return p.generations.Observe(func() treestate.Sighting {
		root := p.Current().Syncer.Worktree().Root()
		lost, bare := root.State()
		return treestate.Sighting{Marker: root.Name(), Moved: p.mover.Location().Since, Usable: lost == "", Bare: bare}
	})
}

// Opening implements deploy.Owner.
func (p *parts) Opening() deploy.Opening {
	t := p.Current()
	return deploy.Opening{Path: p.mover.Location().HookPath, Mount: t.Gate, Gate: t.Release, Tree: t.Syncer}
}

// Mover implements standby.Owner.
func (p *parts) Mover() *relocate.Mover {
	if p.Current() == nil {
		return nil
	}
	return p.mover
}

// Facts implements standby.Owner.
func (p *parts) Facts() (f standby.TreeFacts) {
	t := p.Current()
	view, known := t.Release.View(p.name)
	f.Revision, f.Manifest, f.HasFiles = view.Revision, view.Manifest, known && view.Manifest.Len() > 0
	f.Answered = t.Release.Answered()
	lost, bare := t.Syncer.Worktree().Root().State()
	f.Rejected = bare
	f.Unreachable = lost != ""
	r := t.Release.Deployment()
	f.Deploying = r != nil && r.Phase != deploy.Aborting
	running := p.owner.current()
	f.Moving = running == operation.Move || running == operation.Rescue
	return f
}

// TakesTurns implements standby.Owner.
func (p *parts) TakesTurns() bool {
	return standby.TakesTurns(p.Settings(), p.node.Trees.Wanted())
}

// Recall implements standby.Owner.
func (p *parts) Recall() artifact.Memory { return p.Current().Release.Recall() }

// RetryHooks implements standby.Owner.
func (p *parts) RetryHooks() {
	if t := p.Current(); t != nil {
		t.Release.Retry()
	}
}
