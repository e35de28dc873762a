package repair

import "slices"

// CopyReason says why content has become a saved copy. copyformat.go has the text as which it is stored and sent.
// The zero value is no reason.
type CopyReason struct {
	Cause  CopyCause
	Detail string // for people; it continues the text of the cause
}

// CopyCause is the kind of a CopyReason.
type CopyCause uint8

// The causes that count as conflicts.
const (
	// OtherChange is an edit that has lost against another change. An unknown text counts as that, so that no lost edit goes unreported.
	OtherChange CopyCause = iota
	// SavedOverwritten is a good edit that the gateway has overwritten from its memory. Nothing else reports that loss.
	SavedOverwritten
	// SavedAside is an unfinished edit that could not return after a reload.
	SavedAside
	// SavedFromLostLog is a file of a revision that the cluster has lost in a restore, and that has not returned. The detail says why.
	SavedFromLostLog
	// SavedLate is a write after the loss of a lock, whose name is the detail. It is saved even if the history has its content,
	// because it would otherwise be undone without a report.
	SavedLate
)

// The causes of routine copies, which come from an operator's command or setting.
const (
	SavedAtJoin CopyCause = SavedLate + 1 + iota
	SavedInTheWay
	DeletedOutside
	SavedByRestore
	SavedAtStart
	SavedReadOnly
	SavedFromFailedSave
	SavedFromMemory
	SavedFromWriteBack
	SavedByAbort
	SavedByCommand
	SavedCorrected
	SavedHeldAtMove
	SavedOlderAtMove
)

// Reason returns the cause without a detail.
func (c CopyCause) Reason() CopyReason { return CopyReason{Cause: c} }

// Lost returns the reason of an edit that has lost against another change.
func Lost(why string) CopyReason { return CopyReason{Detail: why} }

// RestoredAfter returns the reason of a copy that a restore saves, and that would otherwise have had the reason lost.
func RestoredAfter(lost CopyReason) CopyReason {
	return CopyReason{Cause: SavedByRestore, Detail: ", after " + lost.String()}
}

// IsZero reports whether there is no reason, so that nothing is saved.
func (r CopyReason) IsZero() bool { return r == CopyReason{} }

// IsConflict reports whether the copy is an edit that lost against another change.
func (r CopyReason) IsConflict() bool { return r.Source() == "" }

// IsDiscarded reports whether the copy was saved only because a restore has discarded the file.
func (r CopyReason) IsDiscarded() bool { return r == SavedByRestore.Reason() }

// IsUnresolved reports whether the copy is an edit that no user and no setting has given up.
func (r CopyReason) IsUnresolved() bool {
	return r.IsConflict() || slices.Contains([]CopyCause{SavedFromFailedSave, SavedFromWriteBack, SavedByAbort, SavedHeldAtMove}, r.Cause)
}

// WasFound reports whether the node has found the file when it joined or started. That is mostly a stock file of the gateway,
// which would replace the cluster's configuration on all nodes. So no advice offers to restore such a copy.
func (r CopyReason) WasFound() bool {
	return slices.Contains([]CopyCause{SavedAtJoin, SavedInTheWay, SavedAtStart}, r.Cause)
}

// Source is the command or the setting that has caused a routine copy. `conflicts` shows it.
type Source string

// The sources.
const (
	ByJoin        Source = "join"
	ByRestore     Source = "restore"
	ByClusterWins Source = "cluster_wins"
	ByWriteNever  Source = "write: never"
	ByGateway     Source = "gateway"
	ByDeploy      Source = "deploy"
	ByCommand     Source = "command"
	ByCorrection  Source = "correction"
	ByMove        Source = "move"
)

var sources = map[CopyCause]Source{
	SavedAtJoin:         ByJoin,
	SavedInTheWay:       ByJoin,
	DeletedOutside:      ByJoin,
	SavedByRestore:      ByRestore,
	SavedAtStart:        ByClusterWins,
	SavedReadOnly:       ByWriteNever,
	SavedFromFailedSave: ByGateway,
	SavedFromMemory:     ByGateway,
	SavedFromWriteBack:  ByGateway,
	SavedByAbort:        ByDeploy,
	SavedByCommand:      ByCommand,
	SavedCorrected:      ByCorrection,
	SavedHeldAtMove:     ByMove,
	SavedOlderAtMove:    ByMove,
}

// Source returns that of the copy, or "" for a conflict.
func (r CopyReason) Source() Source { return sources[r.Cause] }
