package loop

import (
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/repair"
)

// Stamp identifies one version of one inode as far as stat knows it. Equal stamps mean
// that it was not changed in between, unless they are Racy.
type Stamp struct {
	Ino   uint64
	Size  int64
	MTime int64 // Unix nanoseconds
	CTime int64 // Unix nanoseconds
	Racy  bool  // taken so soon after the change that a later write may have the same times
	// Volume names the file system that is mounted on a directory, and stays the
	// same when it is mounted again. 0: none is. For a file it is UnknownVolume if a
	// single file is mounted there.
	Volume int64
}

// UnknownVolume is a mounted file system that cannot be told from others.
const UnknownVolume = 1

// Ancestor is the state of one path that disk and log last agreed on.
type Ancestor struct {
	Entry    manifest.Entry
	Revision manifest.Revision
	Stamp    Stamp
	Author   string
}

// LookResult is how a look at a path ended.
type LookResult uint8

const (
	// Seen means that Entry exists there. The content of a file is in the blob store.
	Seen LookResult = iota + 1
	// Gone means that nothing exists there.
	Gone
	// Busy means that a program is writing it, or it changed during the look. Look again later.
	Busy
	// Unreadable means a missing permission or an I/O error, as Why says. Look again later.
	Unreadable
	// Unfit means that it cannot be replicated, as Why says (a device, a FIFO, a link out of the
	// tree …). It is held until it changes.
	Unfit
)

// QuietPeriod is how long a file must rest before it is read, where read leases do not
// work.
const QuietPeriod = time.Second

// Observation is what a look found at one path.
type Observation struct {
	Path   manifest.Path
	Result LookResult
	// Ignored is true if the tree's rules ignore what is there. It is never proposed.
	Ignored bool
	// InOtherWAR is set with Ignored in a folder that the gateway fills from a WAR that is not beside it.
	InOtherWAR bool
	// Resting is set for an open document that has just changed. It may travel after its rest, without being closed.
	Resting bool
	// NoRoom is set with Unreadable if the disk of the data directory has no room for the file's content.
	NoRoom bool
	// OtherTree is set with Unfit for a link to a folder of another tree of this node. It names that tree.
	OtherTree string
	// Refusal says whether this looks like the work of a gateway that has refused the
	// ancestor's version.
	Refusal Refusal
	// OverEdit is set if the gateway has written back the ancestor's version itself. So it has refused an edit of that.
	OverEdit bool
	// PrintedAgain is set if the file was written anew with the ancestor's bytes, which a gateway has printed.
	PrintedAgain bool
	// MayBeFromMemory is like PrintedAgain, for a file that the gateway also writes if it has refused nothing.
	MayBeFromMemory bool
	// Verdict is what the gateway's log says about a difference from the ancestor. nil: it is an ordinary edit.
	Verdict *artifact.Verdict
	Entry   manifest.Entry
	Stamp   Stamp
	Why     string
	// Rest, of a file that is Busy only because it has not rested long enough: how
	// much longer it must rest. After a change this is a whole QuietPeriod.
	Rest time.Duration
	// DirMTime, of a file that is Gone: the mtime of the nearest directory above it; 0 if unknown.
	DirMTime int64

	since int64 // the first look in a row that found this entry, in Unix nanoseconds
}

// Refusal is what a look finds of a gateway that does not accept an artifact.
type Refusal uint8

const (
	// SetBack means that the file is, byte for byte, an earlier version. The gateway may have written
	// what it still runs, or a person may have put the file back.
	SetBack Refusal = iota + 1
	// Reprinted means that the file means the same as an earlier version, in other bytes. Gateways print
	// what they run in this way.
	Reprinted
	// BackedUp means that the gateway has renamed the refused version.
	BackedUp
	// WrittenBack means that the file is an earlier version, on a node whose gateway renames nothing.
	WrittenBack
)

// ---- Events say what happened. An executor creates them, and Loop.Handle takes them.

// Event is one of the types below.
type Event interface{ event() }

// Hinted reports paths that may differ, because of file events, a scan or an operator. A hint proves
// nothing, so each path is looked at before it is decided.
type Hinted struct {
	Paths []manifest.Path
	// Witnessed is true if file events say that a process of this machine changed them.
	Witnessed bool
	// Written has those of the paths into which that process has written.
	Written []manifest.Path
}

