package sim

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// deletionOracle checks the promise of the mass-deletion guard in the log, independently of what
// the loops count. Without an operator's command, no node removes all files of the tree,
// or more files within a minute than the limit allows. Moved files do not count, and
// neither do those that new files of the same name replace in other directories.
type deletionOracle struct {
	sizes  []treeSize            // of the tree, after each commit of the last two minutes
	flows  map[string][]fileFlow // files that each node added or removed in the last minute
	offers map[string][]newFile  // new files that each node has offered; they count as present
	made   map[string][]newFile  // files that each node's gateway has made

	approved map[changeID]exception // proposed changes that an operator has approved; they do not count
}

type treeSize struct {
	at    time.Time
	files int
}

// fileFlow is a file that was added (+1) or removed (-1). A removed file was deleted, or a
// directory has replaced it.
type fileFlow struct {
	at      time.Time
	name    string
	what    content
	files   int
	deleted bool
}

type newFile struct {
	at   time.Time
	path manifest.Path
	what content
}

const (
	deletionWindow = time.Minute
	// maxCommitDelay is how long a deletion may take from the guard's decision to the commit.
	// Meanwhile other nodes may delete the files that it would have left.
	maxCommitDelay = 30 * time.Second
)

func newDeletionOracle() deletionOracle {
	return deletionOracle{
		flows: map[string][]fileFlow{}, offers: map[string][]newFile{}, made: map[string][]newFile{},
		approved: map[changeID]exception{},
	}
}

// wrote records what a node's gateway has left at a path.
func (b *deletionOracle) wrote(now time.Time, id string, p manifest.Path, e manifest.Entry) {
	if e.IsLeaf() {
		b.made[id] = append(b.made[id], newFile{now, p, contentOf(e)})
	}
}

// agreed counts a committed file for the other nodes whose gateways had made the same
// one. They agree with the commit and offer nothing, and it may be the end of a move.
func (b *deletionOracle) agreed(now time.Time, author string, p manifest.Path, what content) {
	for id, made := range b.made {
		same := func(m newFile) bool { return m.path == p && m.what == what && now.Sub(m.at) < deletionWindow }
		if id != author && slices.ContainsFunc(made, same) {
			b.flows[id] = append(b.flows[id], fileFlow{at: now, name: p.Base(), what: what, files: 1})
		}
	}
}

// offered records the new files that a node offers.
func (b *deletionOracle) offered(now time.Time, id string, changes []manifest.Change) {
	for _, c := range changes {
		if c.New.IsLeaf() {
			b.offers[id] = append(b.offers[id], newFile{now, c.Path, contentOf(c.New)})
		}
	}
}

// take checks a commit whose changes were seen on a node's disk.
func (b *deletionOracle) take(w *world, c manifest.Commit) {
	before := 0
	if len(b.sizes) > 0 {
		before = b.sizes[len(b.sizes)-1].files
	}
	after := before
	var deleted []content
	n := w.node(c.ID.Node)
	for _, ch := range c.Changes {
		was, is := ch.Old.Entry.IsLeaf(), ch.New.IsLeaf()
		switch {
		case is && !was:
			after++
			b.flows[n.id] = append(b.flows[n.id], fileFlow{at: w.now, name: ch.Path.Base(), what: contentOf(ch.New), files: 1})
			b.agreed(w.now, n.id, ch.Path, contentOf(ch.New))
		case was && !is:
			after--
			if b.approved[changeID{c.ID, ch.Path}] != "" {
				w.use(b.approved[changeID{c.ID, ch.Path}])
				continue
			}
			b.flows[n.id] = append(b.flows[n.id], fileFlow{w.now, ch.Path.Base(), contentOf(ch.Old.Entry), -1, ch.New.Absent()})
			if ch.New.Absent() {
				deleted = append(deleted, contentOf(ch.Old.Entry))
			}
		}
	}
	b.sizes = append(b.sizes, treeSize{w.now, after})
	if len(deleted) > 0 {
		b.check(w, n, deleted, after)
	}
}

// counted reports whether the log already counts an offered file. If two nodes made the
// same move, the commit of the other node counts for both.
func (b *deletionOracle) counted(w *world, n *node, o newFile) bool {
	c, _ := w.oracle.view().Manifest.Get(o.path)
	return c.Entry.IsLeaf() && (c.Author == n.id || contentOf(c.Entry) != o.what)
}

// windowMayBeReset reports whether the node has restarted within the last minute, and a changed
// clock or a trimmed history hides its earlier deletions.
func (n *node) windowMayBeReset() bool {
	return n.life > 1 && n.w.now.Sub(n.upAt) < deletionWindow && (n.skew != 0 || n.w.oracle.machine.Oldest() > 1)
}

// check checks the minute before a commit that deleted files. The guard does not hold
// files that only moved or became a directory.
func (b *deletionOracle) check(w *world, n *node, deleted []content, after int) {
	b.sizes = slices.DeleteFunc(b.sizes, func(s treeSize) bool { return w.now.Sub(s.at) > 2*deletionWindow })
	b.flows[n.id] = slices.DeleteFunc(b.flows[n.id], func(f fileFlow) bool { return w.now.Sub(f.at) >= deletionWindow })
	net, gone := map[content]int{}, 0
	// unmoved counts the deleted files that no new file replaces, by content. A new file
	// cannot belong to a deletion that was judged before it came and to this one.
	unmoved := map[content]int{}
	arrive := func(what content) { unmoved[what] = min(unmoved[what], 0) - 1 }
	came, went := map[string]int{}, map[string]int{} // by name
	for _, f := range b.flows[n.id] {
		net[f.what] -= f.files
		if f.files > 0 {
			came[f.name]++
		} else {
			went[f.name]++
		}
		switch {
		case f.files > 0:
			arrive(f.what)
		case f.deleted:
			unmoved[f.what]++
		}
	}
	most, others := 0, false // others: another node has deleted files meanwhile
	for _, s := range b.sizes {
		most = max(most, s.files)
	}
	for id, flows := range b.flows {
		recent := func(f fileFlow) bool { return f.files < 0 && w.now.Sub(f.at) < maxCommitDelay }
		others = others || id != n.id && slices.ContainsFunc(flows, recent)
	}
	offered := map[manifest.Path]bool{}
	for _, o := range b.offers[n.id] {
		if w.now.Sub(o.at) < deletionWindow && !b.counted(w, n, o) {
			if !offered[o.path] {
				net[o.what]-- // the new path of a moved file
				arrive(o.what)
				came[o.path.Base()]++
			}
			offered[o.path] = true
		}
	}
	for _, files := range net {
		gone += max(0, files)
	}
	replaced := 0
	for name, files := range went {
		replaced += min(files, came[name])
	}
	if !slices.ContainsFunc(deleted, func(what content) bool { return unmoved[what] > 0 }) {
		return
	}
	limit, before := w.opt.Limit, max(most, after+gone)+len(offered)
	tooMany := gone-replaced > limit.Count && (gone-replaced)*100 > before*limit.Percent
	emptied := after == 0 && len(offered) == 0
	switch {
	case tooMany && n.windowMayBeReset():
		w.use(windowReset)
	case tooMany:
		w.fail("NoSurpriseDelete: node %d deletes %d of %d files within a minute", n.index, gone, before)
	case emptied && others:
		w.use(concurrentDeletions)
	case emptied:
		w.fail("NoSurpriseDelete: node %d leaves the tree empty", n.index)
	}
}
