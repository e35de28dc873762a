package sim

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// saveConflict records content that has lost, unless the history has it at that path.
func (n *node) saveConflict(p manifest.Path, lost manifest.Entry) { n.saveConflictOf(n.disk, p, lost) }

// saveConflictOf is saveConflict for content from the disk d.
func (n *node) saveConflictOf(d *disk, p manifest.Path, lost manifest.Entry) {
	if !n.former(p, lost) {
		n.store.flush()
		n.saved.conflicts = append(n.saved.conflicts, conflict{p, lost})
		return
	}
	for _, wr := range n.w.ledger.writes {
		if wr.disk == d && wr.digest == lost.Digest {
			wr.since = 0 // the history has it now, and may be trimmed later
		}
	}
}

// mergingStep executes a step. A merged file counts as an edit of the gateway from then on, if it
// consists of one half of what the gateway wrote and the other half of what is committed.
func (n *node) mergingStep(s loop.Step, execute func(loop.Step) loop.StepOutcome) loop.StepOutcome {
	if s.Merged == nil {
		return execute(s)
	}
	merged, mine, theirs := *s.Merged, s.Expect.Entry, s.New.Entry
	switch {
	case !(merged.SameContent(mine) && merged.Mode == theirs.Mode || merged.SameContent(theirs) && merged.Mode == mine.Mode):
		n.w.fail("node %d merges %s and %s of %q into %s", n.index, mine, theirs, s.Path, merged)
	case n.edits != manifest.EditsOffered:
		n.w.fail("node %d merges %q, and its tree is read-only", n.index, s.Path)
	case n.on == nil && !n.rules.lately[s.Path][entryKeyOf(mine)] && !n.excused(s.Path, unrecordedWrite):
		n.w.fail("node %d merges %s into %q, and its gateway never wrote that (NoEcho)", n.index, mine, s.Path)
	}
	s.New.Entry = merged
	outcome := execute(s)
	if i := n.disk.at[s.Path]; outcome == loop.StepDone && i != nil {
		n.w.trace("node %d merges %q into %s", n.index, s.Path, merged)
		i.edit = true
		n.rules.wrote(s.Path, merged)
		n.markOwnChange(s.Path)
	}
	return outcome
}

// raceModeAndContent changes the mode of a file on one node, and its content on another at about the same time.
func (w *world) raceModeAndContent() {
	n, other := w.someNode(), w.someNode()
	files := slices.DeleteFunc(n.disk.below(""), func(p manifest.Path) bool {
		return n.disk.at[p].kind != manifest.File || !w.oracle.view().Manifest.Entry(p).Same(n.disk.at[p].entry())
	})
	if len(files) == 0 || n.root.away || n.gone || other.root.away || other.gone {
		return
	}
	p := files[w.rng.IntN(len(files))]
	other.replace(p, w.text())
	w.after(w.some(20*time.Millisecond), func() {
		if i := n.disk.at[p]; i != nil && i.kind == manifest.File && !n.root.away && !n.gone {
			n.disk.chmod(i, 0o600, n.wall())
			n.reportChange(p)
		}
	})
}
