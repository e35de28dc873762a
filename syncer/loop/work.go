package loop

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// work is what the loop knows about one path on which disk and log differ, or may
// differ. Its state says what happens next (state.go). The groups of facts below it
// belong to the states that they name.
type work struct {
	path  manifest.Path
	state state
	again bool // a hint came that only a new look can answer: looking, proposed, applying

	// Of the last look.
	seenPresent  bool         // a look found the file, so an older held deletion proves nothing about how long it is missing
	inGap        bool         // a scan has asked for it at the end of a watchGap
	lookMark     uint32       // the loop's newest mark when the look began
	obs          *Observation // &unseen if there was no look
	missingSince time.Time    // first look in a row that found nothing
	at           time.Time    // lookDue, waiting, known: the next try is not before this

	proposal proposal    // proposed, and the last one until the next
	waited   *waitRecord // why a local change is not proposed yet (waits.go); nil: it has not waited
	step     *plan       // fetching, staged, applying, and waiting for a directory to become empty
	news     news        // what the log has done to the path
	trouble  trouble     // why it does not go on
	shared   *sharedWork // where other nodes have the same directory; nil: nothing

	unsettledSince uint32 // the loop's newest mark when this work began, or when the last look that was worked off began

	evidence localEvidence // what this machine's file events prove

	written   bool // a file event has reported a write into the file (manifest.Change.MissingSince)
	liveNews  bool // the log has changed it while this run followed the log
	dirToMake bool // a path below it is to be materialized, and needs it as a directory
	repair    bool // the decision under way undoes an edit in a tree that takes none
	otherRoot bool // the proposal or step under way is about a root that was given up

	// These two delay the end of a recovery until the path has been decided once.
	afterPowerLoss bool // it differed at the first complete scan after a loss of power
	whileClosed    bool // it differed when a tree that took no edits began to take some

	// Of the tally.
	touched bool // it may have changed since
	dropped bool
	counted count // what it has added
}

// unseen is the observation of a path that was not looked at. It never changes. Works
// share it, because most of those that wait have no other.
var unseen Observation

// proposal is the last change that was proposed for a path, and what is known about the next.
type proposal struct {
	entry      *manifest.Entry   // nil: nothing was proposed
	sinceEvent bool              // it was made after the last file event
	asParent   bool              // a path below it is to be proposed, and needs it as a directory
	urgent     bool              // a command waits for it, so its name does not delay it
	isBack     bool              // a look has found the file after it was missing (rewrites.go)
	answered   bool              // its result is known; the view has yet to reach awaits
	failed     bool              // there was no quorum, or not enough receipts
	fails      uint8             // how often in a row, at most 100
	refused    manifest.Reason   // 0: it was not
	revision   manifest.Revision // at which it was committed
	awaits     manifest.Revision // at which the view shows the result
}

// news is what the log has done to a path since its ancestor.
type news struct {
	pending manifest.Revision // oldest revision that the disk has yet to follow, 0: none
	chain   []pathRevision    // all of them, oldest first
}

// trouble counts the attempts that did not succeed.
type trouble struct {
	tries     int32 // looks in a row that found the file busy or were overtaken, and failed proposals
	setbacks  int32 // refused proposals and surprised steps in a row
	fails     int32 // failed steps in a row, whatever looks found in between
	rechecks  int8  // looks that a command still waits for, although the path was busy before
	noRoom    bool  // the last step failed for want of space, which is not the path's fault
	readFault readFault
	awaits    awaited
	why       string // of the last try, for status
	failing   string // why the last step or fetch failed
}

// readFault says why the last look could not read a path.
type readFault uint8

const (
	noReadFault readFault = iota
	cannotRead            // a permission or an I/O error
	cannotStore           // the blob store has no room
)

func readFaultOf(obs Observation) readFault {
	switch {
	case obs.NoRoom:
		return cannotStore
	case obs.Result == Unreadable:
		return cannotRead
	}
	return noReadFault
}

// awaited says who must confirm the log before a waiting work goes on (unconfirmed.go).
type awaited uint8

const (
	awaitsNobody awaited = iota
	awaitsLog            // the log is not confirmed
	awaitsPeer           // only another member can confirm it
)

