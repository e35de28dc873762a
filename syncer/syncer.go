package syncer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/longlock"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/obsolete"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// Syncer is the executor of one tree's Loop.
//
// One goroutine owns the Loop and does nothing slow. It hands events in and
// starts the effects that come out. Lookers, scanner, watcher, persister,
// proposals, fetches and the two lanes for steps run beside it, and answer
// through the inbox. All of them run inside Run.
type Syncer struct {
	cfg         Config
	logger      *slog.Logger
	inbox       *inbox
	loop        *loop.Loop             // owned by Run's loop goroutine
	marker      string                 // name of the marker of the root that the loop knows; owned by the loop goroutine, like find
	finding     uint64                 // number of the finding of that root
	loggedEdits map[manifest.Path]bool // edits that were logged in this run; owned by the loop goroutine
	tree        *worktree.Tree

	lookers      *lookers
	scanner      *scanner
	watcher      *watcher
	echoes       echoFilter
	renamed      renamedDirs
	lanes        lanes
	closes       *closeWatch
	mounts       *mountDetector
	waiting      *waitingRecorder
	flood        commitThrottle
	reasons      sync.Map               // why the deletion of a manifest.Path was approved
	restorers    sync.Map               // a namedCopy by its path
	approver     atomic.Pointer[string] // who has given the last approval; nil: nobody is known
	rootLooks    rootLooks
	noteCheck    noteCheck
	openedAt     time.Time
	proposals    chan struct{} // tokens of small proposals under way
	bigProposals chan struct{} // tokens of large ones
	fetches      obsolete.Guard

	winsFirstRoot    bool        // Config.ClusterWins has yet to find a root; it belongs to guardRoot
	newMarkerAllowed atomic.Bool // the next look for the root may make a new marker
	running          atomic.Bool
	idle             atomic.Bool   // RunIdle has taken the place of Run
	closed           chan struct{} // closed by Close
	closing          sync.Once
	starting         atomic.Bool                  // loop.Status.Starting
	importing        atomic.Bool                  // loop.Loop.Importing
	started          await.Signal                 // sent when that ends
	lastStatus       atomic.Pointer[cachedStatus] // nil before the first call of Status
	lastPlaced       atomic.Uint64                // the last answer of Placed about the present root
	firstRoot        *worktree.Found              // the root that Open found; nil: none

	movingAside longlock.Mutex
	finishing   atomic.Int32 // counts the commands in finishEdits

	background    sync.WaitGroup    // goroutines that effects have started
	rounds        await.Broadcast   // sent after each round of the loop
	readUpTo      manifest.Revision // revision of the last Committed; owned by watchLog
	readAhead     manifest.Revision // its View.Ahead, likewise
	agreedFloor   atomic.Uint64     // newest revision that any path had agreed on when this run began
	logRead       bool
	agreementVoid atomic.Bool // nothing counts any more that was agreed on before
	initial       loop.State  // the state with which this run began, until the log was read once
}

// ErrRunning means that Run was called twice, or Close during Run.
var ErrRunning = errors.New("the syncer is running")

// ErrClosed is the answer of a Syncer that was closed before or during a call.
var ErrClosed = errors.New("the tree was closed, because it has moved or the daemon stops: try again")

