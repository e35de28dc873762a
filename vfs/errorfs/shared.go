package errorfs

import (
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/vfs"
)

// OpenFresh implements vfs.FS.
func (f *FS) OpenFresh(p manifest.Path) (vfs.File, error) {
	return f.open("OpenFresh", string(p), func() (vfs.File, error) { return f.FS.OpenFresh(p) })
}

// Refresh implements vfs.FS.
func (f *FS) Refresh(p manifest.Path) error {
	return do(f.inject, "Refresh", string(p), func() error { return f.FS.Refresh(p) })
}

// ReadNote implements vfs.FS.
func (f *FS) ReadNote(name string) ([]byte, error) {
	return ask(f.inject, "ReadNote", name, func() ([]byte, error) { return f.FS.ReadNote(name) })
}

// WriteNote implements vfs.FS.
func (f *FS) WriteNote(name string, content []byte) error {
	return do(f.inject, "WriteNote", name, func() error { return f.FS.WriteNote(name, content) })
}

// ListNotes implements vfs.FS.
func (f *FS) ListNotes(prefix string) ([]string, error) {
	return ask(f.inject, "ListNotes", prefix, func() ([]string, error) { return f.FS.ListNotes(prefix) })
}

// Nudge implements vfs.FS.
func (f *FS) Nudge(p manifest.Path) error {
	return do(f.inject, "Nudge", string(p), func() error { return f.FS.Nudge(p) })
}

// RemoveNote implements vfs.FS.
func (f *FS) RemoveNote(name string) error {
	return do(f.inject, "RemoveNote", name, func() error { return f.FS.RemoveNote(name) })
}

// Stagers implements vfs.FS.
func (f *FS) Stagers() ([]string, error) {
	return ask(f.inject, "Stagers", "", f.FS.Stagers)
}

// StagedBy implements vfs.FS.
func (f *FS) StagedBy(node string) ([]string, error) {
	return ask(f.inject, "StagedBy", node, func() ([]string, error) { return f.FS.StagedBy(node) })
}

// TakeOver implements vfs.FS.
func (f *FS) TakeOver(node, name, as string) error {
	return do(f.inject, "TakeOver", name, func() error { return f.FS.TakeOver(node, name, as) })
}

// DropStager implements vfs.FS.
func (f *FS) DropStager(node string) error {
	return do(f.inject, "DropStager", node, func() error { return f.FS.DropStager(node) })
}
