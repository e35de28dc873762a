package tree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/longlock"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/members"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/internal/trees/standby"
	"github.com/gatesync/gatesync/internal/trees/treestate"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/operation"
	"github.com/gatesync/gatesync/syncer/worktree"
	"github.com/gatesync/gatesync/transport/linkstate"
)

const (
	// openTimeout is how long Await waits for a tree that is closed. Only a mount or a lost quorum keeps it longer.
	openTimeout = 10 * time.Second
	// changeTimeout is how long it waits for one that may have to finish a hook or a move first. The member
	// that has changed the rules waits a little longer for the answer.
	changeTimeout = 25 * time.Second
)

// Node is what the trees need of the rest of the daemon.
type Node struct {
	Links *linkstate.Links // may be nil
	// Fixed has the settings that need a restart. Start and Configure bring the others.
	Fixed    config.Config
	File     datadir.NodeFile
	Record   *datadir.Record
	Ahead    map[string]*worktree.RecordsAhead
	Ignores  map[string]*manifest.Ignore // compiled rules for the first opening, if the caller has them
	Apart    *datadir.OverlapGuard
	Found    *FoundFiles // may be nil
	BootID   string
	DryRun   bool // the trees only answer questions
	Visit    bool // no standby copy is kept
	Log      *raftstore.Store
	Counted  syncer.Log // the log for changes of files
	Members  *members.Members
	Blobs    *content.Store
	Carrier  *content.Carrier
	Trees    *trees.Set // gets each opening
	Launcher string
	Host     platform.Host
	Logger   *slog.Logger
	// Peer returns what another member has reported about its trees, and whether it runs.
	Peer func(cluster.NodeID) (states []*pb.TreeState, alive bool)
	// HasLeft is kind.Followed.HasLeft.
	HasLeft func() bool
	// Declared and IsDrained are those of release.Config. They may be nil.
	Declared  func(tree string) serving.Condition
	IsDrained func() bool
	// CompareSites calls another member. It may be nil.
	CompareSites func(context.Context, cluster.NodeID, *pb.CompareSitesRequest) (*pb.CompareSitesResponse, error)
	// LostLock is loop.Config.LostLock.
	LostLock func(tree string, p manifest.Path, committed manifest.Node) string
	// Unwritable reports whether another member has reported a full or failing data disk.
	Unwritable func(cluster.NodeID) bool
	// Newest returns the settings with the newest rules of the cluster, and those rules. Configure may not have
	// got them yet. It may be nil.
	Newest func() (config.Config, *pb.ClusterRules)

	gates     *sync.Map // see release.Config.Shared
	unpacked  *sync.Map // see worktree.Reinstalls
	refreshes *ownRefreshes
}

// Group has the supervisors of a node's trees.
type Group struct {
	node       Node
	added      await.Signal
	announcing longlock.Mutex

	mu        sync.Mutex
	all       []*parts // oldest first, with those that are shut down but not closed yet
	unstarted []*parts // from Configure to Run
}

// NewGroup returns a Group without trees.
func NewGroup(n Node) *Group {
	n.refreshes = &ownRefreshes{byTree: map[string]map[manifest.Path]ownRefresh{}}
	n.gates, n.unpacked = new(sync.Map), new(sync.Map)
	return &Group{node: n, added: await.NewSignal()}
}

// Start passes a function to run for each tree of cfg, which supervises it until its context ends. Trees
// that cannot delay the start of the node are open when Start returns.
func (g *Group) Start(cfg config.Config, run func(tree string, fn func(context.Context) error)) error {
	for _, f := range g.node.File.Trees {
		if _, kept := find(cfg, f.Name); !kept && !g.node.DryRun { // it was removed while no daemon ran
			if err := treestate.Of(cfg.DataDir, f.Name).Remove(); err != nil {
				return fmt.Errorf("tree %s: %w", f.Name, err)
			}
		}
	}
	g.node.Trees.Want(cfg.Trees)
	for _, t := range cfg.Trees {
		p := newParts(g, withLimit(cfg, t))
		p.atStart, p.owner.mustOpen = true, true
		g.mu.Lock()
		g.all = append(g.all, p)
		g.mu.Unlock()
		quick, err := p.opensQuickly()
		if quick {
			err = p.owner.open(context.Background(), operation.Reconfigure)
		}
		if err != nil {
			return err
		}
		run(t.Name, p.owner.run)
	}
	return nil
}

func find(cfg config.Config, name string) (config.Tree, bool) {
	t, ok := lists.Find(cfg.Trees, func(t config.Tree) bool { return t.Name == name })
	return withLimit(cfg, t), ok
}

func withLimit(cfg config.Config, t config.Tree) config.Tree {
	t.MaxDelete = cmp.Or(t.MaxDelete, &cfg.Guard.MaxDelete)
	return t
}