// Open loads the records of the tree, and recovers from an unfinished plan. A missing root is no
// error, because Run waits for it.
func Open(cfg Config) (*Syncer, error) {
	cfg.setDefaults()
	s := &Syncer{
		cfg: cfg, logger: cfg.Logger.With("tree", cfg.Tree), inbox: newInbox(), openedAt: time.Now(), loggedEdits: map[manifest.Path]bool{},
		proposals: make(chan struct{}, 8), bigProposals: make(chan struct{}, 2), started: await.NewSignal(),
		closed: make(chan struct{}), lanes: lanes{small: newLane(), big: newLane(), folders: &placedFolders{}},
	}
	s.mounts, cfg.Superseded = newMountDetector(s), s.superseded
	tree, opened, err := worktree.Open(cfg.Config, worktree.Hooks{
		Shared: s.onMount, MayWrite: s.mayWrite, Placing: s.echoes.expect, ScanLater: s.scanLater,
		Unseen:   func(p manifest.Path) { s.inbox.hint(p) },
		RootLost: func(why string) { s.inbox.post(loop.RootLost{Why: why}) },
	})
	if err != nil {
		return nil, err
	}
	s.tree, s.firstRoot = tree, opened.Found
	s.cfg.Ignore = tree.Ignore()
	s.lookers = &lookers{s: s, small: make(chan struct{}, smallLookers), large: await.NewSignal()}
	s.scanner = &scanner{s: s, wake: await.NewSignal(), dirs: map[manifest.Path]bool{}}
	s.watcher = &watcher{s: s, changed: await.NewSignal()}
	s.closes = &closeWatch{s: s, busy: map[manifest.Path]int{}, watched: map[manifest.Path]struct{}{}, watches: map[uint32]manifest.Path{}}
	s.waiting = &waitingRecorder{s: s, wake: await.NewSignal()}
	s.begin(opened.State)
	return s, nil
}

// begin makes the loop from what is known about the tree.
func (s *Syncer) begin(known loop.State) {
	s.readUpTo = known.Followed
	s.agreedFloor.Store(uint64(known.Floor()))
	s.initial = known
	if known.Joiner && !known.Begun {
		s.cfg.Outdated = nil // it fetches content while the log still arrives
	}
	if known.Ancestors != nil {
		s.initial.Ancestors = known.Ancestors.Clone()
	}
	known.FoundUnconfirmed = s.cfg.FoundUnconfirmed
	s.loop = loop.New(s.cfg.Loop, known)
	s.starting.Store(s.cfg.ClusterWins && s.loop.Status().Starting)
	s.importing.Store(s.loop.Importing() && s.firstRoot != nil)
	s.winsFirstRoot = s.cfg.ClusterWins && s.firstRoot == nil
	s.mounts.view.joiner = s.loop.UnknownHeld() || s.firstRoot != nil && s.firstRoot.Fresh
}

// Starting reports whether a start with ClusterWins has yet to end. It also answers after Close.
func (s *Syncer) Starting() bool { return s.starting.Load() }

// Importing reports whether a part of the tree's first import is on its way to the log. It never waits.
func (s *Syncer) Importing() bool { return s.importing.Load() && s.hasRoot() }

// FinalCounts counts the files that Run has written and deleted. Run must have returned.
func (s *Syncer) FinalCounts() loop.FileCounts { return s.loop.Status().Placed }

// Worktree returns the directory that the Syncer works in.
func (s *Syncer) Worktree() *worktree.Tree { return s.tree }

// RestoreConflict puts the content of one or more conflicts back into the tree. It is then
// proposed like any other edit.
func (s *Syncer) RestoreConflict(ctx context.Context, ids ...string) error {
	return errors.Join(lists.Map(s.RestoreEach(ctx, ids), func(e *worktree.CopyError) error { return e })...)
}

// RestoreEach is RestoreConflict with an error for each conflict that stays.
func (s *Syncer) RestoreEach(ctx context.Context, ids []string) []*worktree.CopyError {
	return s.tree.RestoreConflicts(ctx, ids, func(paths []manifest.Path) { s.inbox.hintWitnessed(paths, nil) })
}

// Carry is worktree.Tree.Carry. The edit is then proposed like any other.
func (s *Syncer) Carry(ctx context.Context, p manifest.Path, edit manifest.Entry, replaces func(manifest.Entry) bool) error {
	err := s.tree.Carry(ctx, p, edit, replaces)
	if err == nil {
		s.inbox.hintWitnessed([]manifest.Path{p}, nil)
	}
	return err
}

