package sim

import (
	"maps"
	"slices"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file has the journals that outlast a daemon, the users who change a tree after its crash, and the oracle for their edits.

// afterCrashOptions returns DefaultOptions with many crashes between two steps, and without the faults that may undo an edit.
func afterCrashOptions(seed uint64) Options {
	o := DefaultOptions(seed)
	o.Mishaps, o.editsAfterCrash = 0.05, true
	o.Joins, o.Unmounts, o.Rulings, o.Trims, o.ReadOnly, o.Refusals, o.Pauses = 0, 0, 0, 0, 0, 0, 0
	o.judges, o.drafts, o.busyWriters = false, false, 0
	return o
}

// journals models those of package worktree. A power cut makes them void.
type journals struct {
	sent   []int64
	placed map[manifest.Path]placedStep // whose records are not saved yet

	// editedAt is for the oracle. It has the revision that each path had when a user changed it after a crash.
	editedAt map[manifest.Path]manifest.Revision
}

type placedStep struct {
	loop.Update
	revision manifest.Revision
}

// journalStep notes a step that is done.
func (n *node) journalStep(s loop.Step, u loop.Update) {
	if n.on != nil {
		return
	}
	if n.journals.placed == nil {
		n.journals.placed = map[manifest.Path]placedStep{}
	}
	n.journals.placed[s.Path] = placedStep{u, s.New.Revision}
}

// recordSteps is called when the updates of some steps are saved.
func (n *node) recordSteps(updates []loop.Update) {
	for _, u := range updates {
		if step, isJournaled := n.journals.placed[u.Path]; isJournaled && u.Ancestor == nil {
			if n.saved.removed == nil {
				n.saved.removed = map[manifest.Path]manifest.Revision{}
			}
			n.saved.removed[u.Path] = step.revision
		}
		delete(n.journals.placed, u.Path)
	}
}

// replayJournals records the steps of the last run, unless the root is lost.
func (n *node) replayJournals() {
	if n.root.away || n.root.bare || n.on != nil {
		n.journals = journals{}
		return
	}

	var updates []loop.Update
	for _, p := range slices.Sorted(maps.Keys(n.journals.placed)) {
		u := n.journals.placed[p].Update
		n.disk.flush()
		n.saved.update(u)
		updates = append(updates, u)
	}
	n.recordSteps(updates)
}

// lastChange returns the newest commit of a path, and its change.
func (w *world) lastChange(p manifest.Path) (manifest.Commit, manifest.Committed) {
	for _, commit := range w.oracle.machine.History(treeName, 0, 0) {
		if i := slices.IndexFunc(commit.Changes, func(c manifest.Committed) bool { return c.Path == p }); i >= 0 {
			return commit, commit.Changes[i]
		}
	}
	return manifest.Commit{}, manifest.Committed{}
}

// unrecordedChanges returns the files and removals that the daemon has sent or placed, and that its records lack.
func (n *node) unrecordedChanges() (changes []manifest.Committed) {
	paths := slices.Concat(n.disk.below(""), slices.Collect(maps.Keys(n.saved.ancestors)))
	slices.Sort(paths)
	for _, p := range slices.Compact(paths) {
		onDisk, recorded := n.disk.at[p], n.saved.ancestors[p].Entry
		if onDisk.entry().Same(recorded) || onDisk.entry().IsDir() || recorded.IsDir() || onDisk != nil && onDisk.writers > 0 {
			continue
		}

		commit, change := n.w.lastChange(p)
		isSent := commit.ID.Node == n.id && slices.Contains(n.journals.sent, commit.Time)
		isPlaced := n.journals.placed[p].revision >= commit.Revision
		if commit.Revision != 0 && p != "keep" && change.New.Same(onDisk.entry()) && (isSent || isPlaced) {
			changes = append(changes, change)
		}
	}
	return changes
}

// editAfterCrash undoes, deletes or overwrites what the daemon has just sent or placed.
func (n *node) editAfterCrash() {
	if n.journals.editedAt == nil {
		n.journals.editedAt = map[manifest.Path]manifest.Revision{}
	}

	for _, c := range n.unrecordedChanges() {
		old, hasOld := n.store.blobs[c.Old.Entry.Digest]
		switch {
		case hasOld && n.w.chance(0.6):
			n.replace(c.Path, old)
		case c.New.IsLeaf() && n.w.chance(0.6):
			n.removeAll(c.Path)
		default:
			n.replace(c.Path, n.w.text())
		}

		commit, _ := n.w.lastChange(c.Path)
		n.journals.editedAt[c.Path] = commit.Revision
	}
}

// checkKeepsEdit checks that a step does not bring back the revision that a user has changed after a crash.
func (n *node) checkKeepsEdit(s loop.Step) {
	editedAt, isEdited := n.journals.editedAt[s.Path]
	if !isEdited || s.Ordered || s.Op == loop.PutDir || s.Expect.Entry.IsDir() {
		return
	}

	last, _ := n.w.lastChange(s.Path)
	isInTheWay := s.Path.Dir() != "" && !n.committed(s.Path.Dir()).IsDir()
	if last.Revision == editedAt && n.reader.at >= editedAt && !isInTheWay {
		n.w.fail("NoLoss: node %d undoes the edit of %q that was made after its crash", n.index, s.Path)
	}
}