// Check returns an error if cfg takes the directory from a tree that cannot give it up now.
func (g *Group) Check(cfg config.Config) error {
	for _, p := range g.list() {
		if t, _ := find(cfg, p.name); t.Path != p.path && !p.isShutDown() {
			if err := p.owner.refusal(operation.Remove); err != nil {
				return fmt.Errorf("tree %s keeps its directory, because %w", p.name, err)
			}
		}
	}
	return nil
}

// Configure tells the supervisors new settings, and does not wait for them. Start must have returned.
func (g *Group) Configure(cfg config.Config) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.all = slices.DeleteFunc(g.all, func(p *parts) bool { return p.isShutDown() && await.IsClosed(p.owner.done) })
	g.node.Trees.Want(cfg.Trees)
	for _, p := range g.all {
		switch t, kept := find(cfg, p.name); {
		case !kept:
			p.shutDown(removed)
		case p.isShutDown():
		case t.Path != p.path:
			p.shutDown(otherPath)
		default:
			p.owner.configure(t)
		}
	}
	for _, t := range cfg.Trees {
		if last := newest(g.all, t.Name); last == nil || last.isShutDown() {
			p := newParts(g, withLimit(cfg, t))
			if last != nil {
				p.after = last.owner.done
			}
			g.all, g.unstarted = append(g.all, p), append(g.unstarted, p)
			g.added.Send()
		}
	}
}

// Await waits until the trees run with the settings of the last Configure. After an error the supervisors go on trying.
func (g *Group) Await(ctx context.Context) (err error) {
	begun := time.Now()
	for _, p := range g.list() {
		deadline := begun.Add(changeTimeout)
		if p.owner.state() == operation.Closed {
			deadline = time.Now().Add(openTimeout)
		}
		waiting, cancel := context.WithDeadline(ctx, deadline)
		if why := p.owner.await(waiting); why != nil {
			err = errors.Join(err, fmt.Errorf("tree %s %w", p.name, why))
		}
		cancel()
	}
	return err
}

// Run supervises the trees that Configure adds, until ctx ends or one of them fails. watch makes the context of each.
func (g *Group) Run(ctx context.Context, watch func(ctx context.Context, tree string) (context.Context, func())) error {
	running, ctx := errgroup.WithContext(ctx)
	for await.Next(ctx, g.added, periodic.Next(watchInterval)) {
		g.mu.Lock()
		added := g.unstarted
		g.unstarted = nil
		g.mu.Unlock()
		for _, p := range added {
			running.Go(func() error {
				ctx, done := watch(ctx, p.name)
				defer done()
				if p.after != nil && !await.Next(ctx, p.after, nil) { // the predecessor closes the tree first
					return nil
				}
				if err := p.owner.run(ctx); err != nil {
					return fmt.Errorf("tree %s: %w", p.name, err)
				}
				return nil
			})
		}
		g.Announce(ctx)
	}
	return running.Wait()
}

// Hurry makes all trees give up on mounts that hang. Call it before the trees stop, because they stop one after another.
func (g *Group) Hurry() {
	for _, p := range g.list() {
		p.shortenTimeouts()
	}
}

// Mover implements relocate.Finder.
func (g *Group) Mover(tree string) *relocate.Mover {
	if p := g.opened(tree); p != nil {
		return p.mover
	}
	return nil
}

// Standby returns the guard of a tree's standby copy, or nil if the tree has none.
func (g *Group) Standby(tree string) *standby.Guard {
	if p := newest(g.list(), tree); p != nil && !g.node.DryRun && p.owner.Settings().Standby != "" {
		return p.standby
	}
	return nil
}

// Guards returns the guards of all trees, also of those without a standby copy.
func (g *Group) Guards() []*standby.Guard {
	return lists.Collect(g.list(), func(p *parts) (*standby.Guard, bool) { return p.standby, !p.isShutDown() })
}

// opened returns the parts that have opened a tree last, or nil.
func (g *Group) opened(tree string) *parts {
	return newest(slices.DeleteFunc(g.list(), func(p *parts) bool { return p.Current() == nil }), tree)
}

func (g *Group) list() []*parts {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.all)
}

func newest(all []*parts, name string) *parts {
	if named := lists.Filter(all, func(p *parts) bool { return p.name == name }); len(named) > 0 {
		return named[len(named)-1]
	}
	return nil
}

// AddStatus adds what the supervisors know to the trees of a status.
func (g *Group) AddStatus(s *status.Status) {
	for i := range s.Trees {
		t := &s.Trees[i]
		p := g.opened(t.Name)
		if p == nil {
			continue
		}
		t.Operation, t.SwitchRisk = p.owner.current().String(), standby.SwitchRisk(p.Settings(), p.node.Trees.Wanted())
		if notice := p.upgrade.Load().last.Load().Explain(); notice != "" {
			t.Notices = append(t.Notices, notice)
		}
		if p.owner.state() == operation.Held && t.Storage != syncer.StorageLocal {
			t.HoldSharedWith = p.reportedSharers()
		}
	}
}