// Run works until ctx ends. It returns when everything that it started has ended.
func (s *Syncer) Run(ctx context.Context) error {
	if !s.running.CompareAndSwap(false, true) {
		return ErrRunning
	}
	defer s.running.Store(false)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	if s.firstRoot != nil {
		s.watcher.reset(s.firstRoot.Root.FS)
		s.mounts.begin(s.firstRoot.Root)
		s.inbox.post(rootBack(*s.firstRoot, s.cfg.Aside))
	} else {
		lost, _ := s.tree.Root().State()
		s.inbox.post(loop.RootLost{Why: lost})
	}
	s.firstRoot = nil

	var wg sync.WaitGroup
	for name, fn := range map[string]func(context.Context){
		"root": s.guardRoot, "log": s.watchLog, "file events": s.watcher.run, "closed files": s.closes.run, "scans": s.scanner.run, "looks": s.lookers.run,
		"small changes": s.runSmallLane, "large changes": s.runBigLane, "displaced files": s.tree.RunQuarantine, "mounts": s.mounts.run,
		"access": s.followAccess,
	} {
		wg.Go(func() {
			ctx, ended := pulse.Part(ctx, name)
			defer ended()
			fn(ctx)
		})
	}
	persisting, persisted := pulse.Part(context.WithoutCancel(ctx), "records")
	defer persisted()
	stopPersisting := periodic.InBackground(persisting, s.tree.RunRecords)

	var damaged error
	wg.Go(func() {
		select {
		case <-ctx.Done():
		case damaged = <-s.tree.Damaged():
			cancel()
		}
	})
	wg.Go(func() { s.waiting.run(ctx) })
	s.runLoop(ctx)
	wg.Wait()
	s.waiting.record(s.loop.Waiting)
	s.background.Wait()
	stopPersisting() // last, because all others hand their results to it
	if damaged != nil {
		return fmt.Errorf("tree %s: %w; start the node again: it renames the damaged file, "+
			"and holds files that differ from the committed ones", s.cfg.Tree, damaged)
	}
	return nil
}

// Close closes root and records. Run must have returned.
func (s *Syncer) Close() error {
	if s.running.Load() {
		return ErrRunning
	}
	s.closing.Do(func() { close(s.closed) })
	return errors.Join(s.watcher.close(), s.tree.Close())
}

// Closed reports whether Close was called.
func (s *Syncer) Closed() bool { return await.IsClosed(s.closed) }

// sweepInterval is how often an idle loop is told the time, so that it can free what its deletion
// guard remembers of new files.
const sweepInterval = 30 * time.Second

// runLoop is the goroutine that owns the Loop.
func (s *Syncer) runLoop(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	sweep := time.NewTicker(sweepInterval)
	defer sweep.Stop()
	s.handle(ctx, loop.Tick{}, timer)
	for {
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			s.inbox.post(loop.Tick{})
		case <-sweep.C:
			s.inbox.post(loop.Tick{})
		case <-s.inbox.ready:
		}
		pulse.Busy(ctx, pulse.Short)
		events, calls := s.inbox.take()
		for _, ev := range events {
			s.handle(ctx, ev, timer)
		}
		s.importing.Store(s.loop.Importing())
		for _, fn := range calls {
			fn(s.loop)
		}
		if len(events) > 0 { // a question alone changes nothing
			s.rounds.Send()
			s.waiting.wake.Send()
		}
	}
}

