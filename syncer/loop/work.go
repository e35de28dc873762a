package loop

import (
	"container/heap"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/tidwall/btree"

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
	lookMark     uint32       // the loop's newest mark when the look began
	obs          *Observation // unseen: nobody has looked
	missingSince time.Time    // first look in a row that found nothing
	at           time.Time    // lookDue, waiting, known: the next try is not before this

	proposal proposal    // proposed, and the last one until the next
	step     *plan       // fetching, staged, applying, and waiting for a directory to become empty
	news     news        // what the log has done to the path
	trouble  trouble     // why it does not go on
	shared   *sharedWork // where other nodes have the same directory; nil: nothing
	witness  witness     // what this machine's file events prove

	gathers      bool // fetching: staged steps wait for its content
	liveNews     bool // the log has changed it while this run followed the log
	dirToPropose bool // a path below it is to be proposed, and needs it as a directory
	dirToMake    bool // a path below it is to be materialized, and needs it as a directory
	repair       bool // the decision under way undoes an edit in a tree that takes none
	otherRoot    bool // the proposal or step under way is about a root that was given up

	// These two delay the end of a special time until the path has come to rest once.
	afterPowerLoss bool // it differed at the first complete scan after a loss of power
	whileClosed    bool // it differed when a tree that took no edits began to take some

	unsettledSince uint32 // the loop's newest mark when this work began, or when the last look that was worked off began

	// Of the tally.
	counted count // what it has added
	touched bool  // it may have changed since
	dropped bool
}

// unseen is the observation of a path at which nobody has looked. It never changes. Works
// share it, because most of those that wait have no other.
var unseen Observation

// proposal is the last change that was proposed for a path.
type proposal struct {
	entry    *manifest.Entry   // nil: nothing was proposed
	answered bool              // its result is known; the view has yet to reach awaits
	failed   bool              // there was no quorum, or not enough receipts
	fails    uint8             // how often in a row, at most 100
	refused  manifest.Reason   // 0: it was not
	revision manifest.Revision // at which it was committed
	awaits   manifest.Revision // at which the view shows the result
}

// news is what the log has done to a path since its ancestor.
type news struct {
	pending manifest.Revision // oldest revision that the disk has yet to follow, 0: none
	chain   []link            // all of them, oldest first
}

// trouble counts the attempts that did not succeed.
type trouble struct {
	tries    int32  // looks in a row that found the file busy or were overtaken, and failed proposals
	setbacks int32  // refused proposals and surprised steps in a row
	fails    int32  // failed steps in a row, whatever looks found in between
	rechecks int8   // looks that a command still waits for, although the path was busy before
	noRoom   bool   // the last step failed for want of space, which is not the path's fault
	why      string // of the last try, for status
	failing  string // why the last step or fetch failed
}

// witness is what the file events of this machine prove about the last change.
type witness struct {
	here    bool // a process of this machine made it
	missed  bool // … or may have, while the root was lost and there were no events
	looked  bool // a look has found it
	offered bool // it was proposed, and there was no event since
}

// rested records that the last look needs no more work.
func (w *work) rested() { w.unsettledSince = max(w.unsettledSince, w.lookMark) }

// link is one revision of a path.
type link struct {
	entry    manifest.Entry
	revision manifest.Revision
	old      manifest.Revision // that it replaced
	was      *manifest.Entry   // the entry that it replaced; nil: the path was absent
	own      bool              // proposed from this disk
	mount    bool              // … which several nodes have
	from     string            // the mount on which it was seen first
	self     bool              // proposed by this node
	live     bool              // committed while this run followed the log
	back     manifest.Revision // the first revision that a rollout took back with it; 0: none
}