// Looked answers a Look. It may come in several parts.
type Looked struct{ Observations []Observation }

// Committed reports that the log has new revisions. Commits lists those since the last view,
// oldest first. If the log jumped to a snapshot, Jump is true, and the loop compares
// the whole manifests.
type Committed struct {
	View    manifest.View
	Commits []manifest.Commit
	Jump    bool
	// Lately, with the first one: everything that was committed within Config.Window,
	// including what the disk has followed.
	Lately []manifest.Commit
	// Joining is true while a tree that began this run as a joiner reads the revisions from before the run.
	Joining bool
}

// Proposed answers a Propose. With Err there was no quorum or there were not enough
// receipts, and it is unknown whether anything was committed.
type Proposed struct {
	Batch  uint64
	Result manifest.Result
	Err    error
	// Unchecked is why the tree's check refused the batch. Nothing was proposed then.
	Unchecked repair.Reason
}

// isRefused reports whether the check has refused the batch.
func (ev Proposed) isRefused() bool { return ev.Unchecked != repair.Reason{} }

// Fetched reports that the local store now has these blobs, and could not get the Failed ones.
type Fetched struct {
	Have   []manifest.Digest
	Failed []manifest.Digest
	Why    string // of the first failure
}

// PeerBack reports that a node can be reached again. Failed fetches are retried at once.
type PeerBack struct{}

// WriterGone reports that a program has closed a file that was busy, so a look is worthwhile now.
type WriterGone struct{ Path manifest.Path }

// Recheck asks for a new look at each busy path, because a command is about to wait for the
// edits that are complete by now. The paths that differ now are not delayed for a temporary name.
type Recheck struct {
	// Since is set if the command answers only for the writes from then on. Earlier edits go on waiting for their writer.
	Since time.Time
	// AwaitsVerdicts is set if the command also waits for the edits that the gateway judges. No deletion then waits for a successor.
	AwaitsVerdicts bool
}

// Applied answers an Apply, step by step.
type Applied struct{ Results []StepResult }

// RootLost reports that the root is missing, was replaced, or has a wrong marker. Until RootBack
// nothing is looked at, proposed or materialized, and earlier looks are void.
type RootLost struct{ Why string }

// RootBack reports that the root is in order. Fresh means that it has a new marker. Then the
// ancestor says nothing about it, and its files are unknown, as those of a joiner are.
type RootBack struct {
	Fresh bool
	Aside bool // files that the log does not have are saved as copies, because they belong to an earlier incarnation
	// Installed is true if the root came with a new installation of the gateway. With InPlace, that was unpacked over the former root.
	Installed, InPlace bool
	// Unmarked is true if the root had no marker of this incarnation, so the cluster has not written its files.
	Unmarked bool
	// UnpackedAt is when that installation was taken for complete, or zero if its gateway has run since.
	UnpackedAt time.Time
}

// LocationChanged says whether other nodes have the same directory, and whether this
// node is its steward. The zero value: only this node has it.
type LocationChanged struct {
	Unknown bool   // nothing may be done before it is known
	Mount   string // id of the directory that other nodes have, too; empty: none has
	Acting  bool   // this node is the steward and has begun its work
	Epoch   uint64 // of the steward
	Known   bool   // another node of the mount knows the files there
	// Submounts are the only directories that the other nodes of Mount have. If it is empty, they have the whole tree.
	Submounts manifest.Subtrees

	// Failed is true if another node has left the directory because it failed. MayHaveFailed is true
	// if a node of the directory that keeps a standby copy has not said yet whether it is still there.
	Failed, MayHaveFailed bool
}

// Scanned reports that a complete scan has ended, and all its hints were sent before. Nothing is
// known about files below the Unread directories.
type Scanned struct{ Unread []Trouble }

// IgnoredChanged reports a change of an ignored file, which the tree's check may read.
type IgnoredChanged struct{}

// Tick reports that time has passed.
type Tick struct{}

// Ruling is an operator's decision about held paths and everything below them; no
// Paths: about all of them. Answered by Ruled, at once.
type Ruling struct {
	ID    uint64 // returned in Ruled
	Verb  Verb
	Paths []manifest.Path
	// OnlyDeletions limits the decision to held deletions and restored files of exactly these paths, about which
	// no operator has decided.
	OnlyDeletions bool
}

