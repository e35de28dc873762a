package relocate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/operation"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// Owner is the supervisor of the tree.
type Owner interface {
	operation.Admitter
	// Reopen closes the tree, calls between, and opens the tree again in any case.
	Reopen(admitted context.Context, k operation.Kind, between func() error) error
	// Current returns the tree that was opened last.
	Current() *trees.Tree
	Settings() config.Tree
	DeleteLimit() manifest.DeleteLimit
	// RequestApply makes the hooks run at the next opening.
	RequestApply() error
	// Reserved returns the node's other directories, by what they are.
	Reserved() map[string]string
	Shares() cluster.Shares
	// Running returns the name of another member, and reports whether it runs.
	Running(cluster.NodeID) (name string, ok bool)
	// HeldOn describes the hold or the deployment of the tree on another member. It returns "" if there is none.
	HeldOn(name string) string
}

// Config holds the settings of one opening of the tree.
type Config struct {
	Tree    config.Tree
	DataDir string
	Self    cluster.NodeID
	// Worktree has the settings for every directory of the tree, without a root and records.
	Worktree    worktree.Config
	RootOptions vfs.Options
	Launcher    string
	Carrier     syncer.Carrier
	Logger      *slog.Logger
}

// Mover moves one tree.
type Mover struct {
	owner   Owner
	journal *journal
	moved   await.Signal

	// These belong to the operation that is admitted.
	cfg    Config
	gates  map[string]*vfs.Gate
	pinned *pinnedRoot
	mirror mirror
	dryRun bool
	urgent bool
}

// New reads where a tree is. Configure and Recover must run before each opening of the tree.
func New(owner Owner, dataDir, bootID string) (*Mover, error) {
	m, t := &Mover{owner: owner, moved: await.NewSignal(), gates: map[string]*vfs.Gate{}}, owner.Settings()
	m.journal = &journal{
		data: datadir.Dir(dataDir), tree: t.Name, path: t.Path, boot: bootID, hook: m.runSwitchHook, requestApply: owner.RequestApply,
	}
	return m, m.journal.load()
}

// Configure sets the settings of the next opening. The tree must be closed.
func (m *Mover) Configure(cfg Config) { m.cfg = cfg }

// Close closes the directories that the tree has left. No operation may run any more.
func (m *Mover) Close() { m.unpin() }

// Interrupted reports whether a move is neither complete nor undone.
func (m *Mover) Interrupted() bool { return m.journal.get().Switch != nil }

// Recover completes or undoes an interrupted move, and follows a path that was switched by hand. It
// closes records before it changes their file. The tree must be closed.
func (m *Mover) Recover(ctx context.Context, records io.Closer) error {
	if m.Interrupted() {
		if err := errors.Join(records.Close(), m.journal.recover(ctx)); err != nil {
			return fmt.Errorf("tree %s: complete the interrupted move: %w", m.cfg.Tree.Name, err)
		}
	}
	if err := m.repeatSwitch(ctx); err != nil {
		return err
	}
	return m.followPath(ctx, records)
}

// repeatSwitch runs hooks.switch again after a reboot, because a mount does not last.
func (m *Mover) repeatSwitch(ctx context.Context) error {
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
	// Since is when it has moved last.
	Since time.Time
}

// Location returns how the tree is to be opened now.
func (m *Mover) Location() Location {
	s := m.journal.get()
	at := Location{Root: cmp.Or(s.Root, s.Path), Moved: s.Home != "", Away: s.Directory != s.Home, Since: s.Since}
	at.HookPath = at.Root
	if s.Covered {
		at.HookPath = s.Path
	}
	return at
}

// State returns where the tree is and where it has been.
func (m *Mover) State() State {
	s := m.journal.get()
	dir := Resolve(cmp.Or(s.Root, s.Path))
	s.Directory, s.Standby, s.Places = dir, s.Standby && dir == s.Directory, maps.Clone(s.Places)
	return s.State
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
	return worktree.OpenCopy(cfg, manifest.OrderOf(m.cfg.Tree.Preset), mounttable.IsRemote(m.sharedPart(dir)), claim)
}

// Finder returns the Mover of a tree, or nil if the tree was never open.
type Finder interface{ Mover(tree string) *Mover }

// Movers asks the supervisors for their Movers. The zero value and nil have none.
type Movers struct{ Finder Finder }

// Of returns the Mover of a tree.
func (s *Movers) Of(tree string) (*Mover, bool) {
	if s == nil || s.Finder == nil {
		return nil, false
	}
	m := s.Finder.Mover(tree)
	return m, m != nil
}