// since lists the entries that the path had in the log since its ancestor. It includes
// the entry that the first of them replaced, because a disk that died before it
// recorded that entry is late, not edited.
func (w *work) since() []manifest.Entry {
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
	return last.back > a.Revision && !slices.ContainsFunc(before, func(k link) bool { return k.self || k.revision < last.back })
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

// workMap holds works in path order.
type workMap struct {
	tree    *btree.BTreeG[workItem]
	byPath  map[manifest.Path]*work // the same works; most questions are for one path
	most    int                     // works that byPath has had at a time
	hint    btree.PathHint          // where the last change was, because most come in path order
	mark    uint32                  // the newest, see Loop.Mark
	tally   tally
	touched []*work // to be counted again
}

type workItem struct {
	path manifest.Path
	work *work
}

func newWorkMap() *workMap {
	return &workMap{tally: newTally(), byPath: map[manifest.Path]*work{}, tree: btree.NewBTreeGOptions(
		func(a, b workItem) bool { return manifest.Compare(a.path, b.path) < 0 },
		btree.Options{NoLocks: true, Degree: 32},
	)}
}

func (m *workMap) get(p manifest.Path) *work {
	w := m.byPath[p]
	m.touch(w)
	return w
}

func (m *workMap) ensure(p manifest.Path) *work {
	if w := m.get(p); w != nil {
		return w
	}
	w := &work{path: p, unsettledSince: m.mark, obs: &unseen}
	m.tree.SetHint(workItem{p, w}, &m.hint)
	m.byPath[p] = w
	m.most = max(m.most, len(m.byPath))
	m.touch(w)
	return w
}

func (m *workMap) drop(p manifest.Path) {
	if it, had := m.tree.DeleteHint(workItem{path: p}, &m.hint); had {
		m.tally.replace(p, it.work.counted, count{})
		it.work.dropped = true
		delete(m.byPath, p)
	}
	if m.most > 1000 && len(m.byPath) < m.most/8 { // a map keeps the memory of deleted entries
		m.byPath, m.most = maps.Collect(maps.All(m.byPath)), len(m.byPath)
	}
}

func (m *workMap) len() int { return m.tree.Len() }

// each calls fn for each work until it returns false. Here and in under, fn changes the
// state of a work with Loop.enter alone, which counts it again.
func (m *workMap) each(fn func(*work) bool) {
	m.tree.Scan(func(it workItem) bool { return fn(it.work) })
}

func (m *workMap) under(dir manifest.Path, fn func(*work) bool) {
	m.tree.AscendHint(workItem{path: dir}, func(it workItem) bool {
		return it.path == dir || it.path.Under(dir) && fn(it.work)
	}, &m.hint)
}

// pathSet is a set of paths. sorted returns them in path order, so that the loop never
// depends on the order of a map.
type pathSet map[manifest.Path]struct{}

func (s pathSet) add(p manifest.Path) { s[p] = struct{}{} }

func (s pathSet) drop(p manifest.Path) { delete(s, p) }

// emptied returns an empty set. A map keeps its memory when it is cleared, so a large one is
// not used again.
func (s pathSet) emptied() pathSet {
	if len(s) > 1000 {
		return pathSet{}
	}
	clear(s)
	return s
}

func (s pathSet) has(p manifest.Path) bool { _, ok := s[p]; return ok }

func (s pathSet) sorted() []manifest.Path {
	out := make([]manifest.Path, 0, len(s))
	for p := range s {
		out = append(out, p)
	}
	slices.SortFunc(out, manifest.Compare)
	return out
}

// pathQueue is a set of paths in an order, and in path order where that has no wishes.
// Unlike a pathSet it can be read from its front without sorting, however many paths it
// has.
type pathQueue struct {
	order manifest.Order
	tree  *btree.BTreeG[queued]
	hint  *btree.PathHint // where the last change was
}

type queued struct {
	rank int
	path manifest.Path
}

func newPathQueue(order manifest.Order) pathQueue {
	return pathQueue{order, btree.NewBTreeGOptions(
		func(a, b queued) bool {
			return a.rank < b.rank || a.rank == b.rank && manifest.Compare(a.path, b.path) < 0
		},
		btree.Options{NoLocks: true, Degree: 64},
	), new(btree.PathHint)}
}

func (q pathQueue) at(p manifest.Path) queued { return queued{q.order.Rank(p), p} }

func (q pathQueue) add(p manifest.Path) { q.tree.SetHint(q.at(p), q.hint) }

func (q pathQueue) drop(p manifest.Path) {
	if q.len() > 0 {
		q.tree.DeleteHint(q.at(p), q.hint)
	}
}

func (q pathQueue) has(p manifest.Path) bool { _, ok := q.tree.Get(q.at(p)); return ok }

func (q pathQueue) len() int { return q.tree.Len() }

func (q pathQueue) clear() { q.tree.Clear() }

// all returns the paths in order, as they are at the time of the call. The queue may
// change meanwhile.
func (q pathQueue) all() iter.Seq[manifest.Path] {
	now := q.tree.Copy()
	return func(yield func(manifest.Path) bool) { now.Scan(func(at queued) bool { return yield(at.path) }) }
}

// backwards is all from the end.
func (q pathQueue) backwards() iter.Seq[manifest.Path] {
	now := q.tree.Copy()
	return func(yield func(manifest.Path) bool) { now.Reverse(func(at queued) bool { return yield(at.path) }) }
}

// timerHeap has the times at which paths continue. An entry may be outdated, so its
// user checks the time in the work.
type timerHeap struct{ items timerItems }

type timerItem struct {
	at   time.Time
	path manifest.Path
}

type timerItems []timerItem

func (h timerItems) Len() int           { return len(h) }
func (h timerItems) Less(i, j int) bool { return h[i].at.Before(h[j].at) }
func (h timerItems) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *timerItems) Push(x any)        { *h = append(*h, x.(timerItem)) }
func (h *timerItems) Pop() any {
	old := *h
	it := old[len(old)-1]
	*h = old[:len(old)-1]
	return it
}

func (h *timerHeap) add(at time.Time, p manifest.Path) { heap.Push(&h.items, timerItem{at, p}) }

func (h *timerHeap) next() (time.Time, bool) {
	if len(h.items) == 0 {
		return time.Time{}, false
	}
	return h.items[0].at, true
}

// due takes the next path whose time has come.
func (h *timerHeap) due(now time.Time) (manifest.Path, bool) {
	if len(h.items) == 0 || h.items[0].at.After(now) {
		return "", false
	}
	return heap.Pop(&h.items).(timerItem).path, true
}
