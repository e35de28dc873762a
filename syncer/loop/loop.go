package loop

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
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
	// Adopt proposes the files in the tree of a joiner instead of holding them.
	Adopt bool
	// Edits says what happens to edits in this tree.
	Edits manifest.Edits
	// Placing: nothing is done before the first LocationChanged.
	Placing bool
	// Former reports whether a path held some content in an earlier revision, as far
	// as the history goes back. It reads the log. It may be nil.
	Former func(manifest.Path, manifest.Entry) bool
	// Order is how the gateway wants files to come and go.
	Order manifest.Order
}

// DefaultConfig returns the values that production uses.
func DefaultConfig(self, tree string) Config {
	return Config{
		Self: self, Tree: tree,
		Settle: time.Second, Burst: 15 * time.Second, Window: time.Minute,
		MaxDelete: manifest.DefaultDeleteLimit(),
		BigFile:   4 << 20, BatchChanges: 400, BatchBytes: 48 << 10, BatchContent: 32 << 20,
	}
}

// Loop decides what is to be done for one tree. It is pure: Handle takes what happened
// and returns what to do. One goroutine at a time may use it.
//
// A path on which disk and log differ, or may differ, has a work. Any other path is
// assumed to be as its ancestor says. A step checks that before it changes the disk.
type Loop struct {
	cfg   Config
	now   time.Time
	state State

	anc         *AncestorMap
	changedDirs changedDirs
	notes       map[manifest.Path]Note
	noted       noteIndex
	view        manifest.View
	floor       manifest.Revision // State.Floor, which the view must have reached

	works *workMap
	// troubled has the time of the first failed attempt of each path that does not go on.
	troubled map[manifest.Path]time.Time

	ready pathSet // works to decide in this call
	looks pathSet // paths to look at in this call
	// laterLooks are due, too. They are many, and only some are looked at at a time.
	laterLooks pathQueue
	looking    int // paths in that state
	timers     timerHeap

	location LocationChanged // which directory the root is

	unread    []Trouble // directories that the last complete scan could not read
	covers    pathSet   // paths where something hides what is committed below (cover.go)
	volumes   pathSet   // directories with a file system of their own, by their ancestors
	careful   pathSet   // directories with a note that what is below them is unknown (unread.go)
	scanned   bool      // a scan was complete since the root was found
	rooted    bool      // a scan was complete in this run, so file events were missed while the root was lost
	takeover  bool      // an operator has approved the next root, so the other nodes are to follow it
	takenOver bool      // that has begun, and its edits have not come to rest yet
	refill    bool      // unknown files in the root are kept aside, because it is filled anew or of an earlier incarnation
	// otherRoot: this run began with another root, whose proposals may still be
	// committed.
	otherRoot bool
	begun     *manifest.Revision // the view that a joiner of this run was compared with first
	joined    bool               // the joiner's time is over; Joined is sent when all is quiet, because a crash before that begins anew
	afterCut  bool               // this run began after a loss of power, so the log may still have proposals from before it
	cutSeen   bool               // paths that differed after the loss of power are marked (work.afterPowerLoss)
	rootLost  string             // why nothing may be done; empty if the root is there

	queue    pathQueue       // known, to be proposed with the next batch
	links    pathQueue       // … once what they lead to is
	removals pathQueue       // judged deletions, to be proposed with the next batch
	leaving  pathSet         // directories to be deleted or replaced once they are empty
	toApply  pathSet         // staged steps
	inOrder  []manifest.Path // toApply in the order of its steps, when it was sorted last
	later    pathSet         // staged, but what they lead to or replace is still to come
	// Big files go one by one, so that small ones do not wait for them.
	bigQueue   pathSet
	bigToApply pathSet
	bigComing  pathSet // committed, and not known to be in place
	together   together

	batches   map[uint64][]manifest.Path // proposed and not answered
	answered  pathSet                    // proposed and answered; the view does not show it yet
	lastBatch uint64
	lane      lane
	applying  int // steps of the Apply of small changes

	deletions deletionGuard
	refusals  refusals
	rulings   map[manifest.Path]Verb
	repairs   repairs
	shut      shut
	wants     map[manifest.Digest][]manifest.Path // fetched blobs, and the paths that need them
	asks      []manifest.BlobRef                  // blobs to fetch in this call
	bases     manifest.Bases                      // older versions of these
	lacks     map[manifest.Digest]lack            // blobs that could not be fetched

	told   manifest.Revision // the newest revision that Status has reported as applied
	placed manifest.Revision // the same for Placed

	strayed string // see Strayed

	out []Effect
}