// Verb is what a Ruling says.
type Verb uint8

const (
	// Approve proposes what was held.
	Approve Verb = iota + 1
	// Restore puts the committed entry back. The content that was there is saved as a conflict.
	Restore
	// Retry forgets refusals and looks again.
	Retry
)

func (Hinted) event()          {}
func (Looked) event()          {}
func (Committed) event()       {}
func (Proposed) event()        {}
func (Fetched) event()         {}
func (PeerBack) event()        {}
func (WriterGone) event()      {}
func (Recheck) event()         {}
func (Applied) event()         {}
func (RootLost) event()        {}
func (RootBack) event()        {}
func (Scanned) event()         {}
func (IgnoredChanged) event()  {}
func (LocationChanged) event() {}
func (Tick) event()            {}
func (Ruling) event()          {}

// ---- Effects say what is to be done. Loop.Handle returns them in order.

// Effect is one of the types below.
type Effect interface{ effect() }

// Look asks for a look at each path. Was is the ancestor. A file with the same stamp
// is not read, and the answer has the ancestor's entry.
type Look struct{ Paths []LookAt }

// LookAt is one path of a Look.
type LookAt struct {
	Path manifest.Path
	Was  Ancestor
	// Want is the committed entry, where other nodes have the same disk. A file with
	// that content is reported at once, also while a program has it open.
	Want manifest.Entry
	// Committed is the committed entry on any disk. It gives the mode where the disk keeps none.
	Committed manifest.Entry
	// Read is what an earlier look found. While the file has not changed since, it need not be
	// read again. nil: nothing.
	Read *Observation
}

// Propose asks to make the content durable on a majority and to propose the changes.
// Answered by Proposed, exactly once.
type Propose struct {
	Batch   uint64
	Changes []manifest.Change
	Origin  manifest.Origin
	// Large is Config.IsLarge of Changes. An executor that adds refused edits must ask again.
	Large bool
	// Upgrade is true if it has files of another version of the gateway.
	Upgrade bool
	// IsApproved is true if a ruling has released one of the changes.
	IsApproved bool
	// IsUntried is manifest.Changeset.IsUntried.
	IsUntried bool
	// HasUnit is true if some of the changes must be committed together or not at all.
	HasUnit bool
	// Begun, of a joiner, is saved before anything is proposed (State.Begun).
	Begun *manifest.Revision
	AsOf  manifest.Revision // of the view with which the changes were compared
	// Import is set for a first import that takes several batches. Its end may have no changes.
	Import manifest.ImportStep
	// Ahead is that of the view at AsOf.
	Ahead manifest.Revision
}

// Fetch asks for blobs that the local store lacks. Answered by Fetched, exactly once
// for each digest. Bases are the versions that they replace.
type Fetch struct {
	Blobs []manifest.BlobRef
	Bases manifest.Bases
}

// Apply asks to materialize the steps in their order. The plan is saved before the
// first step, and every step can be repeated. Answered by Applied, exactly once for
// each step, when the ancestor is saved. Reached is the revision of the steps. It is
// saved before the first step, so that an older view is not taken for news after a
// crash (State.Reached).
type Apply struct {
	Steps   []Step
	Reached manifest.Revision
	// Begun, of a joiner, is saved before the first step (State.Begun).
	Begun *manifest.Revision
	// IsBig is true if it has a big file, so that other steps must not wait for it.
	IsBig bool
}

// Record asks to save a new ancestor. A file that was found in the tree is flushed
// first, and so is its directory. Not answered. Records are saved in the order of the
// requests.
type Record struct{ Updates []Update }

// Update is one path of a Record.
type Update struct {
	Path     manifest.Path
	Ancestor *Ancestor // nil: neither disk nor log has the path
	Flush    bool
	// News is true if another machine has just written it on a shared disk.
	News bool
	// Rewritten is the path's value in State.Rewritten, or 0 for none.
	Rewritten int64
	// Reached raises State.Reached. A deletion leaves no ancestor, and State.Followed does not cover a commit of View.Ahead.
	Reached manifest.Revision
}

