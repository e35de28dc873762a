package loop

import (
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/outbox"
)

// Config is what a Loop is told once, by New.
type Config struct {
	Self string // id of this node
	Tree string
	// Settle is how long a file must be missing, and how long no further file may go
	// missing, before deletions are proposed.
	Settle time.Duration
	// Burst bounds how long a series of deletions may go on before it is judged.
	Burst time.Duration
	// Window is the sliding window of the deletion guard.
	Window    time.Duration
	MaxDelete manifest.DeleteLimit
	// BigFile is the size in bytes from which a file travels in a changeset of its
	// own, so that small changes do not wait for it.
	BigFile int64
	// BatchChanges, BatchBytes and BatchContent bound a changeset: the number
	// of changes, their bytes in the log, and the content behind them.
	BatchChanges int
	BatchBytes   int
	BatchContent int64
	// FolderChanges is the number of changes up to which a changeset exceeds those bounds to keep a new folder whole.
	FolderChanges int
	// JoinPortion is how many missing files a joiner begins to fetch at a time; 0: all.
	JoinPortion int
	// Adopt proposes the files in the tree of a joiner instead of holding them.
	Adopt bool
	// WholeImport makes one revision of the files that an empty tree gets from this directory at its first start.
	WholeImport bool
	// Drafts makes edits wait for Finished or Recheck. A path that has kept changing for BusyAfter does not, unless that is 0.
	Drafts    bool
	BusyAfter time.Duration
	// IsRoutine is set if no time finishes a draft, except for the files that it names, such as certificates.
	IsRoutine func(manifest.Path) bool
	// Refreshed has the files that each machine renews for itself. The loser of two such writes needs no saved copy. It may be nil.
	Refreshed *manifest.Ignore
	// ClusterWins makes the disk give up what differs from the log at the start of this run.
	// It does not apply to a first import, or to a directory that other nodes share.
	ClusterWins bool
	// Edits says what happens to edits in this tree.
	Edits manifest.Edits
	// Placing is true if the loop must wait for the first LocationChanged.
	Placing bool
	// Former reports whether a path held some content in an earlier revision, as far
	// as the history goes back. It reads the log. It may be nil.
	Former func(manifest.Path, manifest.Entry) bool
	// History returns the kept revisions of the tree, the oldest first. If it is nil, old files count as edits.
	History func() []manifest.Commit
	// OtherVersion returns the guard of a joiner's entry that came with another version of the gateway, or "". It may be nil.
	OtherVersion func(manifest.Path, manifest.Entry) Guard
	// LostLock returns the name of a lock if an edit of the path may come from a command that has lost it, or "". It may be nil.
	LostLock func(tree string, p manifest.Path, committed manifest.Node) string
	// WholeOf returns what the gateway here deploys a path with, if its edits wait for that gateway (ownedits.go). It may be nil.
	WholeOf func(p manifest.Path, committed *manifest.Manifest) artifact.Whole
	// Retires reports whether the gateway here deletes a file by itself that the log has deleted (retiring.go). It may be nil.
	Retires func(p manifest.Path, committed *manifest.Manifest) bool
	// LocalTarget returns where a link into another tree leads on this node, or why it cannot be written. It may be nil.
	LocalTarget func(manifest.Entry) (string, error)
	// Order is how the gateway wants files to come and go.
	Order manifest.Order
	// Ignore has the paths that belong to this node, and ClusterIgnore those that the cluster's rules
	// ignore. Neither may read the disk. Both may be nil.
	Ignore, ClusterIgnore *manifest.Ignore
}

// DefaultConfig returns the values that production uses.
func DefaultConfig(self, tree string) Config {
	return Config{
		Self: self, Tree: tree,
		Settle: time.Second, Burst: 15 * time.Second, Window: time.Minute,
		MaxDelete: manifest.DefaultDeleteLimit(),
		BigFile:   4 << 20, BatchChanges: 400, BatchBytes: 48 << 10, BatchContent: 32 << 20,
		FolderChanges: maxFolderChanges, JoinPortion: 8192,
	}
}

