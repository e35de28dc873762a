package worktree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/product"
	"github.com/gatesync/gatesync/syncer/treelink"
)

// Blobs is the node's own blob store, as a Tree uses it. *blob.Store implements
// it.
type Blobs interface {
	PutContent
	TakeFile(ref manifest.BlobRef, path string) error
	Flush() error
	Has(manifest.Digest) bool
	Open(manifest.Digest) (*blob.Reader, error)
}

// Config holds the settings and the dependencies of a Tree.
type Config struct {
	Tree string // name of the tree

	// The expected content of the root's marker.
	ClusterID  string
	TreeID     string
	Generation uint64
	// Since is the first generation whose markers and records still belong to
	// this node. 0 means Generation. Older ones belong to an incarnation of the
	// cluster that has ended, so they say nothing about the disk.
	Since uint64
	// Aside makes the node keep files aside that an older generation left on disk
	// and the log does not have. Otherwise such files are held.
	Aside bool
	// Joiner is true if the cluster does not know the files on disk when the tree
	// is first opened, so they are held. Later openings read this from the
	// records.
	Joiner bool
	// ClusterWins makes the tree give up what differs from the log when it is opened. An unknown or
	// emptied root gets a new marker then, instead of being held, unless its mount is missing.
	ClusterWins bool
	// Edits says what happens to edits in this tree.
	Edits manifest.Edits

	// Unmarked reports whether a local root may do without a .gatesync directory. Older versions
	// cannot open such a root. nil means not yet.
	Unmarked func() bool
	// KeepMarker gives the root a marker file in any case, because other machines mount it.
	KeepMarker bool
	Reinstalls Reinstalls

	// Dir is the directory of the root. It is used only if OpenRoot is nil.
	Dir string
	// OpenRoot opens the root. The Tree calls it again when another directory has
	// replaced the root (a remount), and closes what it has opened.
	OpenRoot func() (vfs.FS, error)
	Records  string        // path of the record file, created if missing
	Ahead    *RecordsAhead // of that file; may be nil
	Blobs    Blobs

	Ignore   *manifest.Ignore
	ModeMask uint32 // permission bits that are replicated; 0: DefaultModeMask
	Reserve  int64  // bytes that stay free on the root's file system
	// Rewritten is told about each look that finds a file which a program of this machine has written again,
	// also with the same content. It may be nil.
	Rewritten func(p manifest.Path, mtime int64)
	// HasOtherWAR reports whether the gateway fills a folder at the top of the tree from a WAR that is not beside it. It may be nil.
	HasOtherWAR func(manifest.Path) bool
	// InnerBases returns the directories below the root in which the gateway unpacks WARs too. It may be nil.
	InnerBases func() []manifest.Path
	// OpenDocuments lets a whole XML document be read and replaced although a program keeps it open for writing.
	OpenDocuments bool
	// Connected returns the trees into which links may lead. It may be nil.
	Connected func() treelink.Dirs
	// TreeOfFolder returns the other tree of this node that has the folder to which a link leads, or "". It may be nil.
	TreeOfFolder func(link string) string
	// Access returns the rules for accounts and touches. If it is nil, neither is replicated.
	Access func() access.Policy
	Owner  vfs.Owner // as in the options of the root; it wins over replicated accounts
	// Earlier returns the earlier versions of an artifact, newest first. It is set if the
	// gateway changes artifacts that it refuses, and nil otherwise.
	Earlier func(manifest.Path) []manifest.Entry
	// Evidence says what shows that this gateway has refused an artifact.
	Evidence Evidence
	// Writer says who has written some content, by the gateway's log. That counts before Evidence. It may be nil.
	Writer func(manifest.Path, manifest.Digest) artifact.Writer
	// Witness says which changes belong to a save of the gateway, and which files it must keep for now. It may be nil.
	Witness artifact.Witness
	// InHistory reports whether a revision that is still kept has this content at the path. It may be nil.
	InHistory func(manifest.Path, manifest.Entry) bool
	// Superseded reports whether the log has changed a path since an ancestor. If it is nil, a file
	// server that was restored in place is not recognized.
	Superseded func(manifest.Path, loop.Ancestor) bool
	BootID     string // id of this boot of the machine, "" if unknown

	Logger *slog.Logger     // nil: silent
	Now    func() time.Time // nil: time.Now
	// Host is the machine; the zero value is the real one.
	Host platform.Host

	// ShortLived is true if the node ends with the command that has started it, so that no daemon watches the root.
	ShortLived bool

	isTarget bool // set by OpenTarget
}

