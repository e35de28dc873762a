package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer/loop"
)

// node models a daemon with its machine, its gateway and its operator. The loop is the real one,
// and the executor is a model.
type node struct {
	w      *world
	index  int
	id     string
	leases bool           // leases work on its file system
	adopt  bool           // it joined with --adopt
	edits  manifest.Edits // the setting for edits in its tree during this run of the daemon

	clusterWins bool // its daemon gives up what differs at each start
	unconnected bool // it has not connected the tree into which treeLink leads
	hasLostLock bool // its commands write without their lock

	on     *mount // the shared mount with its tree, or nil for a local tree
	acting bool   // it believes that it is the steward
	downAt time.Time

	standby *standbyCopy // nil if it keeps none

	// State on the machine's disks.
	disk     *disk
	volume   volume
	ignore   nodeRules
	store    *store
	saved    savedState
	journals journals
	refused  map[manifest.Path]rejection // the versions that its gateway has rejected
	seq      uint64                      // last number of a proposal
	snap     *snapshot                   // the snapshot with which Raft starts
	epoch    uint64                      // of its announcement

	hold manifest.Revision // at which an operator holds the tree, or 0

	// State of the machine.
	skew time.Duration // difference of its clock to the true time
	boot bool          // no power cut since the last Follow
	root root
	gone bool // removed for good

	hasLostPower bool // at any time

	stopped  bool // the gateway does not run
	restored restoredTree
	writers  writerWatch

	pollPlanned int // the run of the daemon in which the gateway's next answer is scheduled, or 0

	// State in the daemon's memory.
	alive   bool
	life    int // number of this run of the daemon; events of earlier runs are ignored
	loop    *loop.Loop
	machine *machine.Machine
	applied int // how many records of the log the machine has applied
	backlog int // how many the log had at the start
	reader  reader
	wake    time.Time
	jobs    []job // to be persisted, in order
	rest    map[manifest.Path]quietFile
	rules   nodeOracle
	excuses excuses

	pausedLife int // the run of the daemon whose loop is paused for a deployment, or 0

	left       map[manifest.Path]leftChange // by restores
	approvedIn map[manifest.Path]int        // the run of the daemon in which an operator has last approved each path
}

// savedState is the part of the executor's state that survives a restart.
type savedState struct {
	ancestors map[manifest.Path]loop.Ancestor
	rewrites  map[manifest.Path]loop.Update
	removed   map[manifest.Path]manifest.Revision
	notes     map[manifest.Path]loop.Note
	conflicts []conflict
	displaced []displacedFile
	joined    bool
	begun     bool
	closed    bool
	followed  manifest.Revision
	reached   manifest.Revision
}

func (w *world) newNode() *node {
	n := &node{
		w: w, index: len(w.nodes), leases: !w.chance(w.opt.Leaseless),
		disk: newDisk(), boot: true, refused: map[manifest.Path]rejection{},
		saved: savedState{ancestors: map[manifest.Path]loop.Ancestor{}, notes: map[manifest.Path]loop.Note{}},
	}
	n.id = fmt.Sprintf("n-%d", n.index)
	n.store = newStore(fmt.Sprintf("s-%d", n.index))
	n.rules, n.excuses = newNodeOracle(), excuses{}
	n.approvedIn = map[manifest.Path]int{}
	n.writers = newWriterWatch()
	n.edits = w.randomEditSetting()
	n.clusterWins = w.opt.clusterWins > 0 && w.chance(w.opt.clusterWins)
	w.nodes = append(w.nodes, n)
	return n
}

// announcement returns the command with which the node describes itself in the log.
func (n *node) announcement() *pb.Command {
	m := &pb.Member{Id: n.id, Name: n.id, Store: n.store.id, AddressEpoch: n.epoch}
	if n.w.opt.needsNewestFormat() {
		m.Format = machine.MaxFormat
	}
	return command(&pb.Command{TimeNs: n.wall(), Do: &pb.Command_PutMember{PutMember: &pb.PutMember{Member: m}}})
}

// wall returns the time of the machine's clock. The loop gets monotonic time instead.
func (n *node) wall() int64 { return n.w.now.Add(n.skew).UnixNano() }

func (n *node) stepClock() {
	n.skew += n.w.some(48*time.Hour) - 24*time.Hour
	n.w.trace("node %d: clock steps to %+v", n.index, n.skew)
}

// later schedules do after at most about the given time, unless the daemon ends before.
func (n *node) later(most time.Duration, do func()) {
	life := n.life
	n.w.after(n.w.mostly(most), func() {
		if n.alive && n.life == life {
			do()
		}
	})
}

func (n *node) start() {
	if n.alive || n.gone {
		return
	}
	w := n.w
	w.trace("node %d starts", n.index)
	n.alive = true
	n.seq = (n.seq/reservedProposals + 1) * reservedProposals

	n.machine, n.applied, n.backlog = machine.NewMachine(), 0, len(w.log)
	if n.snap != nil {
		n.restore(n.snap)
	}
	n.startStandby()
	n.openTree()
}