// Loop decides what is to be done for one tree. It is pure: Handle takes what happened
// and returns what to do. One goroutine at a time may use it.
//
// A path on which disk and log differ, or may differ, has a work. Any other path is
// assumed to be as its ancestor says. A step checks that before it changes the disk.
type Loop struct {
	cfg    Config
	now    time.Time
	timers *timerHeap
	out    []Effect // of this call

	// The log, and what the disk agreed with it.
	view        manifest.View
	anc         *AncestorMap
	changedDirs changedDirs
	volumes     pathSet // mount points, according to their ancestors
	rewrites    rewrites
	overwrites  uint64 // see Placement
	touches     Touches
	progress    progress
	unconfirmed unconfirmed

	// The directory.
	root      rootState
	installed installation
	location  location
	gap       watchGap
	earlier   earlierRules
	inquiry   inquiry
	judged    map[manifest.Path]judgedEntry // by earlier inquiries, while the path has a work
	previous  inquiry                       // the last one whose old files have passed, and may be the first of a restore
	passedOld passedFindings
	lateLooks pathSet // the first scan has reported them, and they could not be read
	deployed  pathSet // they have changed during `gatesync deploy`
	question  gatewayQuestion

	// The paths that may differ.
	works             *workMap
	ready             pathSet                     // works to decide in this call
	firstFailure      map[manifest.Path]time.Time // the first failed attempt of each path that makes no progress
	invalidTransition string                      // see InvalidTransition

	// The requests to the executor.
	looks     lookQueue
	proposals proposalQueue
	fetches   fetchQueue
	steps     stepQueue
	content   contentWaits
	newDirs   newDirs
	found     foundFolders
	replaced  replacedFolders
	unjudged  unjudged
	spares    []spare // the newest last

	firstImport firstImport
	drafts      drafts
	streaks     streaks
	outbox      *outbox.Outbox
	lastEdits   listedEdits

	// The state of the guards.
	notes         *noteMap
	rulings       map[manifest.Path]Verb
	deletions     deletionGuard
	givingUp      int // see GiveUpEdits
	givingUpSince time.Time
	refusals      refusals
	open          openFiles
	repairs       repairs
	readOnly      readOnlyEdits
}

// New starts from saved state. Handle(now, Tick{}) returns its first effects.
func New(cfg Config, st State) *Loop {
	works, timers := newWorkMap(), &timerHeap{}
	works.backlog.order = cfg.Order
	l := &Loop{
		cfg: cfg, timers: timers, out: []Effect{Rescan{}},
		view: manifest.View{Manifest: manifest.New()}, anc: st.Ancestors, changedDirs: newChangedDirs(), volumes: pathSet{},
		rewrites: newRewrites(cfg, st), progress: newProgress(st), root: newRootState(cfg, st),
		location: location{LocationChanged: LocationChanged{Unknown: cfg.Placing}, self: cfg.Self},
		works:    works, ready: pathSet{}, open: openFiles{}, firstFailure: map[manifest.Path]time.Time{},
		looks: newLookQueue(), proposals: newProposalQueue(cfg.Order), fetches: newFetchQueue(),
		steps: newStepQueue(works, cfg.BigFile), content: newContentWaits(timers), newDirs: noNewDirs(cfg.Settle, timers),
		notes: newNoteMap(st.Notes), rulings: map[manifest.Path]Verb{}, deletions: newDeletionGuard(),
		refusals: newRefusals(st.Notes), repairs: repairs{paths: map[manifest.Path]repairCount{}}, firstImport: newFirstImport(cfg, st),
		readOnly: readOnlyEdits{mode: cfg.Edits, leftover: st.Closed, outside: st.Outside},
		earlier:  earlierRules{all: st.EarlierRules},
	}
	l.unjudged.successions = map[manifest.Path]*succession{}
	l.unconfirmed = newUnconfirmed(st)
	l.drafts = drafts{events: map[manifest.Path]time.Time{}, series: map[manifest.Path]*series{}}
	l.streaks.byPath = map[manifest.Path]streak{}
	if l.anc == nil {
		l.anc = NewAncestorMap()
	}
	for p, a := range l.anc.All {
		if a.Stamp.Volume != 0 {
			l.volumes.add(p)
		}
		l.gap.agreed(a)
	}
	l.gap.begin(l.location.LocationChanged)

	l.outbox = outbox.New()
	l.deployed = pathSet{}
	l.lateLooks = pathSet{}
	l.judged = map[manifest.Path]judgedEntry{}
	if cfg.History != nil && l.anc.Len() > 0 {
		l.beginInquiry(daemonStarted, l.progress.floor)
	}
	return l
}