// handle passes one event to the loop and starts the effects.
func (s *Syncer) handle(ctx context.Context, ev loop.Event, timer *time.Timer) {
	// Results from before the root was lost say nothing about the root that was
	// found later.
	if seen, ok := ev.(rootEvent); ok {
		ev = seen.Event
		if _, back := ev.(loop.RootBack); !back && seen.find != s.finding {
			return
		} else if back {
			if s.finding != 0 && s.loop.HasRoot() {
				// The root was lost again before the loop knew that it was back,
				// or found again before the loop knew that it was lost. Running
				// work belongs to the earlier finding, and its answers are
				// dropped.
				s.handle(ctx, loop.RootLost{Why: "it was lost for a moment"}, timer)
			}
			s.marker, s.finding = seen.marker, seen.find
		}
	}
	ruling, awaited := ev.(awaitedRuling)
	if awaited {
		ev = ruling.Ruling
	}
	back, isBack := ev.(loop.RootBack)
	if back.Fresh {
		s.lastPlaced.Store(0) // before the loop is busy with the new root
	}

	effects := s.loop.Handle(s.cfg.Now(), ev)
	if isBack {
		s.mounts.setHoldsUnknown(s.loop.UnknownHeld())
	}
	for _, e := range joinRecords(effects) {
		switch e := e.(type) {
		case loop.Look:
			s.renamed.recall(e.Paths, s.loop.Ancestor, s.cfg.Now())
			s.lookers.add(e.Paths)
		case loop.Propose:
			marker := s.marker
			s.background.Go(func() { s.propose(ctx, e, marker) })
		case loop.Fetch:
			s.fetch(ctx, e)
		case loop.Apply:
			s.logRepairs(e)
			s.lanes.add(markedApply{e, s.marker})
		case loop.Record:
			s.tree.Record(worktree.Job{Marker: s.marker, Updates: e.Updates})
			s.followUpdates(ctx, e.Updates)
		case loop.Remember:
			s.logEdit(e)
			s.tree.Record(worktree.Job{Notes: []loop.Remember{e}})
			s.tellHeld()
		case loop.Follow:
			s.tree.Record(worktree.Job{Marker: s.marker, Followed: e.Revision, Looked: true})
		case loop.Joined:
			s.tree.Record(worktree.Job{Marker: s.marker, Joined: true})
			s.tellHeld()
		case loop.Opened:
			s.tree.Record(worktree.Job{Opened: true})
		case loop.Started:
			s.starting.Store(false)
			s.started.Send()
		case loop.AskGateway:
			s.background.Go(func() { s.askGateway(ctx) })
		case loop.AskOtherTrees:
			s.background.Go(func() { s.askOtherTrees(ctx) })
		case loop.Keep:
			s.keepAside(e)
		case loop.Ruled:
			if awaited {
				ruling.answer <- e.Paths
			}
		case loop.Rescan:
			s.scanner.request("")
		case loop.Wake:
			timer.Reset(max(0, e.At.Sub(s.cfg.Now())))
		}
	}
}

// joinRecords makes one Record of those that follow each other, because the loop emits one for
// each path. It changes the list.
func joinRecords(effects []loop.Effect) []loop.Effect {
	joined := effects[:0]
	var updates []loop.Update
	for i, e := range effects {
		if r, ok := e.(loop.Record); ok {
			updates = append(updates, r.Updates...)
			if i+1 < len(effects) {
				if _, more := effects[i+1].(loop.Record); more {
					continue
				}
			}
			e, updates = loop.Record{Updates: updates}, nil
		}
		joined = append(joined, e)
	}
	return joined
}

// tellHeld informs the other nodes of a mount whether anything here is unknown.
// It does nothing while the loop does not know yet that the root was found again.
func (s *Syncer) tellHeld() {
	if s.finding == s.tree.Root().Finding() {
		s.mounts.setHoldsUnknown(s.loop.UnknownHeld())
	}
}

// Hint reports paths that may differ. The loop asks for looks at them.
func (s *Syncer) Hint(paths ...manifest.Path) { s.inbox.hint(paths...) }

// ask runs fn on the loop's goroutine and waits for its result. If ctx ends
// first, fn may still run, and its result is dropped.
func ask[T any](ctx context.Context, s *Syncer, fn func(*loop.Loop) T) (answer T, err error) {
	answers := make(chan T, 1)
	s.inbox.call(func(l *loop.Loop) { answers <- fn(l) })
	return receive(ctx, s.closed, answers)
}

// receive waits for an answer until ctx ends or the Syncer is closed.
func receive[T any](ctx context.Context, closed <-chan struct{}, answers <-chan T) (answer T, err error) {
	select {
	case <-ctx.Done():
		return answer, ctx.Err()
	case <-closed:
		return answer, ErrClosed
	case answer = <-answers:
		return answer, nil
	}
}
