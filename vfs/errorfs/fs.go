package errorfs

import (
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/vfs"
)

// FS asks its Injector before each operation of the FS below it. Capabilities,
// Path and Close pass untouched, so that a test can always clean up.
type FS struct {
	vfs.FS
	inject Injector
}

var _ vfs.FS = (*FS)(nil)

// Wrap puts an Injector in front of an FS.
func Wrap(below vfs.FS, i Injector) *FS { return &FS{below, i} }

// do runs an operation, unless the injector fails it.
func do(i Injector, op, path string, run func() error) error {
	_, err := ask(i, op, path, func() (struct{}, error) { return struct{}{}, run() })
	return err
}

// ask is do for an operation with a result.
func ask[T any](i Injector, op, path string, run func() (T, error)) (none T, err error) {
	if err := i.Op(op, path); err != nil {
		return none, err
	}
	return run()
}

// countsAs asks the Injector about a call that does the work of several operations.
func (f *FS) countsAs(p manifest.Path, ops ...string) error {
	for _, op := range ops {
		if err := f.inject.Op(op, string(p)); err != nil {
			return err
		}
	}
	return nil
}

// Check implements vfs.FS.
func (f *FS) Check() error {
	return do(f.inject, "Check", "", f.FS.Check)
}

// Free implements vfs.FS.
func (f *FS) Free() (int64, error) {
	return ask(f.inject, "Free", "", f.FS.Free)
}

// Lstat implements vfs.FS.
func (f *FS) Lstat(p manifest.Path) (vfs.Stat, error) {
	return ask(f.inject, "Lstat", string(p), func() (vfs.Stat, error) { return f.FS.Lstat(p) })
}

// ReadDir implements vfs.FS.
func (f *FS) ReadDir(p manifest.Path) ([]vfs.Entry, error) {
	return ask(f.inject, "ReadDir", string(p), func() ([]vfs.Entry, error) { return f.FS.ReadDir(p) })
}

// ReadKinds implements vfs.FS. It also counts as ReadDir.
func (f *FS) ReadKinds(p manifest.Path) ([]vfs.Entry, error) {
	if err := f.countsAs(p, "ReadKinds", "ReadDir"); err != nil {
		return nil, err
	}
	return f.FS.ReadKinds(p)
}

// Readlink implements vfs.FS.
func (f *FS) Readlink(p manifest.Path) (string, error) {
	return ask(f.inject, "Readlink", string(p), func() (string, error) { return f.FS.Readlink(p) })
}

// StageLink implements vfs.FS.
func (f *FS) StageLink(name, target string) error {
	return do(f.inject, "StageLink", name, func() error { return f.FS.StageLink(name, target) })
}

// StatStaged implements vfs.FS.
func (f *FS) StatStaged(name string) (vfs.Stat, error) {
	return ask(f.inject, "StatStaged", name, func() (vfs.Stat, error) { return f.FS.StatStaged(name) })
}

// ReadlinkStaged implements vfs.FS.
func (f *FS) ReadlinkStaged(name string) (string, error) {
	return ask(f.inject, "ReadlinkStaged", name, func() (string, error) { return f.FS.ReadlinkStaged(name) })
}

// RemoveStaged implements vfs.FS.
func (f *FS) RemoveStaged(name string) error {
	return do(f.inject, "RemoveStaged", name, func() error { return f.FS.RemoveStaged(name) })
}

// ListStaged implements vfs.FS.
func (f *FS) ListStaged() ([]string, error) {
	return ask(f.inject, "ListStaged", "", f.FS.ListStaged)
}

// SyncStaging implements vfs.FS.
func (f *FS) SyncStaging() error {
	return do(f.inject, "SyncStaging", "", f.FS.SyncStaging)
}

// Exchange implements vfs.FS.
func (f *FS) Exchange(name string, p manifest.Path) error {
	return do(f.inject, "Exchange", string(p), func() error { return f.FS.Exchange(name, p) })
}

// Place implements vfs.FS.
func (f *FS) Place(name string, p manifest.Path) error {
	return do(f.inject, "Place", string(p), func() error { return f.FS.Place(name, p) })
}

