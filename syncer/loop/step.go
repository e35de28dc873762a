package loop

import (
	"errors"
	"io/fs"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/repair"
)

// Step is one path of an Apply.
type Step struct {
	Path manifest.Path
	Op   Op
	// Expect is what the disk has, as far as the loop knows. The zero Entry: nothing.
	// Its stamp is compared first, and its content only if the stamp differs.
	Expect Ancestor
	// New is the committed entry. For Remove it is the zero Entry with the revision
	// that is agreed on.
	New manifest.Node
	// Ordered is true if an operator asked for it, so any node of a mount may do it.
	Ordered bool
	// Repair is true if it undoes an edit in a tree that takes none.
	Repair bool
	// Volume is the nearest directory above Path on which a file system was mounted
	// when disk and log last agreed, with its stamp. The step must find the same one
	// there. The zero value: none was.
	Volume Volume
	// Aside is set if the disk's content lost a conflict. The blob store has that
	// content, and the conflict is recorded before the step.
	Aside *Aside
	// Merged is set if the path gets this file instead of New, because it also has the disk's change of
	// the mode or of the content. New becomes the ancestor all the same.
	Merged *manifest.Entry
	// MTime is the modification time that the file gets, in Unix nanoseconds. 0: the author's, or a later one than before.
	MTime int64
	// UndoesDeletion is true if a file without an ancestor was deleted at this path, which is then a lost edit.
	UndoesDeletion bool `json:"-"`
	// Gone is set for a Remove: Path, or the highest directory above it that the committed state also lacks.
	// It is "" if a file or a link takes the place of a directory above Path.
	Gone manifest.Path `json:"-"`
}

// highestGone returns Step.Gone for the removal of a path.
func highestGone(committed *manifest.Manifest, p manifest.Path) manifest.Path {
	for ; p.Dir() != ""; p = p.Dir() {
		switch above := committed.Entry(p.Dir()); {
		case above.IsDir():
			return p
		case above.IsLeaf():
			return ""
		}
	}
	return p
}

// Volume is a directory with a file system of its own.
type Volume struct {
	Dir   manifest.Path
	Stamp Stamp
}

// Aside says why content is saved as a conflict.
type Aside struct {
	Lost   manifest.Entry
	Winner manifest.Revision
	Why    repair.CopyReason
}

// Op is what a step does.
type Op uint8

const (
	// PutFile places a file with its content and mode.
	PutFile Op = iota + 1
	// PutDir makes a directory, or changes its mode.
	PutDir
	// PutSymlink places a symbolic link.
	PutSymlink
	// SetMode changes the mode alone and keeps the mtime.
	SetMode
	// Remove deletes a file, a link or an empty directory.
	Remove
)

// StepOutcome is how a step ended.
type StepOutcome uint8

const (
	// StepDone means that the path has New, and Ancestor was saved.
	StepDone StepOutcome = iota + 1
	// StepSurprise means that the disk did not have the expected entry, and nothing was changed,
	// or it was changed back. Look again.
	StepSurprise
	// StepBusy means that a program is writing the file. Try again later.
	StepBusy
	// StepLeft means that the directory still has ignored files and was left behind.
	StepLeft
	// StepNoRoom means that the file system is full or read-only. Try again later.
	StepNoRoom
	// StepFailed means a missing permission or an I/O error, as Err says. Try again later.
	StepFailed
	// StepKept means that a removal, a move or the switch of a link was not tried, because a file
	// of the same Apply could not be written.
	StepKept
)

// StepResult answers one Step.
type StepResult struct {
	Path     manifest.Path
	Outcome  StepOutcome
	Ancestor *Ancestor // with StepDone, as saved; nil: the path does not exist any more
	Err      error
}

// Busy reports whether the step is worth another try within this push.
func (r StepResult) Busy() bool {
	return r.Outcome == StepBusy || r.Outcome == StepSurprise && !errors.Is(r.Err, fs.ErrPermission)
}
