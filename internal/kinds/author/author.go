package author

import (
	"io"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// ClaimTime is how long another node of a shared directory needs to read its gateway's log, and to tell this one.
const ClaimTime = 5 * time.Second

// Version is a file at one time. Its stamp has gaps if it is not from a look.
type Version struct {
	Entry        manifest.Entry
	Ino          uint64
	CTime, MTime int64
}

// Inquiry has the facts about one path.
type Inquiry struct {
	Path      manifest.Path
	Was, Is   Version        // the ancestor, and what the disk has now
	Want      manifest.Entry // what is committed, if the directory is shared
	IsShared  bool
	IsIgnored bool
	Now       time.Time

	// Without a backup, earlier content is an edit on a manager, and a refusal on a worker. The role may be unknown.
	IsManager, IsWorker bool

	Root    vfs.FS
	Content func(manifest.Digest) (io.ReadCloser, error)
	// IsRecent reports whether this node first saw the present version less than ClaimTime ago.
	IsRecent func() bool
	// Earlier returns the earlier versions, newest first. It is nil if the gateway leaves refused files alone.
	Earlier func(manifest.Path) []manifest.Entry
	// Writer and Log are nil if no log of the gateway is read.
	Writer func(manifest.Path, manifest.Digest) artifact.Writer
	Log    artifact.Witness
}

// Verdict says who has made the difference between the ancestor and the disk.
func (q Inquiry) Verdict() artifact.Verdict {
	refusal := q.refusal()
	if refusal == artifact.BackedUp {
		return artifact.Verdict{Fate: refusal}
	}

	logged := q.logged()
	switch {
	case refusal == artifact.Unclaimed: // a claim would count before this node's log
	case refusal == artifact.Edit, logged.Fate.IsUndone():
		return logged
	case refusal == artifact.SetBack && logged.Fate != artifact.Edit: // equal bytes are the weakest sign
		return logged
	case refusal == artifact.WrittenBack && q.Log != nil && q.Log.WroteBack(q.Path, q.Is.Entry.Digest, q.Was.Entry.Digest):
		refusal = artifact.WrittenOverEdit
	}
	return artifact.Verdict{Fate: refusal}
}

// IsPrintedAgain reports whether the file was written anew with the ancestor's bytes, by what may be a gateway that writes back.
func (q Inquiry) IsPrintedAgain() bool {
	return q.Earlier != nil && q.isInPlace() && q.isAncestorsPrint()
}

// MayBeFromMemory is IsPrintedAgain for a gateway that writes the file without a cause. An edit may have given it another inode.
func (q Inquiry) MayBeFromMemory() bool {
	return q.Log != nil && q.isAncestorsPrint() && q.Log.WritesFromMemory(q.Path)
}

func (q Inquiry) isAncestorsPrint() bool {
	isSame := q.Is.Entry.Kind == manifest.File && q.Is.Entry.SameContent(q.Was.Entry)
	isNewer := q.Is.MTime > q.Was.MTime
	return isSame && isNewer && q.isPrinted(q.Is.Entry)
}

// logged returns what the log says about saves and about writes from the gateway's memory.
func (q Inquiry) logged() artifact.Verdict {
	isCommitted := q.IsShared && q.Is.Entry.SameContent(q.Want)
	differs := q.isRemoved() || q.isRewritten()
	if q.Log == nil || q.IsIgnored || isCommitted || !differs {
		return artifact.Verdict{}
	}
	return q.Log.Judge(artifact.Difference{Path: q.Path, Content: q.Is.Entry.Digest, IsNew: q.Was.Entry.Absent()})
}

func (q Inquiry) isRemoved() bool { return q.Is.Entry.Absent() && q.Was.Entry.Kind == manifest.File }

func (q Inquiry) isRewritten() bool {
	return q.Is.Entry.Kind == manifest.File && !q.Is.Entry.SameContent(q.Was.Entry)
}
