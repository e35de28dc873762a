package recommit

import (
	"cmp"
	"maps"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// Obstacle says why a lost revision does not return.
type Obstacle uint8

// The obstacles.
const (
	Replaced       Obstacle = iota + 1 // later work has changed one of its paths, or its application
	ContentIsGone                      // no member that answers has one of its files
	NeedsEarlier                       // it changes a path of an earlier revision that does not return
	NeedsOther                         // it adds or removes a version of an application, and the revision with the other half does not return
	EmptiesTree                        // it deletes one of the last files, and a revision that has added others does not return
	WasUndone                          // a later revision that does not return has undone it
	NotConfirmed                       // its rollout had not ended, and nothing would take it back
	HistoryIsShort                     // the cluster cannot tell what was changed since the restore
	StateWasWrong                      // the old state did not follow from its log
	NotCommitted                       // the cluster has not accepted it
)

// Plan says what becomes of the revisions of one tree that only an abandoned log has.
// Each of them returns whole, or becomes saved copies.
type Plan struct {
	Shared  manifest.Revision // the last revision of both logs; 0 if that is unknown
	Changes []manifest.Change // of all revisions that return, for one atomic changeset
	Copies  []Copy            // in path order
	// Returned tells members whose logs have ended earlier which revisions are back.
	Returned []*pb.DecisionTime
}

// Copy is a file of a revision that does not return.
type Copy struct {
	Path  manifest.Path
	Entry manifest.Entry
	Why   Obstacle

	WasDeleted   bool // the revision had deleted Entry, which the cluster has again
	LacksContent bool
}

// Lost has the facts about one tree.
type Lost struct {
	Tree         string
	Old, Present History
	Times        machine.DecisionTimes // of the present log
	Has          func(manifest.Digest) bool
	Claims       unit.Reader
	IsFinal      bool // no further commit is tried, so all that is missing becomes saved copies
}

// Plan is pure, and may be made again after any part of it was carried out. It reports false if one of the logs lacks the tree.
func (l Lost) Plan() (plan Plan, ok bool) {
	f, ok := findFork(l.Old, l.Present, l.Tree)
	if !ok {
		return plan, false
	}

	p := planner{Lost: l, fork: f, work: f.laterWork(l.Claims)}
	p.open = p.withoutReturned()
	p.keepReplaced()
	for p.keepUnfit() {
		// A revision that stays uncovers earlier versions, which may be unfit too.
	}
	if l.IsFinal && len(p.changes()) > 0 {
		p.keepMissing()
	}

	return Plan{Shared: f.shared, Changes: p.changes(), Copies: p.copies(), Returned: p.returned()}, true
}

type planner struct {
	Lost
	fork
	work laterWork
	open []*lostRevision // those that no other member has brought back

	// The result of the last keepUnfit.
	files   *manifest.Manifest              // the tree with the revisions that return
	authors map[manifest.Path]*lostRevision // the last of them for each path
}

// keepReplaced keeps the revisions back that would undo later work.
func (p *planner) keepReplaced() {
	for _, r := range p.open {
		// A directory that both sides have made belongs to neither.
		r.changes = lists.Filter(r.changes, func(ch manifest.Committed) bool {
			return !ch.New.IsDir() || !p.now.Manifest.Entry(ch.Path).IsDir() || !p.work.paths[ch.Path]
		})

		if r.stays == 0 && p.isMissing(r) && slices.ContainsFunc(r.changes, p.work.replaces) {
			r.stays = Replaced
		}
	}
}

// keepMissing keeps all revisions back that the cluster does not have.
func (p *planner) keepMissing() {
	for _, r := range p.open {
		if r.stays == 0 && p.isMissing(r) {
			r.stays = NotCommitted
		}
	}
	p.applyReturning()
}

// isMissing reports whether the cluster's files differ from those of a revision.
func (p *planner) isMissing(r *lostRevision) bool {
	return slices.ContainsFunc(r.changes, func(ch manifest.Committed) bool { return !p.now.Manifest.Entry(ch.Path).Satisfies(ch.New) })
}

// keepUnfit keeps the revisions back whose result cannot be committed, and reports whether it has found any.
// Only the last version of a path needs its content, because the gateways get no earlier one.
func (p *planner) keepUnfit() (hasFound bool) {
	p.applyReturning()

	for path, r := range p.authors {
		entry := p.files.Entry(path)
		lacksParent := !entry.Absent() && path.Dir() != "" && !p.files.Entry(path.Dir()).IsDir()
		hasOrphans := !entry.IsDir() && p.files.HasChildren(path)

		switch {
		case !entry.SameContent(p.now.Manifest.Entry(path)) && lacksContent(entry, p.Has):
			r.stays, hasFound = ContentIsGone, true
		case (lacksParent || hasOrphans) && r.stays == 0:
			r.stays, hasFound = Replaced, true
		}
	}
	return hasFound || p.keepUndone() || p.keepHalves() || p.keepLastFiles()
}

// keepUndone keeps the revisions back whose undo stays, and reports whether it has found any.
func (p *planner) keepUndone() (hasFound bool) {
	for _, undo := range lists.Filter(p.open, func(r *lostRevision) bool { return r.isUndo && r.stays != 0 }) {
		for _, ch := range undo.changes {
			if r := p.authors[ch.Path]; r != nil && !p.files.Entry(ch.Path).Same(ch.New) {
				r.stays, hasFound = WasUndone, true
			}
		}
	}
	return hasFound
}

// keepHalves keeps the revisions back that would leave an application with fewer or with more versions than both logs have.
// That happens if a release took two revisions, and one of them stays. It reports whether it has found any.
func (p *planner) keepHalves() (hasFound bool) {
	if !slices.ContainsFunc(p.open, func(r *lostRevision) bool { return r.stays != 0 }) {
		return false
	}

	last := map[manifest.Path]manifest.Entry{}
	for _, r := range p.open {
		for _, ch := range r.changes {
			last[ch.Path] = ch.New
		}
	}

	ofAll, ofReturning := map[unit.Claim]int{}, map[unit.Claim]int{}
	for path, entry := range last {
		p.countVersions(ofAll, path, entry)
		p.countVersions(ofReturning, path, p.files.Entry(path))
	}

	for path, r := range p.authors {
		own := map[unit.Claim]int{}
		p.countVersions(own, path, p.files.Entry(path))
		for claim, change := range own {
			removesTooMany := change < 0 && ofReturning[claim] < min(0, ofAll[claim])
			addsTooMany := change > 0 && ofReturning[claim] > max(0, ofAll[claim])
			if removesTooMany || addsTooMany {
				r.stays, hasFound = NeedsOther, true
			}
		}
	}
	return hasFound
}

// keepLastFiles keeps the deletions back that would empty the tree only because other revisions stay.
// The deletion guard had let them pass beside the files of those. It reports whether it has found any.
func (p *planner) keepLastFiles() (hasFound bool) {
	addsFile := func(ch manifest.Committed) bool { return ch.New.IsLeaf() }
	withholdsFile := func(r *lostRevision) bool { return r.stays != 0 && slices.ContainsFunc(r.changes, addsFile) }
	if !slices.ContainsFunc(p.open, withholdsFile) || hasFiles(p.files) {
		return false
	}

	for path, r := range p.authors {
		if p.now.Manifest.Entry(path).IsLeaf() {
			r.stays, hasFound = EmptiesTree, true
		}
	}
	return hasFound
}

func hasFiles(tree *manifest.Manifest) bool {
	for _, n := range tree.All {
		if n.Entry.IsLeaf() {
			return true
		}
	}
	return false
}

// countVersions counts one up for each claim of a path that an entry adds to the cluster's tree, and down if it removes the path.
func (p *planner) countVersions(counts map[unit.Claim]int, path manifest.Path, entry manifest.Entry) {
	current := p.now.Manifest.Entry(path)
	if current.Absent() == entry.Absent() {
		return
	}

	change := 1
	if entry.Absent() {
		change = -1
	}
	for _, claim := range p.Claims(path, cmp.Or(entry, current)) {
		counts[claim] += change
	}
}

// applyReturning sets files and authors. It keeps the revisions back that build on one which stays.
func (p *planner) applyReturning() {
	p.files, p.authors = p.now.Manifest.Clone(), map[manifest.Path]*lostRevision{}
	kept := map[manifest.Path]bool{}
	isKept := func(ch manifest.Committed) bool { return kept[ch.Path] }

	for _, r := range p.open {
		if r.stays == 0 && slices.ContainsFunc(r.changes, isKept) {
			r.stays = NeedsEarlier
		}

		for _, ch := range r.changes {
			switch {
			case r.stays != 0:
				kept[ch.Path] = true
			case ch.New.Absent():
				p.files.Delete(ch.Path)
				p.authors[ch.Path] = r
			default:
				p.files.Set(ch.Path, manifest.Node{Entry: ch.New})
				p.authors[ch.Path] = r
			}
		}
	}
}

func lacksContent(e manifest.Entry, has func(manifest.Digest) bool) bool {
	return e.HasContent() && e.Size > 0 && !has(e.Digest)
}

func (p *planner) changes() []manifest.Change {
	return lists.Collect(slices.SortedFunc(maps.Keys(p.authors), manifest.Compare), func(path manifest.Path) (manifest.Change, bool) {
		current, _ := p.now.Manifest.Get(path)
		entry := p.files.Entry(path)
		return manifest.Change{Path: path, Expect: current.Revision, New: entry}, !current.Entry.Satisfies(entry)
	})
}

// copies returns the last version of each file in the revisions that stay, unless the cluster has it. If its content
// is gone, the newest earlier version that has content follows.
func (p *planner) copies() (copies []Copy) {
	inHistory := map[manifest.Path][]manifest.Entry{}
	for _, c := range p.later {
		for _, ch := range c.Changes {
			inHistory[ch.Path] = append(inHistory[ch.Path], ch.Old.Entry, ch.New)
		}
	}

	isDone, hasCopy := map[manifest.Path]bool{}, map[manifest.Path]bool{}
	for _, r := range slices.Backward(p.open) {
		for _, ch := range r.changes {
			if r.stays == 0 || isDone[ch.Path] {
				continue
			}

			c, isNeeded := p.copyOf(ch, inHistory[ch.Path])
			c.Why = r.stays
			isDone[ch.Path] = !isNeeded || !c.LacksContent
			if isNeeded && !(c.LacksContent && hasCopy[ch.Path]) {
				copies, hasCopy[ch.Path] = append(copies, c), true
			}
		}
	}

	slices.SortStableFunc(copies, func(a, b Copy) int { return manifest.Compare(a.Path, b.Path) })
	return copies
}

// copyOf returns what stands for a change that stays. A deletion is noted by the file that is back, unless later work has decided on that.
func (p *planner) copyOf(ch manifest.Committed, inHistory []manifest.Entry) (c Copy, isNeeded bool) {
	current := p.files.Entry(ch.Path)
	if !ch.New.IsLeaf() {
		isBack := current.IsLeaf() && !p.work.paths[ch.Path]
		return Copy{Path: ch.Path, Entry: current, WasDeleted: true}, isBack
	}

	isKnown := current.SameContent(ch.New) || slices.ContainsFunc(inHistory, ch.New.SameContent)
	return Copy{Path: ch.Path, Entry: ch.New, LacksContent: lacksContent(ch.New, p.Has)}, !isKnown
}