// Remember asks to save what the loop knows about a path beyond its ancestor, or to
// forget it (Note is nil). Not answered.
type Remember struct {
	Path manifest.Path // empty for the whole tree
	Note *Note
}

// Note is what the loop remembers about a path over restarts.
type Note struct {
	Guard  Guard
	Reason repair.Reason
	Time   int64          // Unix nanoseconds
	Entry  manifest.Entry // the disk's entry that it is about
	// Base is the committed revision of the path at that time.
	Base manifest.Revision
}

// IsHeldDeletion reports whether the path is missing, and held because too much was deleted at once.
func (n Note) IsHeldDeletion() bool { return n.Guard == GuardMassDelete && n.Entry.Absent() }

// Guard names the rule that holds a path.
type Guard string

// The guards.
const (
	GuardRoot       Guard = "root"           // the root is missing or not ours
	GuardMassDelete Guard = "mass-delete"    // too many deletions at once
	GuardJoiner     Guard = "joiner"         // existed before the node joined
	GuardRecords    Guard = "records"        // the records that knew whether it is newer were damaged
	GuardRestored   Guard = "restored"       // the tree was restored to an earlier state during a stop
	GuardUnread     Guard = "unread"         // a directory could not be read when the node joined; new files below it are held
	GuardUnreadLost Guard = "unread-records" // … or when its records were damaged; files that differ below it are held
	GuardUnlinked   Guard = "unlinked"       // the committed link leads into a tree that is not connected here
	GuardUnpacked   Guard = "unpacked"       // the committed path lies in a folder that the gateway here fills from a WAR
	GuardUnfit      Guard = "unfit"          // cannot be replicated
	GuardVolume     Guard = "volume"         // another file system is mounted on the directory than before
	GuardHidden     Guard = "hidden"         // differs below a path with one of the two guards above, or because of a mounted file
	GuardRefused    Guard = "refused"        // the log did not accept it, and not because of a conflict
	GuardCheck      Guard = "check"          // refused by the check of the settings (hooks.check)
	GuardGateway    Guard = "gateway"        // the gateway beside this node refused the edit
	GuardLeft       Guard = "left-behind"    // could not be deleted
	GuardRejected   Guard = "rejected"       // the gateway beside this node refused the committed version
	GuardWrite      Guard = "write"          // edited in a tree that takes no edits (write: never)
	GuardRewritten  Guard = "rewritten"      // … again each time after it was undone

	GuardVersion        Guard = "version"         // came with another version of the gateway than the cluster's; no operator has to act
	GuardVersionChanged Guard = "version-changed" // … and the cluster has changed the path during the upgrade
	GuardVersionEdited  Guard = "version-edited"  // … and was edited here afterwards
)

// Rescan asks for a complete scan. Answered by any number of Hinted and then Scanned.
type Rescan struct{}

// Joined asks to save that every file of a joiner was decided, so that a restart is no
// joiner's. Not answered.
type Joined struct{}

// Opened asks to save that all edits from the time when the tree took none are held.
// It also ends State.EarlierRules. Not answered.
type Opened struct{}

// Started says that the differences from the start of this run are gone (Config.ClusterWins).
// Not answered.
type Started struct{}

// Keep asks to save content as a conflict that this node has read and that no tree and no
// revision has. Not answered.
type Keep struct {
	Path  manifest.Path
	Aside Aside
}

// Follow asks to save that the disk has followed every revision up to this one (0: as
// before), and that everything that a loss of power may have damaged was looked at. It
// is saved with the boot of the machine, after the Records before it. It may be late
// or lost. Not answered.
type Follow struct{ Revision manifest.Revision }

// Ruled answers a Ruling: how many paths the decision has an effect on.
type Ruled struct {
	ID    uint64
	Paths int
}

// Wake asks for a Tick not before At.
type Wake struct{ At time.Time }

func (Look) effect()     {}
func (Propose) effect()  {}
func (Fetch) effect()    {}
func (Apply) effect()    {}
func (Record) effect()   {}
func (Remember) effect() {}
func (Rescan) effect()   {}
func (Joined) effect()   {}
func (Opened) effect()   {}
func (Started) effect()  {}
func (Keep) effect()     {}
func (Follow) effect()   {}
func (Ruled) effect()    {}
func (Wake) effect()     {}
