package openfile

import (
	"io"
	"path"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// Rest is how long an open document must be unchanged to count as complete.
	Rest = 3 * time.Second
	// WaitTimeout is how long a file may be open until commands about other changes stop waiting for it.
	WaitTimeout = 10 * time.Second
	// WarnAfter is how long a file may be open until it becomes a warning.
	WarnAfter = 30 * time.Second
	// MaxSize bounds the cost of a document that stays incomplete, because each look reads it again.
	MaxSize = 4 << 20
)

// HasDocuments reports whether the trees with a preset belong to WSO2, so that their complete documents travel.
func HasDocuments(preset string) bool { return manifest.Refuses(preset) }

// IsDocument reports whether the content of a file with this name and size can show that it is complete.
func IsDocument(p manifest.Path, size int64) bool {
	return path.Ext(p.Base()) == ".xml" && size <= MaxSize
}

// IsComplete reports whether an open file is a whole document that has rested. age is the time since its last change.
// It is negative after the clock was set back, and a write of this moment cannot have such a time either.
func IsComplete(p manifest.Path, content io.ReaderAt, size int64, age time.Duration) bool {
	if !IsDocument(p, size) || age.Abs() < Rest {
		return false
	}
	return xmlcheck.IsWhole(io.NewSectionReader(content, 0, size))
}