// DefaultModeMask removes the write permission for others, and all bits that are
// no permissions.
const DefaultModeMask = 0o775

func (c *Config) SetDefaults() {
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Connected == nil {
		c.Connected = func() treelink.Dirs { return nil }
	}
	if dir := c.Dir; c.OpenRoot == nil && dir != "" {
		c.OpenRoot = func() (vfs.FS, error) { return vfs.NewGate(dir).OpenRoot(vfs.Options{}) }
	}
	c.ModeMask = cmp.Or(c.ModeMask, DefaultModeMask)
	if c.Since == 0 || c.Since > c.Generation {
		c.Since = c.Generation
	}
}

// ErrNotSteward is the error of Hooks.MayWrite on a node that does not write to
// the shared directory now, or is not certain that it may.
var ErrNotSteward = errors.New("another node may write to this mount now: only the steward changes it")

// Hooks give a Tree information about other nodes. Any goroutine may call them.
type Hooks struct {
	// Shared reports whether other machines write to the same directory.
	Shared func() bool
	// MayWrite returns an error if this node must not change the directory now.
	MayWrite func() error
	// Unseen reports a path that a step has found and no look has seen.
	Unseen func(manifest.Path)
	// ScanLater asks for a scan of a directory after some time. It may be nil.
	ScanLater func(dir manifest.Path, after time.Duration)
	// Placing reports a file before a step moves it into the tree, if every later write is sure
	// to change its mtime.
	Placing func(manifest.Path, Staged)
	// RootLost reports why the root cannot be used any more.
	RootLost func(why string)
}

// Staged identifies a staged file, also after its move into the tree.
type Staged struct {
	Ino         uint64
	Size, MTime int64
}

// NoHooks returns the hooks for a directory that only this machine uses.
func NoHooks() Hooks {
	return Hooks{
		Shared:   func() bool { return false },
		MayWrite: func() error { return nil },
		Unseen:   func(manifest.Path) {},
		Placing:  func(manifest.Path, Staged) {},
		RootLost: func(string) {},
	}
}

// Tree is one directory, together with the records of what it had when disk and
// log last agreed. It looks at paths, and changes them in steps that survive a
// power cut. All methods are safe for concurrent use.
type Tree struct {
	cfg    Config
	hooks  Hooks
	logger *slog.Logger

	records    *records
	root       *rootKeeper
	persister  *persister
	quarantine *quarantine
	rests      *quietTracker
	unclaimed  *quietTracker // files that another node may yet claim as a write-back; nil in a preview
	unpacked   *unpackedDirs
	early      earlyFiles
	accounts   accounts
	aside      asideEdits
	sent       sentJournal

	// Only Open changes these two.
	leftJournals []string // the journals of steps that earlier runs have left
	hasReplayed  bool     // they have changed the records

	neverMarked atomic.Bool            // the root has never had a marker of this node
	noneDamaged atomic.Bool            // DamagedRecords has found no file
	groupWrite  atomic.Bool            // of the root that was opened last
	reached     atomic.Uint64          // State.Reached, as saved
	begun       atomic.Pointer[string] // marker of the root for which State.Begun was saved
	stagedCount atomic.Uint64          // number of staged names in this run
	// dirsOpened and dirsClosed count the read-only directories that steps have made
	// writable for a moment. They are equal while there is none.
	dirsOpened, dirsClosed atomic.Uint64
	runPrefix              string // prefix of staged names, unique to this run

	copies atomic.Pointer[copyCount]
}

// Opened is the result of Open.
type Opened struct {
	State loop.State // for the loop
	Found *Found     // nil: the root cannot be used yet
}