// New starts from saved state. Handle(now, Tick{}) returns its first effects.
func New(cfg Config, st State) *Loop {
	l := &Loop{
		cfg: cfg, state: st, anc: st.Ancestors, notes: st.Notes,
		changedDirs: newChangedDirs(), noted: newNoteIndex(),
		works: newWorkMap(), troubled: map[manifest.Path]time.Time{}, ready: pathSet{}, looks: pathSet{}, laterLooks: newPathQueue(manifest.Order{}), answered: pathSet{},
		queue: newPathQueue(cfg.Order), links: newPathQueue(manifest.Order{}), removals: newPathQueue(manifest.Order{}), leaving: pathSet{}, toApply: pathSet{}, later: pathSet{},
		bigQueue: pathSet{}, bigToApply: pathSet{}, bigComing: pathSet{}, together: newTogether(),
		batches: map[uint64][]manifest.Path{}, rulings: map[manifest.Path]Verb{},
		wants: map[manifest.Digest][]manifest.Path{}, deletions: newDeletionGuard(), careful: pathSet{}, covers: pathSet{}, volumes: pathSet{},
		lacks: map[manifest.Digest]lack{}, repairs: newRepairs(), refusals: refusals{seen: map[manifest.Path]*Observation{}},
	}
	l.state.Ancestors = nil // the first view replaces them by ones that share its memory
	if l.anc == nil {
		l.anc = NewAncestorMap()
	}
	l.refill = st.Joiner && st.Aside
	l.afterCut = !st.SameBoot
	l.location.Unknown = cfg.Placing
	if l.notes == nil {
		l.notes = map[manifest.Path]Note{}
	}
	for p, n := range l.notes {
		l.noted.add(p, n)
		l.refusals.noted(p, n)
		if n.Guard.IsUnread() {
			l.careful.add(p)
		}
		if n.Guard.covers() {
			l.covers.add(p)
		}
	}
	l.anc.All(func(p manifest.Path, a Ancestor) bool {
		if a.Stamp.Volume != 0 {
			l.volumes.add(p)
		}
		return true
	})
	l.view.Manifest = manifest.New()
	l.floor = st.Floor()
	if n, ok := l.notes[""]; ok && n.Guard == GuardRoot {
		l.rootLost = n.Why
	}
	l.out = append(l.out, Rescan{})
	return l
}

// Handle takes one event and returns what is to be done now, in order.
func (l *Loop) Handle(now time.Time, ev Event) []Effect {
	l.now = now

	// The event changes the states of single paths, and so does time. Both only
	// mark paths as ready to be decided or as due for a look.
	l.take(ev)
	l.fireTimers()

	// Only then are paths decided, all of them together, because deletions are
	// judged by their number and directories depend on what is in them.
	l.decideReady()

	// Some special times end when everything is decided. These steps note what stays
	// held, and may make further paths due for a look.
	l.endJoining()
	l.endClosed()
	l.endUnread()
	l.acceptVolumes()

	// The steps above have collected requests. Each kind is sent as one.
	l.sendFetch()
	l.sendLooks()

	// Last, because it is true only if no path has work left.
	l.reportFollowed()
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
	l.noteEvent(ev)
	switch ev := ev.(type) {
	case Hinted:
		l.hinted(ev)
	case Looked:
		l.looked(ev)
	case Committed:
		l.committed(ev)
	case Proposed:
		l.proposed(ev)
	case Fetched:
		l.fetched(ev)
	case WriterGone:
		l.writerGone(ev.Path)
	case Recheck:
		l.recheckBusy()
	case PeerBack:
		l.peerBack()
	case Applied:
		l.applied(ev)
	case RootLost:
		l.rootGone(ev.Why)
	case RootBack:
		l.rootFound(ev.Fresh, ev.Aside)
	case Scanned:
		l.scanEnded(ev.Unread)
	case LocationChanged:
		l.locationChanged(ev)
	case Ruling:
		l.rule(ev)
	case IgnoredChanged:
		l.ignoredChanged()
	case Tick:
	}
}

