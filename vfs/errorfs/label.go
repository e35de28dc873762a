package errorfs

import "github.com/gatesync/gatesync/vfs"

var _ vfs.Labeler = (*FS)(nil)

// Identity implements vfs.Labeler.
func (f *FS) Identity() (vfs.RootIdentity, error) {
	return ask(f.inject, "Identity", "", vfs.LabelerOf(f.FS).Identity)
}

// ReadLabel implements vfs.Labeler.
func (f *FS) ReadLabel() (vfs.Label, error) {
	return ask(f.inject, "ReadLabel", "", vfs.LabelerOf(f.FS).ReadLabel)
}

// WriteLabel implements vfs.Labeler.
func (f *FS) WriteLabel(l vfs.Label) error {
	return do(f.inject, "WriteLabel", "", func() error { return vfs.LabelerOf(f.FS).WriteLabel(l) })
}

// RemoveMarker implements vfs.Labeler.
func (f *FS) RemoveMarker() error {
	return do(f.inject, "RemoveMarker", "", vfs.LabelerOf(f.FS).RemoveMarker)
}
