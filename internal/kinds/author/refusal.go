package author

import (
	"bytes"
	"io"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/xmlmeaning"
)

const (
	// PrintedStart begins each file that a gateway writes.
	PrintedStart = `<?xml version="1.0" encoding="UTF-8"?>`
	// maxSize is the largest size of an artifact whose meaning is compared.
	maxSize = 4 << 20
	// backupWindow is the longest time between a gateway's backup of an artifact and its change of the artifact.
	backupWindow = 10 * time.Second
	// answerTime is how long after its arrival a gateway may refuse a version: the pause between polls, and a long poll.
	answerTime = 2 * time.Minute
)

// refusal returns what shows that a gateway has refused the ancestor, or artifact.Edit if nothing does.
func (q Inquiry) refusal() artifact.Fate {
	switch {
	case q.Earlier == nil:
		return artifact.Edit
	case q.IsShared:
		return q.sharedRefusal()
	case path.Ext(q.Path.Base()) == ".xml" && (q.isRewritten() || q.isRemoved()):
		return q.localRefusal()
	}
	return artifact.Edit
}

// localRefusal judges a changed or missing artifact on this gateway's own disk. The log counts before the role.
func (q Inquiry) localRefusal() artifact.Fate {
	writer := artifact.Anybody
	if q.isRewritten() && q.Writer != nil {
		writer = q.Writer(q.Path, q.Is.Entry.Digest)
	}

	switch {
	case writer == artifact.WriteBack:
		return artifact.WrittenBack
	case writer == artifact.AdminService, q.Was.Entry.Kind != manifest.File:
		return artifact.Edit
	case q.hasBackup():
		if q.isRewritten() && q.likeness() == artifact.Edit { // a correction
			return artifact.Edit
		}
		return artifact.BackedUp
	case q.seemsWrittenBack(writer):
		return artifact.WrittenBack
	case q.isRemoved(), q.IsManager:
		return artifact.Edit
	}

	likeness := q.likeness()
	if likeness != artifact.Edit && q.IsWorker {
		return artifact.WrittenBack
	}
	return likeness
}

// sharedRefusal judges a file that any gateway of the directory may have written. A node's role and backups say nothing about those.
func (q Inquiry) sharedRefusal() artifact.Fate {
	committed := q.Want
	if committed.Absent() {
		committed = q.Was.Entry
	}
	areFiles := committed.Kind == manifest.File && q.Is.Entry.Kind == manifest.File
	if q.Writer == nil || !areFiles || q.Is.Entry.SameContent(committed) {
		return artifact.Edit
	}

	writer := q.Writer(q.Path, q.Is.Entry.Digest)
	isNoSave := writer == artifact.Anybody || writer == artifact.Untold
	switch {
	case writer == artifact.WriteBack:
		return artifact.WrittenBack
	case !committed.SameContent(q.Was.Entry), !q.isPrintedSoon(): // the committed version may still be on its way
		return artifact.Edit
	case q.seemsWrittenBack(writer):
		return artifact.WrittenBack
	case isNoSave && q.isInPlace() && q.IsRecent():
		return artifact.Unclaimed
	}
	return artifact.Edit
}

// seemsWrittenBack judges a changed file about which no log tells.
func (q Inquiry) seemsWrittenBack(writer artifact.Writer) bool {
	switch writer {
	case artifact.Untold:
		likeness := q.likeness()
		return likeness == artifact.SetBackInPrint || likeness == artifact.SetBack && q.mayBeAnswer()
	case artifact.PerhapsSaved:
		// An unblocked API replaces a blocked one, which a gateway has written, too.
		return q.mayBeAnswer() && !q.isPrinted(q.Was.Entry) && q.likeness() != artifact.Edit
	default:
		return false
	}
}

// mayBeAnswer reports whether the file was changed as by a gateway that refuses the ancestor: soon, in place, and in its format.
func (q Inquiry) mayBeAnswer() bool { return q.isInPlace() && q.isPrintedSoon() }

func (q Inquiry) isInPlace() bool { return q.Was.Ino == 0 || q.Was.Ino == q.Is.Ino }

func (q Inquiry) isPrintedSoon() bool {
	arrived := max(q.Was.CTime, q.Was.MTime, q.Was.Entry.MTime)
	return time.Duration(q.Is.CTime-arrived) < answerTime && q.isPrinted(q.Is.Entry)
}

// hasBackup reports whether the ancestor has got a name for backups: X.xml.back, X.xml.1.back and so on.
func (q Inquiry) hasBackup() bool {
	name := q.Path + ".back"
	for n := 1; ; n++ {
		st, err := q.Root.Lstat(name)
		if err != nil {
			return false
		}
		if st.Kind == manifest.File && st.Size == q.Was.Entry.Size && q.isBackup(name, st) {
			return true
		}
		name = q.Path + manifest.Path("."+strconv.Itoa(n)+".back")
	}
}

// isBackup reports whether a file is that of the ancestor. Another file with its content counts, too,
// because a tool may have written the version again, but only if it got its name when the artifact changed.
func (q Inquiry) isBackup(name manifest.Path, st vfs.Stat) bool {
	if st.Ino == q.Was.Ino && st.MTime == q.Was.MTime {
		return true
	}

	changed := q.Is.CTime
	if q.isRemoved() {
		changed = q.Now.UnixNano()
	}
	isOfChange := st.CTime > q.Was.CTime && time.Duration(changed-st.CTime).Abs() < backupWindow
	return isOfChange && manifest.DigestOf(Read(q.Root.OpenFresh(name))) == q.Was.Entry.Digest
}

// likeness compares the file with earlier versions, by its bytes and by its meaning. A file that still means the same as
// the ancestor was only formatted. It uses no xmlmeaning.Dialect, because a person may have spelled out a default.
func (q Inquiry) likeness() artifact.Fate {
	earlier := q.Earlier(q.Path)
	if slices.ContainsFunc(earlier, q.Is.Entry.SameContent) {
		return artifact.SetBack
	}

	now, isXML := q.meaningOf(q.Is.Entry)
	before, wasXML := q.meaningOf(q.Was.Entry)
	if !isXML || wasXML && now.Equal(before) {
		return artifact.Edit
	}

	isFormatted := wasXML && now.IsReprintOf(before)
	for _, e := range earlier {
		if old, ok := q.meaningOf(e); ok && (now.Equal(old) || !isFormatted && now.IsReprintOf(old)) {
			return artifact.SetBackInPrint
		}
	}
	return artifact.Edit
}

// isPrinted reports whether a gateway can have written some content.
func (q Inquiry) isPrinted(e manifest.Entry) bool {
	if e.Size > maxSize || !bytes.HasPrefix(Read(q.Content(e.Digest)), []byte(PrintedStart)) {
		return false
	}
	_, isXML := q.meaningOf(e)
	return isXML
}

func (q Inquiry) meaningOf(e manifest.Entry) (doc xmlmeaning.Document, isXML bool) {
	if e.Size > maxSize {
		return doc, false
	}
	content := Read(q.Content(e.Digest))
	doc, err := xmlmeaning.Parse(bytes.NewReader(content))
	return doc, content != nil && err == nil
}

// Read takes the results of opening an artifact, and closes it. It returns nil if that cannot be read, or is too large.
func Read(file io.ReadCloser, openErr error) []byte {
	if openErr != nil {
		return nil
	}
	defer file.Close()

	whole, err := io.ReadAll(io.LimitReader(file, maxSize+1))
	if err != nil || len(whole) > maxSize {
		return nil
	}
	return whole
}