// Open loads the records of a directory, and recovers from an unfinished plan. A missing root is no
// error. RunRecords must run before anything is recorded.
func Open(cfg Config, hooks Hooks) (*Tree, Opened, error) {
	cfg.SetDefaults()
	t := &Tree{
		cfg: cfg, hooks: hooks, logger: cfg.Logger.With("tree", cfg.Tree),
		quarantine: &quarantine{wake: await.NewSignal()}, rests: newQuietTracker(), runPrefix: fmt.Sprintf("%x", cfg.Now().UnixNano()),
	}
	t.unclaimed = newQuietTracker()
	t.unclaimed.repeated = true
	recordsPath, err := filepath.Abs(cfg.Records)
	if err != nil {
		return nil, Opened{}, fmt.Errorf("tree %s: %w", cfg.Tree, err)
	}
	read, err := t.readRecords()
	if err != nil {
		return nil, Opened{}, fmt.Errorf("tree %s: %w", cfg.Tree, err)
	}
	t.records = read.records
	aside, _ := t.readAside() // the saved copies have the content of a damaged record
	t.aside.exist.Store(len(aside) > 0)
	t.root = newRootKeeper(t.openRoot, Marker{
		Format: markerFormat, Cluster: cfg.ClusterID, Tree: cfg.TreeID, Generation: cfg.Generation,
	}, t.logger)
	t.root.isTarget = cfg.isTarget
	t.unpacked = newUnpackedDirs(t.root, t.cfg.Now)
	t.unpacked.review = hooks.ScanLater
	t.unpacked.ask = cfg.HasOtherWAR
	t.cfg.Ignore = cfg.Ignore.Unpacked(t.unpacked.has).UnpackedAlsoIn(cfg.InnerBases)
	t.root.since = cfg.Since
	home := product.Of(cfg.Reinstalls.MainPreset, cfg.Reinstalls.MainPath)
	t.root.install = installWatch{Reinstalls: cfg.Reinstalls, dir: home, now: cfg.Now}
	t.root.onLost = hooks.RootLost
	t.root.labels = labelPolicy{allowed: cfg.Unmarked, never: cfg.KeepMarker, records: recordsPath}
	t.root.onPlace, t.root.hadFiles = t.records.savePlace, t.records.hasAncestors
	t.root.lastChange, t.root.host = t.records.lastChange, cfg.Host
	t.root.hasOtherFiles = t.hasOtherFiles
	if cfg.ShortLived {
		t.root.mayBeRelease = t.hasNewTimes
	}
	t.persister = newPersister(t.records, t.root, t.logger)
	opened, err := t.resume(read.known)
	if err != nil {
		return nil, opened, fmt.Errorf("tree %s: %w", cfg.Tree, errors.Join(err, t.Close()))
	}
	return t, opened, nil
}

func (t *Tree) openRoot() (vfs.FS, error) {
	root, err := t.cfg.OpenRoot()
	if err == nil {
		t.groupWrite.Store(root.Capabilities().GroupWrite)
		t.accounts.canChown.Clear()
		t.noteRoot(root)
	}
	return root, err
}