// Handle takes one event and returns what is to be done now, in order.
func (l *Loop) Handle(now time.Time, ev Event) []Effect {
	l.now = now

	// The event changes the states of single paths, and so does time. Both only
	// mark paths as ready to be decided or as due for a look.
	l.take(ev)
	l.fireTimers()

	if !l.root.paused {
		// Only then are paths decided, all of them together, because deletions are
		// judged by their number and directories depend on what is in them.
		l.advanceInquiry()
		l.watchOldFiles()
		l.decideReady()

		// A join and some holds end when everything is decided. These steps note what stays
		// held, and may make further paths due for a look.
		l.endJoining()
		if l.mayAct() && (l.readOnly.end(l.works) || l.endEarlierRules()) {
			l.emit(Opened{})
		}
		if l.root.endStart(l.works, l.anc, l.rulings) {
			l.emit(Started{})
		}
		l.endOutside()
		l.endUnread()
		l.acceptVolumes()

		// The steps above have collected requests. Each kind is sent as one.
		if len(l.fetches.unsent.Blobs) > 0 {
			l.emit(l.fetches.unsent)
			l.fetches.unsent = Fetch{}
		}
		l.sendLooks()
	}

	// Last, because it is true only if no path has work left.
	l.reportProgress()
	l.works.counted()
	if at, ok := l.timers.next(); ok {
		l.emit(Wake{At: at})
	}
	out := l.out
	l.out = nil
	return out
}

// take records what an event says.
func (l *Loop) take(ev Event) {
	l.invalidateJudgement(ev)
	switch ev := ev.(type) {
	case Hinted:
		l.hinted(ev)
	case Listing:
		l.listing(ev)
	case Listed:
		l.listed(ev)
	case Looked:
		l.looked(ev)
	case Committed:
		l.committed(ev)
		l.reviewKept()
	case LogPhase:
		l.unconfirmed.phase = ev
		l.reviewKept()
	case Withheld:
		l.withheld(ev)
	case Passed:
		l.passed(ev)
	case CheckAgain:
		l.refusals.changed()
	case Proposed:
		l.proposed(ev)
	case Fetched:
		l.fetched(ev)
	case WriterGone:
		l.writerGone(ev.Path)
	case OtherTrees:
		l.otherTreesAnswered(ev)
	case GatewayState:
		l.gatewayAnswered(ev)
	case Recheck:
		l.inquiry.urgent = true
		l.streaks.awaitedAt = l.now
		l.finishDraftsOf(ev)
		l.recheckBusy(ev)
		if ev.AwaitsVerdicts {
			l.outbox.Ask()
		}
	case Finished:
		l.finishDrafts(ev.UpTo)
	case Judged:
		l.judgedByGateway(ev)
	case PeerBack:
		l.peerBack()
	case Applied:
		l.applied(ev)
	case RootLost:
		l.rootGone(ev.Why)
	case RootBack:
		l.touches.add("", l.now)
		l.rootFound(ev)
	case Scanned:
		l.scanEnded(ev.Unread)
	case LocationChanged:
		l.locationChanged(ev)
	case Ruling:
		l.rule(ev)
	case VersionReached:
		l.releaseVersion(ev)
	case GiveUpEdits:
		l.giveUpEdits(ev)
	case Paused:
		l.root.pause(true)
	case Resumed:
		l.root.pause(false)
		for w := range l.works.each {
			l.deployed.add(w.path)
		}
		for _, p := range ev.Restore {
			l.hint(p)
			l.rulePath(p, Restore)
		}
	case IgnoredChanged:
		l.refusals.ignoredChanged(l.now, l.timers)
	case Tick:
	}
}

// Ancestor returns a copy of the current ancestor, in O(1).
func (l *Loop) Ancestor() *AncestorMap { return l.anc.Clone() }

// reportProgress asks the executor to save that the node has joined, and which revision the disk has reached.
func (l *Loop) reportProgress() {
	if !l.mayAct() {
		return
	}
	l.endFilling()
	if l.root.awaitsIdle() && (l.works.allStuck() || l.sharedJoinSettled()) && l.root.idle() {
		l.emit(Joined{})
	}
	if follow, ok := l.progress.advance(l.view.Revision, l.works, len(l.root.unread) == 0); ok {
		l.emit(follow)
	}
}

// mayAct reports whether paths may be decided. The root must be there, its first scan
// complete, and the log as new as anything that this disk agreed on.
func (l *Loop) mayAct() bool {
	return !l.location.Unknown && l.root.usable() && l.view.Tree != ""
}

func (l *Loop) emit(e Effect) { l.out = append(l.out, e) }

// readyAll decides all paths again, except for those that wait for an answer or a look
// first. After the scan of a new tree these are nearly all.
func (l *Loop) readyAll() {
	for w := range l.works.each {
		switch w.state {
		case lookDue, looking, fetching, applying:
		default:
			l.ready.add(w.path)
		}
	}
}