// Ancestor returns a copy of the current ancestor, in O(1).
func (l *Loop) Ancestor() *AncestorMap { return l.anc.Clone() }

// reportFollowed asks the executor to save the newest revision that the disk has
// reached. It does so only when no path has work left.
func (l *Loop) reportFollowed() {
	if !l.mayAct() {
		return
	}
	l.takenOver = l.takenOver && !l.allStuck()
	if l.joined && l.allStuck() {
		l.joined = false
		l.emit(Joined{})
	}
	sameBoot := l.state.SameBoot || l.overcome()
	switch {
	case sameBoot && l.works.len() == 0 && (l.view.Revision > l.state.Followed || !l.state.SameBoot || !l.state.MountsKnown):
		l.state.Followed, l.state.MountsKnown = l.view.Revision, true
		l.emit(Follow{Revision: l.view.Revision})
	case sameBoot && !l.state.SameBoot:
		l.state.MountsKnown = true
		l.emit(Follow{Revision: l.state.Followed})
	}
	l.state.SameBoot = sameBoot
}

// overcome reports whether everything that a loss of power may have damaged has been
// decided. Each path that differed after the first complete scan must have come to
// rest once. Later edits do not delay that.
func (l *Loop) overcome() bool {
	if len(l.unread) > 0 {
		return false
	}
	left := false
	l.works.each(func(w *work) bool {
		if !l.cutSeen {
			w.afterPowerLoss = true
		}
		left = left || w.afterPowerLoss
		return !(left && l.cutSeen)
	})
	l.cutSeen = true
	return !left
}

// mayAct reports whether paths may be decided. The root must be there, its first scan
// complete, and the log as new as anything that this disk agreed on.
func (l *Loop) mayAct() bool {
	return !l.location.Unknown && l.rootLost == "" && l.scanned && l.view.Tree != ""
}

func (l *Loop) emit(e Effect) { l.out = append(l.out, e) }

// committed takes new revisions and finds the paths that they changed.
func (l *Loop) committed(ev Committed) {
	first := l.view.Tree == ""
	if ev.View.Revision < max(l.view.Revision, l.floor, l.state.Followed) {
		return // old, or from a log that has not reached what this disk agreed on
	}
	was := l.view
	l.view = ev.View
	if ev.Jump || len(ev.Commits) > 0 {
		l.refusals.changed()
	}
	if first && l.takeover && l.rootLost == "" {
		l.takeOver()
	}
	changed := func(p manifest.Path, is manifest.Node) {
		rev := is.Revision
		if is.Entry.Absent() {
			rev = l.view.Revision
		}
		if ev.Jump || l.state.Joiner { // no commits say which earlier revisions changed p, too
			rev = min(rev, max(was.Revision, l.state.Followed)+1)
		}
		l.concern(p, rev)
	}
	switch {
	case first:
		l.anc = l.anc.meet(l.view.Manifest, changed)
	case ev.Jump:
		manifest.Diff(was.Manifest, l.view.Manifest, func(p manifest.Path, _, is manifest.Node) { changed(p, is) })
	}
	live := !ev.Jump && !first
	if !live {
		l.noted.sum = nil
	}
	others := ev.Jump // another node has deleted something, or may have
	if first {
		l.countCommits(ev.Lately)
	} else {
		l.countCommits(ev.Commits)
	}
	for _, c := range ev.Commits {
		own := l.ours(c)
		mount := own && c.Origin.Kind == manifest.FromMount && l.shared()
		for _, ch := range c.Changes {
			l.touchNoted(ch.Path)
			others = others || live && ch.Old.Entry.IsLeaf() && !ch.New.IsLeaf() && !(own && c.ID.Node == l.cfg.Self)
			if a, ok := l.anc.Get(ch.Path); ok && c.Revision <= a.Revision {
				continue // the disk is past it, which was recorded after the last Follow
			}
			w := l.works.get(ch.Path)
			if w == nil && !live {
				if c.Revision <= l.state.Followed || !l.vanished(ch.Path) {
					continue // the comparison has found that it agrees
				}
				// It was created and deleted while this node did not look. An old file
				// there must not bring it back.
				w = l.works.ensure(ch.Path)
				l.lookNow(w)
			}
			w = l.works.ensure(ch.Path)
			w.liveNews = w.liveNews || live
			// After a loss of power only later proposals count as this disk's.
			var was *manifest.Entry
			if old := ch.Old.Entry; !old.Absent() {
				was = &old
			}
			w.news.chain = append(w.news.chain, link{
				entry: ch.New, revision: c.Revision, old: ch.Old.Revision, was: was,
				own: own && (mount || !l.afterCut || w.proposal.entry != nil && w.proposal.entry.Same(ch.New)), mount: mount, live: live, from: c.Origin.Mount(), self: c.ID.Node == l.cfg.Self, back: c.TakesBack,
			})
			l.concern(ch.Path, c.Revision)
		}
	}
	if others {
		l.judgeAgain() // the waiting deletions may now be all that is left
	}
	for p := range l.answered {
		w := l.works.get(p)
		if w == nil || w.state != proposed || !w.proposal.answered {
			l.answered.drop(p)
		} else if l.view.Revision >= w.proposal.awaits {
			l.answered.drop(p)
			l.ready.add(p)
		}
	}
	if first {
		l.readyAll()
	}
}