// localEvidence is what the file events of this machine prove about the last change.
type localEvidence struct {
	here   bool // a process of this machine made it
	missed bool // … or may have, while the root was lost and there were no events
	looked bool // a look has found it
}

// lookHandled records that the last look needs no more work.
func (w *work) lookHandled() { w.unsettledSince = max(w.unsettledSince, w.lookMark) }

// pathRevision is one revision of a path.
type pathRevision struct {
	entry    manifest.Entry
	revision manifest.Revision
	old      manifest.Revision // that it replaced
	was      *manifest.Entry   // the entry that it replaced; nil: the path was absent
	own      bool              // proposed from this disk
	mount    bool              // … which several nodes have
	from     string            // the mount on which it was seen first
	self     bool              // proposed by this node
	sent     bool              // … in this run, so from this directory and not from one that the tree has left
	untracks bool              // it has manifest.UntrackOrigin
	deleted  int64             // when the author deleted the path, see deletionTime; 0: it has not
	ordered  int64             // when a user's command on this node made it; 0: none has
	back     manifest.Revision // the first revision that a rollout took back with it; 0: none
	setAside bool              // … without a verdict
	repeats  bool              // this node tries or offers again what was taken back, and has not kept it

	sentBefore bool // an earlier run has proposed it from this directory (State.Sent)
}

// views returns the three sides of the path and the revisions between them.
func (w *work) views(s sides) manifest.Views {
	return manifest.Views{
		Ancestor: s.ancestor.Node(), Disk: s.disk, Committed: s.committed,
		Since: w.loggedEntries(), Own: w.own(s.ancestor, s.committed) || w.ownOnMount(s.committed), Undone: w.undone(s.ancestor),
	}
}

// treatUnfitLinkAsSeen lets a restore replace a link that cannot be replicated. Other such files stay,
// because only a link can be saved as a conflict.
func (w *work) treatUnfitLinkAsSeen() {
	if w.obs.Result == Unfit && w.obs.Entry.Kind == manifest.Symlink {
		obs := *w.obs
		obs.Result, w.obs = Seen, &obs
	}
}

// loggedEntries lists the entries that the path had in the log since its ancestor. It includes
// the entry that the first of them replaced, because a disk that died before it
// recorded that entry is late, not edited.
func (w *work) loggedEntries() []manifest.Entry {
	var out []manifest.Entry
	if len(w.news.chain) > 0 && w.news.chain[0].was != nil {
		out = append(out, *w.news.chain[0].was)
	}
	for _, k := range w.news.chain {
		out = append(out, k.entry)
	}
	return out
}

// undone reports whether the newest revision of the path took back all others after the
// ancestor a. An own one does not count: after a power cut, the disk may have a part of it.
func (w *work) undone(a Ancestor) bool {
	if len(w.news.chain) == 0 {
		return false
	}
	before, last := w.news.chain[:len(w.news.chain)-1], w.news.chain[len(w.news.chain)-1]
	mayBeOnDisk := func(k pathRevision) bool { return k.self && !k.repeats || k.revision < last.back }
	return last.back > a.Revision && !slices.ContainsFunc(before, mayBeOnDisk)
}

// onlySetAside reports whether the log has done nothing to the path but set this disk's file aside.
// That is no other edit, so a further edit here goes on.
func (w *work) onlySetAside() bool {
	last := len(w.news.chain) - 1
	return last >= 0 && w.news.chain[last].setAside && !slices.ContainsFunc(w.news.chain[:last], func(k pathRevision) bool { return !k.own })
}

// onlyRepeated reports whether the log has done nothing to the path but try this node's change again.
// An edit here is the newer one, and may be the correction.
func (w *work) onlyRepeated() bool {
	last := len(w.news.chain) - 1
	isOtherEdit := func(k pathRevision) bool { return !k.own && !k.repeats && k.back == 0 }
	return last >= 0 && w.news.chain[last].repeats && !slices.ContainsFunc(w.news.chain, isOtherEdit)
}

// own reports whether every revision from the ancestor a to the committed c was
// proposed from this disk.
func (w *work) own(a Ancestor, c manifest.Node) bool {
	at := a.Revision
	for _, k := range w.news.chain {
		if !k.own || k.old != at {
			return false
		}
		at = k.revision
		if k.entry.Absent() {
			at = 0
		}
	}
	return len(w.news.chain) > 0 && at == c.Revision
}
