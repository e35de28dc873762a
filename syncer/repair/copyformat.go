package repair

import "strings"

// This file writes and reads the text of a CopyReason. Data directories store it, and other versions read it, so it must not change.

var copyTexts = [...]string{
	SavedAtJoin:         "it was here before this node joined, and the cluster has another version",
	SavedInTheWay:       "it was here before this node joined, and was in the way of the cluster's files",
	DeletedOutside:      "it was deleted while this node was no member of the cluster",
	SavedByRestore:      "restored to what is committed",
	SavedAtStart:        "it differed from the cluster when this node started (cluster_wins)",
	SavedReadOnly:       "edited on a node whose tree takes no edits (write: never)",
	SavedFromFailedSave: "it is a part of a save that the gateway could not complete",
	SavedFromMemory:     "the gateway has written it from its memory, without a save",
	SavedFromWriteBack:  "it was not committed yet when the gateway wrote the version that it runs over it",
	SavedByAbort:        "it was held, and an aborted deployment overwrote it",
	SavedByCommand:      "it was not committed yet when a later command on this node replaced it",
	SavedCorrected:      "it was refused here, and a later version was committed",
	SavedHeldAtMove:     "it was held or refused when the tree moved to another directory",
	SavedOlderAtMove:    "it is an ignored file that differed between two directories of the tree, and the other one was newer",
	SavedOverwritten:    "the gateway wrote the version that it runs over it, before it was committed",
	SavedAside:          "it was unfinished and set aside for a reload, and its file has changed meanwhile",
	SavedFromLostLog:    "its revision was lost in a restore, and has not returned because ",
	SavedLate:           "a later holder had changed it, after a command on this node lost the lock ",
}

func (r CopyReason) String() string { return copyTexts[r.Cause] + r.Detail }

// ParseCopyReason reads the result of String. Call it once, where the text arrives from the disk or from a daemon.
func ParseCopyReason(why string) CopyReason {
	for i, text := range copyTexts {
		cause := CopyCause(i)
		takesDetail := cause == SavedByRestore || cause == SavedLate || cause == SavedFromLostLog
		if detail, found := strings.CutPrefix(why, text); found && (detail == "" || takesDetail) {
			return CopyReason{Cause: cause, Detail: detail}
		}
	}
	return Lost(why)
}

// MarshalText makes the reason a string in JSON.
func (r CopyReason) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText undoes MarshalText.
func (r *CopyReason) UnmarshalText(text []byte) error {
	*r = ParseCopyReason(string(text))
	return nil
}
