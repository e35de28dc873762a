package errorfs

import "github.com/gatesync/gatesync/vfs"

var _ vfs.Labeler = (*FS)(nil)

// Identity implements vfs.Labeler.
func (f *FS) Identity() (vfs.RootIdentity, error) {
	if err := f.inject.Op("Identity", ""); err != nil {
		return vfs.RootIdentity{}, err
	}
	return vfs.LabelerOf(f.FS).Identity()
}

// ReadLabel implements vfs.Labeler.
func (f *FS) ReadLabel() (vfs.Label, error) {
	if err := f.inject.Op("ReadLabel", ""); err != nil {
		return vfs.Label{}, err
	}
	return vfs.LabelerOf(f.FS).ReadLabel()
}

// WriteLabel implements vfs.Labeler.
func (f *FS) WriteLabel(l vfs.Label) error {
	if err := f.inject.Op("WriteLabel", ""); err != nil {
		return err
	}
	return vfs.LabelerOf(f.FS).WriteLabel(l)
}

// RemoveMarker implements vfs.Labeler.
func (f *FS) RemoveMarker() error {
	if err := f.inject.Op("RemoveMarker", ""); err != nil {
		return err
	}
	return vfs.LabelerOf(f.FS).RemoveMarker()
}
