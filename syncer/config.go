package syncer

import (
	"cmp"
	"context"
	"io"
	"reflect"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// Carrier moves content between the blob stores of the nodes.
type Carrier interface {
	// Spread makes content durable on a majority of the voters and returns their
	// receipts. Bases are optional hints, here and below.
	Spread(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases) ([]manifest.Receipt, error)
	// Fetch brings content into the local store. It calls done once for each
	// digest, from any goroutine.
	Fetch(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases, done func(manifest.Digest, error)) error
}

// Log is the replicated log, as a Syncer uses it.
type Log interface {
	// View returns the committed tree. ok is false while the log does not know
	// the tree.
	View(tree string) (v manifest.View, ok bool)
	// Since lists the commits after a revision, oldest first. ok is false
	// if the history does not go back that far.
	Since(tree string, after manifest.Revision) (commits []manifest.Commit, ok bool)
	Propose(ctx context.Context, c manifest.Changeset) (manifest.Result, error)
	// CaughtUp reports whether everything was read that was committed before this
	// node started. Watch reports when that changes.
	CaughtUp() bool
	// Watch returns a channel that gets a token after a change. stop ends that.
	Watch() (ch <-chan struct{}, stop func())
}

// Config holds the settings and the dependencies of a Syncer.
type Config struct {
	// GatewayStopped reports whether the gateway is known not to run. It is needed with Loop.History.
	GatewayStopped func(context.Context) bool
	// OtherTreeRestored answers loop.AskOtherTrees, and may wait. It is needed with Loop.History.
	OtherTreeRestored func(context.Context) bool
	// Links lets a proposal wait for a slow link. It may be nil.
	Links *linkstate.Links

	worktree.Config

	Self string // id of this node
	// MakeRoot makes the root's directory when an operator asks for that. It
	// fails with fs.ErrExist if something exists there. It may be nil.
	MakeRoot func() error
	Carrier  Carrier
	Log      Log
	// Inline returns the packed content of changes if it can travel inside their log entry, and
	// otherwise nil. It may be nil.
	Inline func([]manifest.Change) []byte
	// PutAndSend is Blobs.Put for a large new file that will be proposed. It may send the content
	// while it reads it. It may be nil.
	PutAndSend func(r io.Reader, size int64) (manifest.BlobRef, error)
	// Check judges changes before they are proposed. nil: all pass.
	Check Check
	// CheckFor returns the check for one batch of a tree without Check, or nil. It may be nil.
	CheckFor func([]manifest.Change) Check
	// StillNamed returns those of some changes that take away what another file needs, each with the reason.
	// They are held until that ends, or until an operator approves them. It may be nil.
	StillNamed func([]manifest.Change) map[manifest.Path]string
	// Alone reports whether edits cannot be committed now, and the gateway should load them anyway. It may be nil.
	Alone func() bool
	// VoterFull is like Alone, but each batch gets a short try, because a nearly full voter commits small ones.
	VoterFull func() bool
	// Phase reports how far the log is confirmed in this run. One goroutine calls it. If it is nil, Log.CaughtUp decides.
	Phase func() loop.LogPhase
	// Outdated reports whether the disk may be newer than a revision that its records have not reached. The
	// tree does not take that revision then. One goroutine calls it. It may be nil.
	Outdated func(manifest.Revision) bool
	// Placed is called after steps have changed files of the tree. It must not block. It
	// may be nil.
	Placed func()

	// Loop tunes the decisions. Open fills in Self, Tree, Edits, Ignore and ClusterWins. If Settle is zero,
	// each zero field gets its value from loop.DefaultConfig. Otherwise a zero stays, because it may be meant.
	Loop loop.Config

	// Mounts knows which nodes have the same directory. nil means that this node
	// has it alone.
	Mounts Mounts
	// Storage is the setting for that: StorageAuto (""), StorageLocal or
	// StorageDirect.
	Storage string
	// Announce reports this node's nonce to the log even if no other node sees it. That tells the
	// others that the nonce in a directory which this node has left is void.
	Announce bool
	// HasStandby is true if the tree switches to a copy when its directory fails.
	HasStandby bool
	// LeftFailed is when the tree last left a failed directory to which it has not returned, or zero.
	// The other nodes of that directory learn this and HasStandby through the log.
	LeftFailed time.Time
	// Nudge wakes programs that watch a shared tree on this machine when another
	// node has changed a file.
	Nudge bool

	ScanInterval time.Duration // of the periodic scan; 0: one minute

	// FoundUnconfirmed becomes loop.State.FoundUnconfirmed, so the Syncer changes this map. It may be nil.
	FoundUnconfirmed map[manifest.Path]manifest.Entry
}

func (c *Config) setDefaults() {
	c.Config.SetDefaults()
	if c.Phase == nil {
		c.Phase = func() loop.LogPhase { return loop.LogPhase{Unread: !c.Log.CaughtUp()} }
	}
	c.ScanInterval = cmp.Or(c.ScanInterval, time.Minute)
	if c.Loop.Settle == 0 {
		fillZeroFields(&c.Loop, loop.DefaultConfig(c.Self, c.Tree))
	}
	c.Loop.Self, c.Loop.Tree, c.Loop.Edits, c.Loop.ClusterWins, c.Loop.Ignore = c.Self, c.Tree, c.Edits, c.ClusterWins, c.Ignore
	c.Loop.LocalTarget = func(e manifest.Entry) (string, error) { return c.Connected().Local(e) }
	if c.Check != nil {
		c.Loop.BatchChanges, c.Loop.BatchBytes = checkedChanges, checkedBytes
	}
	if c.Mounts != nil {
		c.Loop.Placing, c.Loop.Former = true, c.Mounts.Former
	}
}

// fillZeroFields gives each field of cfg that is zero its default.
func fillZeroFields(cfg *loop.Config, defaults loop.Config) {
	for field, value := range reflect.ValueOf(cfg).Elem().Fields() {
		if value.IsZero() {
			value.Set(reflect.ValueOf(defaults).FieldByIndex(field.Index))
		}
	}
}