// PlaceNew implements vfs.FS. It also counts as the two operations that it joins.
func (f *FS) PlaceNew(name string, p manifest.Path) (vfs.Stat, error) {
	if err := f.countsAs(p, "PlaceNew", "Inherit", "Place"); err != nil {
		return vfs.Stat{}, err
	}
	return f.FS.PlaceNew(name, p)
}

// Replace implements vfs.FS.
func (f *FS) Replace(name string, p manifest.Path) error {
	return do(f.inject, "Replace", string(p), func() error { return f.FS.Replace(name, p) })
}

// TakeOut implements vfs.FS.
func (f *FS) TakeOut(p manifest.Path, name string) error {
	return do(f.inject, "TakeOut", string(p), func() error { return f.FS.TakeOut(p, name) })
}

// Rename implements vfs.FS.
func (f *FS) Rename(from, to manifest.Path) error {
	return do(f.inject, "Rename", string(from), func() error { return f.FS.Rename(from, to) })
}

// LinkOut implements vfs.FS.
func (f *FS) LinkOut(p manifest.Path, name string) error {
	return do(f.inject, "LinkOut", string(p), func() error { return f.FS.LinkOut(p, name) })
}

// PlaceCopy implements vfs.FS.
func (f *FS) PlaceCopy(name string, p manifest.Path, replace bool) error {
	return do(f.inject, "PlaceCopy", string(p), func() error { return f.FS.PlaceCopy(name, p, replace) })
}

// Overwrite implements vfs.FS.
func (f *FS) Overwrite(name string, p manifest.Path) error {
	return do(f.inject, "Overwrite", string(p), func() error { return f.FS.Overwrite(name, p) })
}

// RemoveChecked implements vfs.FS.
func (f *FS) RemoveChecked(p manifest.Path, expect vfs.Stat) error {
	return do(f.inject, "RemoveChecked", string(p), func() error { return f.FS.RemoveChecked(p, expect) })
}

// Inherit implements vfs.FS.
func (f *FS) Inherit(name string, p manifest.Path) error {
	return do(f.inject, "Inherit", string(p), func() error { return f.FS.Inherit(name, p) })
}

// Mkdir implements vfs.FS.
func (f *FS) Mkdir(p manifest.Path, mode uint32) error {
	return do(f.inject, "Mkdir", string(p), func() error { return f.FS.Mkdir(p, mode) })
}

// Rmdir implements vfs.FS.
func (f *FS) Rmdir(p manifest.Path) error {
	return do(f.inject, "Rmdir", string(p), func() error { return f.FS.Rmdir(p) })
}

// Chmod implements vfs.FS.
func (f *FS) Chmod(p manifest.Path, expect vfs.Stat, mode uint32) error {
	return do(f.inject, "Chmod", string(p), func() error { return f.FS.Chmod(p, expect, mode) })
}

// SyncDir implements vfs.FS.
func (f *FS) SyncDir(p manifest.Path) error {
	return do(f.inject, "SyncDir", string(p), func() error { return f.FS.SyncDir(p) })
}

// SyncFile implements vfs.FS.
func (f *FS) SyncFile(p manifest.Path) error {
	return do(f.inject, "SyncFile", string(p), func() error { return f.FS.SyncFile(p) })
}

// SyncFS implements vfs.FS.
func (f *FS) SyncFS() error {
	return do(f.inject, "SyncFS", "", f.FS.SyncFS)
}

// ReadMarker implements vfs.FS.
func (f *FS) ReadMarker() ([]byte, error) {
	return ask(f.inject, "ReadMarker", "", f.FS.ReadMarker)
}

// MarkerIdentity implements vfs.FS.
func (f *FS) MarkerIdentity() (vfs.DirIdentity, error) {
	return ask(f.inject, "MarkerIdentity", "", f.FS.MarkerIdentity)
}

// WriteMarker implements vfs.FS.
func (f *FS) WriteMarker(content []byte) error {
	return do(f.inject, "WriteMarker", "", func() error { return f.FS.WriteMarker(content) })
}
