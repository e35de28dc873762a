package worktree

import (
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
)

// storedNote gives a restored path a guard that version 1.0.0 knows, because that would send a path with an unknown one.
func storedNote(n loop.Note) loop.Note {
	if n.Guard == loop.GuardRestored {
		n.Guard = loop.GuardHidden
		n.Why = repair.MarkRestored(n.Why)
	}
	return n
}

// loadedNote undoes storedNote.
func loadedNote(n loop.Note) loop.Note {
	if why, marked := repair.CutRestored(n.Why); marked && n.Guard == loop.GuardHidden {
		n.Guard = loop.GuardRestored
		n.Why = why
	}
	return n
}