// openTree starts a new loop with the saved state. Everything that the loop before had begun ends.
func (n *node) openTree() {
	n.life++
	n.wake, n.jobs, n.rest = time.Time{}, nil, map[manifest.Path]quietFile{}
	n.openRules()
	n.replayJournals()
	st := loop.State{
		Ancestors: loop.NewAncestorMap(), Notes: map[manifest.Path]loop.Note{},
		Joiner: !n.saved.joined, Begun: n.saved.begun, Closed: n.saved.closed, SameBoot: n.boot, Followed: n.saved.followed, Reached: n.saved.reached,
	}
	st.Rewritten = n.saved.rewritten()
	st.Sent, st.Removed = slices.Clone(n.journals.sent), maps.Clone(n.saved.removed)
	for p, a := range n.saved.ancestors {
		st.Ancestors.Set(p, a)
	}
	for p, note := range n.saved.notes {
		st.Notes[p] = note
	}
	n.reader = reader{at: st.Followed, floor: st.Floor(), began: st, joiner: st.Joiner}
	n.reader.began.Ancestors = st.Ancestors.Clone()
	n.edits = n.settings()
	n.saved.closed = n.saved.closed || n.edits != manifest.EditsOffered
	n.loop = loop.New(n.loopConfig(), st)
	n.rules.started(n.saved.notes)
	n.post(loop.Tick{})
	n.acting = false
	n.later(500*time.Millisecond, n.notifyLocation)
	n.checkRootAtStart()
	n.applyLog()
	n.announce()
	n.scheduleHousekeeping()
	n.scheduleQuarantineCheck()
	n.scheduleStandbyStep()
}

// reservedProposals is how many proposal numbers a daemon reserves at once. After a restart it does not use
// the remaining ones.
const reservedProposals = 4096

// scheduleHousekeeping regularly scans the tree, reads the log, and sometimes takes a snapshot.
func (n *node) scheduleHousekeeping() {
	n.w.after(10*time.Second+n.w.some(10*time.Second), n.whileRunning(func() {
		if n.on == nil || n.acting {
			n.do(loop.Rescan{})
		} else {
			n.hasRoot() // the daemon also checks the marker regularly
		}
		n.applyLog()
		if n.w.chance(0.3) && !n.w.faultsEnded { // no node restarts after that
			n.snap = n.w.freeze(n.machine, n.applied)
		}
		n.scheduleHousekeeping()
	}))
}

// whileRunning returns a function that calls do unless the daemon has ended or restarted.
func (n *node) whileRunning(do func()) func() {
	life := n.life
	return func() {
		if n.alive && n.life == life {
			do()
		}
	}
}

// announce commits the id of this node's blob store, and tries again until the log has it. It
// uses a short, regular interval, because the delays of later are sometimes minutes.
func (n *node) announce() {
	again := func() { n.w.after(n.w.some(2*time.Second), n.whileRunning(n.announce)) }
	if slices.ContainsFunc(n.machine.Members(), func(m memberInfo) bool { return string(m.ID) == n.id && m.Store != n.store.id }) {
		if l := n.w.leader(n); l != nil && !n.gone {
			n.w.append(record{cmd: n.announcement()})
		}
		again()
	} else if n.applied < len(n.w.log) {
		again()
	}
}

// crash ends the daemon. With power, the whole machine loses its power.
func (n *node) crash(power bool) {
	if !n.alive {
		return
	}
	n.w.trace("node %d crashes, power %v", n.index, power)
	n.alive, n.downAt = false, n.w.now
	n.life++
	if power {
		n.boot, n.hasLostPower = false, true
		n.journals = journals{}
		n.powerCut()
	} else if n.w.opt.editsAfterCrash {
		n.editAfterCrash()
	}
}

// maybeCrash sometimes crashes the daemon between two steps of one task. It reports whether it did.
func (n *node) maybeCrash() bool {
	if n.w.faultsEnded || !n.w.chance(n.w.opt.Mishaps) {
		return false
	}
	n.w.trace("node %d crashes between two steps", n.index)
	n.crash(n.w.chance(0.3))
	n.w.after(n.w.some(4*time.Second), n.start)
	return true
}

// reader reads the log for the loop, as the executor does.
type reader struct {
	at    manifest.Revision // the newest revision that the loop knows
	floor manifest.Revision // the log is ignored until it has reached this revision
	read  bool              // the loop has received a part of the log in this run
	began loop.State        // the state at the start, until the log was read once

	joiner bool // the run began as a joiner; all its commits may use the backlog, so that faults meet it often
}

// readLog passes new commits to the loop.
func (n *node) readLog() {
	r := &n.reader
	view, ok := n.view()
	if !ok || view.Revision < max(r.at, r.floor) || r.read && view.Revision == r.at {
		return
	}
	commits, whole := n.machine.Since(treeName, r.at)
	ev := loop.Committed{View: view, Jump: !whole, Joining: r.joiner}
	if !whole {
		n.excuseUnrecorded()
	}
	if r.began.Joiner && !r.began.Begun {
		commits, ev.Jump = nil, true
	}
	if !r.read {
		ev.Lately = n.lately()
		n.w.oracle.deletions.restarted(n)
	}
	for _, c := range commits {
		if c.Revision > view.Revision {
			break
		}
		if !r.read {
			c.Changes = r.began.News(c)
		}
		ev.Commits = append(ev.Commits, c)
	}
	r.at, r.read, r.began = view.Revision, true, loop.State{}
	n.post(ev)
	n.maybeCrash()
}

// lately returns the commits of the guard's last minute, as the syncer does.
func (n *node) lately() (lately []manifest.Commit) {
	for _, c := range slices.Backward(n.machine.History(treeName, 0, 0)) {
		if time.Duration(n.wall()-c.Time).Abs() <= time.Minute {
			lately = append(lately, c)
		}
	}
	return lately
}
