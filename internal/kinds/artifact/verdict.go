package artifact

import (
	"errors"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// Witness knows what a gateway does to its own files. Any goroutine may ask it, also during a Look.
type Witness interface {
	// Judge says what a difference between a file and its committed version is.
	Judge(Difference) Verdict
	// Keeps reports whether an entry must stay for now, because the gateway would not notice its removal, or would do harm after it.
	Keeps(Removal) bool
	// WritesFromMemory reports whether the gateway may write the version of a file that it runs, without a line in its log.
	WritesFromMemory(manifest.Path) bool
	// WroteBack reports whether the stored content of a write-back is the gateway's print of a version that it has not refused.
	WroteBack(p manifest.Path, content, version manifest.Digest) bool
}

// Removal is about a file, a link, or a folder with all that it has.
type Removal struct {
	Path    manifest.Path
	IsFile  bool
	IsMoved bool // the file gets another name
}

// SaveKeeper is a Follower that keeps the files of unfinished saves on their node.
type SaveKeeper interface {
	// Dismiss gives up the failed saves with a file at or below some paths, or all. It returns their files.
	Dismiss(paths []manifest.Path) []manifest.Path
	// Approve lets such saves travel as they are, and deletions that may be the beginning of an update.
	Approve(paths []manifest.Path) []manifest.Path
	// NoteReported stores that a command has failed for the failed save of an item.
	NoteReported(item manifest.Path, at time.Time)
	// OwesReport reports whether no command has failed for such a save up to some time.
	OwesReport(item manifest.Path, upTo time.Time) bool
	// HearsSavesOf reports whether the gateway's log would tell about a save that removes a file.
	HearsSavesOf(p manifest.Path) bool
}

// ErrKept is why a removal waits for which Witness.Keeps reports true.
var ErrKept = errors.New("the gateway has yet to list the file, and would ignore its removal")

// Difference is a file that has other content than the cluster knows.
type Difference struct {
	Path    manifest.Path
	Content manifest.Digest // zero for a missing file
	IsNew   bool            // the cluster has no file at the path
}

// Fate says who has made a Difference, and so what happens with it.
type Fate uint8

// The fates. The numbers of the first three are stored.
const (
	Edit       Fate = iota // it travels by itself
	Reprint                // it is undone without a new deployment, because the gateway has only printed the file anew
	Outdated               // it is undone, because the gateway has written the version that it runs over a newer change
	OpenSave               // it waits, because its save has further parts to come
	WholeSave              // it travels in one revision with the other parts of its save
	FailedSave             // it is undone, because a part of its save could not be built
	KeptSave               // it stays on this node for a correction, because its save has failed or stands still
	Retired                // it passes the deletion guard, because the gateway has deleted the file's tenant, or runs a later version

	WrittenBack     // it is held, because the gateway has refused the ancestor, and has written the version that it runs
	WrittenOverEdit // it is held, because the gateway has refused a local edit, and has written the ancestor over it
	BackedUp        // it is held, because the gateway has renamed the refused ancestor
	SetBack         // it is an earlier version, byte for byte, which a person may have put back as well
	SetBackInPrint  // it is held, because it means the same as an earlier version in other bytes
	Unclaimed       // it waits, because another gateway of the shared directory may claim it as its write-back

	Outranked // it waits, because the gateway may have deleted it for a later version that can still be taken back
)

// IsUndone reports whether the committed file is put back.
func (f Fate) IsUndone() bool { return f == FailedSave || f == Outdated || f == Reprint }

// Verdict is the answer to a Difference.
type Verdict struct {
	Fate  Fate
	Parts []manifest.Path // of a WholeSave
	// HasRival is set for a new file that defines the same name as another one, which it is probably about to replace.
	HasRival bool
}