// vanished reports whether neither the ancestor nor the log has p.
func (l *Loop) vanished(p manifest.Path) bool {
	_, agreed := l.anc.Get(p)
	_, committed := l.view.Manifest.Get(p)
	return !agreed && !committed
}

// concern marks a path that the log has changed.
func (l *Loop) concern(p manifest.Path, rev manifest.Revision) {
	w := l.works.ensure(p)
	if w.news.pending == 0 || rev < w.news.pending {
		w.news.pending = rev
	}
	if w.state == lookDue && w.doubtful() {
		w.shared.doubts = 0
		l.lookNow(w)
	}
	l.ready.add(p)
}

// readyAll decides all paths again, except for those that wait for an answer or a look
// first. After the scan of a new tree these are nearly all.
func (l *Loop) readyAll() {
	l.works.each(func(w *work) bool {
		switch w.state {
		case lookDue, looking, fetching, applying:
		default:
			l.ready.add(w.path)
		}
		return true
	})
}

func (l *Loop) scanEnded(unread []Trouble) {
	l.scanned, l.rooted, l.unread = true, true, unread
	l.refusals.due, l.refusals.awaited = true, true
	l.markClosed()
	l.readyAll()
}

// endJoining ends the joiner's time once every file on its disk has been looked at and
// decided.
func (l *Loop) endJoining() {
	if !l.state.Joiner || !l.mayAct() {
		return
	}
	if l.works.counted().due > 0 || !l.holdStuck(l.works.each) {
		return
	}
	if l.state.Aside { // a file that cannot be kept aside now must not count as an edit later
		l.works.each(func(w *work) bool {
			if l.rulings[w.path] == Restore && w.obs.Result == Seen {
				l.note(w.path, Note{Guard: GuardJoiner, Why: "could not be put aside: " + w.trouble.why, Entry: w.obs.Entry})
			}
			return true
		})
	}
	l.noteUnread()
	l.state.Joiner, l.state.Aside, l.state.Lost, l.refill = false, false, false, false
	l.joined = true
}

// lost returns why the disk's content loses: its earlier incarnation, or the given
// reason.
func (l *Loop) lost(otherwise string) string {
	if l.state.Joiner && l.state.Aside {
		return "it stood here before this node rejoined, and the cluster does not hold it"
	}
	return otherwise
}

func (l *Loop) allStuck() bool { return l.works.counted().stuck == l.works.len() }
