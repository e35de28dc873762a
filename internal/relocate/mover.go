package relocate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/trees"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/worktree"
	"github.com/gatesync/gatesync/vfs"
	"github.com/gatesync/gatesync/wait"
)

// Config holds the settings and the dependencies of a Mover.
type Config struct {
	Tree    config.Tree
	DataDir string
	Self    cluster.NodeID
	// Worktree has the settings for every directory of the tree, without a root and records.
	Worktree    worktree.Config
	RootOptions vfs.Options
	MaxDelete   manifest.DeleteLimit
	Launcher    string

	// Current returns the tree that was opened last.
	Current func() *trees.Tree
	// Reopen closes the tree, calls between, and opens the tree again in any case.
	Reopen func(ctx context.Context, between func() error) error
	// Reserved returns the node's other directories, by what they are.
	Reserved func() map[string]string
	Shares   func() cluster.Shares
	// Running returns the name of another member, and reports whether it runs.
	Running func(cluster.NodeID) (name string, ok bool)
	Carrier syncer.Carrier
	Logger  *slog.Logger
}

// Mover moves one tree.
type Mover struct {
	cfg     Config
	journal *journal
	moved   wait.Signal

	// turn has a token while no directory is being worked on. Its holder owns the fields below.
	turn   chan struct{}
	gates  map[string]*vfs.Gate
	pinned *pinnedRoot
	dryRun bool

	mu    sync.Mutex
	yield context.CancelFunc // ends the work that has the turn, unless that is a move
	stop  context.CancelFunc // ends it in any case
}

// New reads where a tree is. Recover must run before the tree is opened.
func New(cfg Config) (*Mover, error) {
	m := &Mover{cfg: cfg, moved: wait.NewSignal(), turn: make(chan struct{}, 1), gates: map[string]*vfs.Gate{}, yield: func() {}}
	m.stop = m.yield
	m.turn <- struct{}{}
	m.journal = &journal{
		data: datadir.Dir(cfg.DataDir), tree: cfg.Tree.Name, path: cfg.Tree.Path, boot: cfg.Worktree.BootID, hook: m.runSwitchHook,
	}
	return m, m.journal.load()
}

// Interrupted reports whether Recover has to change the tree's records.
func (m *Mover) Interrupted() bool { return m.journal.get().Switch != nil }

// Recover completes or undoes an interrupted move. After a reboot it also repeats hooks.switch, because
// a mount does not last. The tree must be closed.
func (m *Mover) Recover(ctx context.Context) error {
	if err := m.journal.recover(ctx); err != nil {
		return fmt.Errorf("tree %s: complete the interrupted move: %w", m.cfg.Tree.Name, err)
	}
	s := m.journal.get()
	if s.HookBoot == "" || s.HookBoot == m.journal.boot || m.cfg.Tree.Hooks.Switch == "" || s.Directory == s.Home {
		return nil
	}
	if err := m.runSwitchHook(ctx, s.Directory); err != nil {
		m.cfg.Logger.Error("the gateway may not read the tree's directory", "tree", m.cfg.Tree.Name, "dir", s.Directory, "err", err)
		return nil
	}
	return errors.Join(m.journal.requestApply(), m.journal.update(func(s *saved) { s.HookBoot = m.journal.boot }))
}

// Location says how a tree is to be opened.
type Location struct {
	// Root is the path of its directory, and HookPath the one that its hooks get.
	Root, HookPath string
	// Moved is true if the tree has ever moved. Away is true while it is not in its first directory.
	Moved, Away bool
}

// Location returns how the tree is to be opened now.
func (m *Mover) Location() Location {
	s := m.journal.get()
	at := Location{Root: cmp.Or(s.Root, s.Path), Moved: s.Home != "", Away: s.Directory != s.Home}
	if at.HookPath = at.Root; s.Covered {
		at.HookPath = s.Path
	}
	return at
}

// State returns where the tree is and where it has been.
func (m *Mover) State() State {
	s := m.journal.get()
	s.Directory, s.Places = Resolve(cmp.Or(s.Root, s.Path)), maps.Clone(s.Places)
	return s.State
}

// take waits for the turn. A move ends the work that has it, unless that is another move.
func (m *Mover) take(ctx context.Context, move bool) (_ context.Context, release func(), err error) {
	if move {
		m.mu.Lock()
		m.yield()
		m.mu.Unlock()
	}
	select {
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	case <-m.turn:
	}
	ctx, cancel := context.WithCancel(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stop = cancel; !move {
		m.yield = cancel
	}
	return ctx, func() {
		cancel()
		m.turn <- struct{}{}
	}, nil
}

// gate returns the gate for a directory, which gives up soon after ctx has ended. A gate with a stuck
// call is used again, so that a hung mount does not take more and more threads.
func (m *Mover) gate(ctx context.Context, dir string) *vfs.Gate {
	g := m.gates[dir]
	if g.Hung() == nil {
		g = vfs.NewGate(dir)
		m.gates[dir] = g
	}
	context.AfterFunc(ctx, g.Hurry)
	return g
}

// openCopy opens a directory that is not the tree's. If claim is set, one without a marker gets one.
func (m *Mover) openCopy(dir string, gate *vfs.Gate, claim bool) (*worktree.Copy, error) {
	cfg := m.cfg.Worktree
	cfg.Records, cfg.Joiner, cfg.Aside, cfg.Earlier = m.journal.recordsOf(dir), false, false, nil
	cfg.Logger = slog.New(slog.DiscardHandler) // its messages would be taken for the tree's
	cfg.OpenRoot = func() (vfs.FS, error) {
		if m.pinned != nil && m.pinned.dir == dir {
			return m.pinned, nil
		}
		return gate.OpenRoot(m.cfg.RootOptions)
	}
	return worktree.OpenCopy(cfg, manifest.OrderOf(m.cfg.Tree.Preset), remote(dir), claim)
}

// Movers has the Mover of each tree that was opened. The zero value has none. It is safe for concurrent use.
type Movers struct {
	mu     sync.Mutex
	byTree map[string]*Mover
}

// Add adds the Mover of a tree that is open.
func (s *Movers) Add(m *Mover) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byTree == nil {
		s.byTree = map[string]*Mover{}
	}
	s.byTree[m.cfg.Tree.Name] = m
}

// Remove removes the Mover of a tree that is closed.
func (s *Movers) Remove(tree string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byTree, tree)
}

// Of returns the Mover of a tree. A nil Movers has none.
func (s *Movers) Of(tree string) (*Mover, bool) {
	if s == nil {
		return nil, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	m, ok := s.byTree[tree]
	return m, ok
}