// resume goes on from what the records say, and looks for the root.
func (t *Tree) resume(known recordState) (out Opened, err error) {
	t.accounts.uid, t.accounts.gid = uint32(os.Geteuid()), uint32(os.Getegid())
	if err := t.accounts.substitutes.load(t.records); err != nil {
		return out, err
	}
	t.root.recordedGeneration = known.generation
	if known, err = t.dropOlderIncarnation(known); err != nil {
		return out, err
	}
	if !known.rooted && t.cfg.Joiner {
		known.state.Joiner, known.state.Aside = true, t.cfg.Aside
		if err := t.records.setMeta(joinerMeta(t.cfg.Aside)); err != nil {
			return out, err
		}
	}
	if t.cfg.Edits != manifest.EditsOffered && !known.state.Closed {
		if err := t.records.setMeta(map[string][]byte{metaClosed: {1}}); err != nil {
			return out, err
		}
	}
	t.neverMarked.Store(!known.rooted)
	t.root.markerName, t.root.place = known.marker, known.place
	t.root.onMake = func(made string) error {
		return t.records.setMeta(map[string][]byte{metaMarker: []byte(made)})
	}
	t.root.onFound, t.root.restored = t.rooted, t.wasRestored
	if err := t.findStepJournals(known.state); err != nil {
		return out, err
	}
	found, err := t.FindRoot(context.Background(), t.prepareClusterWins())
	switch {
	case errors.Is(err, ErrRootLost):
		t.logger.Warn("the root cannot be used yet", "err", err)
	case err != nil:
		return out, err
	default:
		out.Found = &found
	}
	if err := t.dropStepJournals(); err != nil { // the loop begins without their steps
		return out, err
	}

	isFresh := out.Found != nil && found.Fresh // the marker makes everything void that was known
	if isFresh || t.hasReplayed {
		if known, err = t.records.load(t.cfg.BootID); err != nil {
			return out, err
		}
	}
	if known.state.Sent, err = t.readSent(knowsDisk(known.state)); err != nil {
		return out, err
	}
	if err := t.forgetIgnored(known.state); err != nil {
		return out, err
	}
	if err := t.followRules(&known); err != nil {
		return out, err
	}
	for _, saved := range known.earlier {
		rules, err := parseRules(saved)
		if err != nil {
			return out, fmt.Errorf("the rules of an earlier run: %w", err)
		}
		known.state.EarlierRules = append(known.state.EarlierRules, rules)
	}
	t.reached.Store(uint64(known.state.Reached))
	out.State = known.state
	return out, nil
}

// forgetIgnored removes the notes of paths that are ignored now, because such
// paths are neither looked at nor held.
func (t *Tree) forgetIgnored(st loop.State) error {
	var forget []loop.Remember
	for p, n := range st.Notes {
		a, _ := st.Ancestors.Get(p)
		if p != "" && t.cfg.Ignore.Match(p, n.Entry.IsDir() || a.Entry.IsDir() || n.Guard.IsUnread()) {
			delete(st.Notes, p)
			forget = append(forget, loop.Remember{Path: p})
		}
	}
	if len(forget) == 0 {
		return nil
	}
	return t.records.db.Update(Job{Notes: forget}.write)
}

// FindRoot looks for the root. If the root is usable, it recovers what an earlier
// run left in the staging directory. With remake, a root without a marker may get
// a new one.
func (t *Tree) FindRoot(ctx context.Context, remake bool) (Found, error) {
	found, err := t.root.find(ctx, t.neverMarked.Load(), remake, t.prepareRoot)
	if err == nil && found.Fresh {
		t.reached.Store(0) // nothing counts any more that was agreed on before
	}
	return found, err
}

// Ignore returns the rules for ignored paths in this directory.
func (t *Tree) Ignore() *manifest.Ignore { return t.cfg.Ignore }

// Root returns the keeper of the root directory.
func (t *Tree) Root() *rootKeeper { return t.root }

// Record queues a job for the records. It never blocks.
func (t *Tree) Record(j Job) { t.persister.add(j) }

// Damaged returns a channel that gets the reason when the records turn out to be
// damaged.
func (t *Tree) Damaged() <-chan error { return t.persister.damaged }

// RecordsTrouble returns why records cannot be written, "" if they can.
func (t *Tree) RecordsTrouble() string { return t.persister.trouble() }

// Displaced returns how many displaced files are not judged yet.
func (t *Tree) Displaced() int { return t.quarantine.len() }

// WrapRecords wraps the records' database, for tests in which writes fail.
// Nothing else may use the Tree meanwhile.
func (t *Tree) WrapRecords(wrap func(Database) Database) { t.records.db = wrap(t.records.db) }

// Close closes root and records. RunRecords must have returned.
func (t *Tree) Close() error {
	t.early.close()
	return errors.Join(t.root.close(), t.records.close())
}

// RunRecords writes the queued jobs until ctx ends, and then the ones that were
// queued before.
func (t *Tree) RunRecords(ctx context.Context) { t.persister.run(ctx) }

// stagedName returns a name that no run has ever used.
func (t *Tree) stagedName() string {
	return fmt.Sprintf("%s-%d", t.runPrefix, t.stagedCount.Add(1))
}
