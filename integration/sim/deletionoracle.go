package sim

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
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

	approved  map[changeID]exception // proposed changes that an operator has approved; they do not count
	proposals map[manifest.ChangesetID]proposal
}

// proposal is what a node knew when it proposed some changes.
type proposal struct {
	loop.Propose
	skew time.Duration // of the node's clock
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

	// These are set for a removed file.
	path      manifest.Path
	commit    manifest.Commit
	forgotten bool // the node could not find the commit after a restart
}

type newFile struct {
	at   time.Time
	path manifest.Path
	what content
}

const deletionWindow = time.Minute

func newDeletionOracle() deletionOracle {
	return deletionOracle{
		flows: map[string][]fileFlow{}, offers: map[string][]newFile{}, made: map[string][]newFile{},
		approved: map[changeID]exception{}, proposals: map[manifest.ChangesetID]proposal{},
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
			b.flows[n.id] = append(b.flows[n.id], fileFlow{
				at: w.now, name: ch.Path.Base(), what: contentOf(ch.Old.Entry), files: -1, deleted: ch.New.Absent(),
				path: ch.Path, commit: c,
			})
			if ch.New.Absent() {
				deleted = append(deleted, contentOf(ch.Old.Entry))
			}
		}
	}
	b.sizes = append(b.sizes, treeSize{w.now, after})
	if len(deleted) > 0 {
		b.check(w, n, b.proposals[c.ID].Propose, deleted, after)
	}
}

// counted reports whether the log already counts an offered file. If two nodes made the
// same move, the commit of the other node counts for both.
func (b *deletionOracle) counted(w *world, n *node, o newFile) bool {
	c, _ := w.oracle.view().Manifest.Get(o.path)
	return c.Entry.IsLeaf() && (c.Author == n.id || contentOf(c.Entry) != o.what)
}

// restarted marks the deletions that a node cannot count after a restart, because their commits were
// trimmed or its clock has moved out of their minute. All its other deletions still count.
func (b *deletionOracle) restarted(n *node) {
	for k, f := range b.flows[n.id] {
		outOfWindow := time.Duration(n.wall()-f.commit.Time).Abs() > deletionWindow
		if f.files < 0 && (f.commit.Revision < n.machine.Oldest() || outOfWindow && b.proposals[f.commit.ID].skew != n.skew) {
			b.flows[n.id][k].forgotten = true
		}
	}
}

// lostRace reports whether another node has removed a file that a proposal would have left, in a
// revision that the proposer did not know.
func (b *deletionOracle) lostRace(n *node, e loop.Propose) bool {
	unknown := func(f fileFlow) bool {
		return f.files < 0 && f.commit.Revision > e.AsOf &&
			!slices.ContainsFunc(e.Changes, func(c manifest.Change) bool { return c.Path == f.path })
	}
	for id, flows := range b.flows {
		if id != n.id && slices.ContainsFunc(flows, unknown) {
			return true
		}
	}
	return false
}

// check checks the minute before a commit that deleted files.
func (b *deletionOracle) check(w *world, n *node, e loop.Propose, deleted []content, after int) {
	b.sizes = slices.DeleteFunc(b.sizes, func(s treeSize) bool { return w.now.Sub(s.at) > 2*deletionWindow })
	b.flows[n.id] = slices.DeleteFunc(b.flows[n.id], func(f fileFlow) bool { return w.now.Sub(f.at) >= deletionWindow })
	remembered := slices.DeleteFunc(slices.Clone(b.flows[n.id]), func(f fileFlow) bool { return f.forgotten })
	all := b.count(n, b.flows[n.id], deleted, after)
	if all.tooMany {
		if c := b.count(n, remembered, deleted, after); c.tooMany {
			w.fail("NoSurpriseDelete: node %d deletes %d of %d files within a minute", n.index, c.gone, c.before)
			return
		}
		w.use(windowReset)
	}
	switch {
	case all.emptied && b.lostRace(n, e):
		w.use(concurrentDeletions)
	case all.emptied:
		w.fail("NoSurpriseDelete: node %d leaves the tree empty", n.index)
	}
}

// deletionCount says how many files a node has removed, and which limits that breaks.
type deletionCount struct {
	gone, before     int
	tooMany, emptied bool
}

// count compares some flows of a node with the limits. The guard does not hold files that only
// moved or became a directory.
func (b *deletionOracle) count(n *node, flows []fileFlow, deleted []content, after int) deletionCount {
	w := n.w
	net, gone := map[content]int{}, 0
	// unmoved counts the deleted files that no new file replaces, by content. A new file
	// cannot belong to a deletion that was judged before it came and to this one.
	unmoved := map[content]int{}
	arrive := func(what content) { unmoved[what] = min(unmoved[what], 0) - 1 }
	came, went := map[string]int{}, map[string]int{} // by name
	for _, f := range flows {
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
	most := 0
	for _, s := range b.sizes {
		most = max(most, s.files)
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
		return deletionCount{}
	}
	limit, before := w.opt.Limit, max(most, after+gone)+len(offered)
	return deletionCount{
		gone: gone, before: before,
		tooMany: gone-replaced > limit.Count && (gone-replaced)*100 > before*limit.Percent,
		emptied: after == 0 && len(offered) == 0,
	}
}
