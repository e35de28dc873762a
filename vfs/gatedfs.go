package vfs

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// OpenRoot opens the root at the path of the gate. On a local file system without submounts it returns the root itself.
// Otherwise it returns one whose calls all go through the gate.
func (g *Gate) OpenRoot(o Options) (FS, error) {
	if err := g.Resolve(); err != nil {
		return nil, pathError("open root", g.path, err)
	}
	m, err := g.Mount()
	if err != nil {
		return nil, err
	}
	var inside manifest.Subtrees
	if o.Replicated != nil {
		inside = Submounts(g.Real(), o.Replicated)
	}
	if m.Local() && inside == "" {
		return OpenRoot(g.path, o)
	}
	// No cache answers this call, so a mount that hangs already is noticed without the long wait.
	served := filepath.Join(g.path, string(inside.First()))
	if err := g.Do("open root", func() error { return unix.Statfs(served, &unix.Statfs_t{}) }); errors.Is(err, ErrHung) {
		return nil, err
	}
	root, err := PassLong(g, "open root", func() (*Root, error) { return OpenRoot(g.path, o) }, func(r *Root) { _ = r.Close() })
	if err != nil {
		return nil, err
	}
	return Behind(g, root), nil
}

// Behind returns an FS whose calls go through a gate. For a call that hangs, the caller gets ErrHung.
// Path and Capabilities do not touch the file system and do not need the gate.
func Behind(g *Gate, below FS) FS { return &gatedFS{FS: below, gate: g, mount: g.at()} }

// GateOf returns the gate of an FS, or nil if it has none. Use it for other calls on the Path of the
// FS.
func GateOf(f FS) *Gate {
	if g, ok := f.(*gatedFS); ok {
		return g.gate
	}
	return nil
}

type gatedFS struct {
	FS
	noLabels // a root behind a gate is not local, so it has no label
	gate     *Gate
	mount    int // the mount on which it was opened; calls that hang in others do not matter
}

var _ FS = (*gatedFS)(nil)

// do is Gate.Do, and adds operation and path to a *HungError.
func (f *gatedFS) do(op, path string, fn func() error) error {
	_, err := ask(f, op, path, func() (struct{}, error) { return struct{}{}, fn() }, nil)
	return err
}

func (f *gatedFS) long(op, path string, fn func() error) error {
	_, err := askLong(f, op, path, func() (struct{}, error) { return struct{}{}, fn() })
	return err
}

// hung adds operation and path to a *HungError.
func hung(op, path string, err error) error {
	if h, ok := errors.AsType[*HungError](err); ok {
		return pathError(op, path, h)
	}
	return err
}

func ask[T any](f *gatedFS, op, path string, fn func() (T, error), late func(T)) (T, error) {
	v, err := pass(f.gate, f.mount, op, f.gate.patience, fn, late)
	return v, hung(op, path, err)
}

func askLong[T any](f *gatedFS, op, path string, fn func() (T, error)) (T, error) {
	v, err := pass(f.gate, f.mount, op, f.gate.long, fn, nil)
	return v, hung(op, path, err)
}

// Check reads the kernel's list of mounts first. So it also answers if the root is on a mount that
// hangs and that was replaced by another one.
func (f *gatedFS) Check() error {
	if m, err := f.gate.Mount(); err == nil && withSubmounts(m, f.gate.Real()) != f.mount {
		return pathError("check", f.Path(), ErrRootReplaced)
	}
	return f.do("check", "", f.FS.Check)
}

func (f *gatedFS) Free() (int64, error) { return ask(f, "statfs", "", f.FS.Free, nil) }
func (f *gatedFS) Close() error {
	return hung("close", "", f.gate.closeIn(f.mount, "close", f.FS.Close))
}

func (f *gatedFS) Lstat(p manifest.Path) (Stat, error) {
	return ask(f, "lstat", string(p), func() (Stat, error) { return f.FS.Lstat(p) }, nil)
}

// ReadDir can take long, because it reads the attributes of each name.
func (f *gatedFS) ReadDir(p manifest.Path) ([]Entry, error) {
	return askLong(f, "readdir", string(p), func() ([]Entry, error) { return f.FS.ReadDir(p) })
}

func (f *gatedFS) ReadKinds(p manifest.Path) ([]Entry, error) {
	return askLong(f, "readdir", string(p), func() ([]Entry, error) { return f.FS.ReadKinds(p) })
}

func (f *gatedFS) Readlink(p manifest.Path) (string, error) {
	return ask(f, "readlink", string(p), func() (string, error) { return f.FS.Readlink(p) }, nil)
}

func (f *gatedFS) Open(p manifest.Path) (File, error) {
	return f.file("open", string(p), func() (File, error) { return f.FS.Open(p) })
}

func (f *gatedFS) OpenStaged(name string) (File, error) {
	return f.file("open", name, func() (File, error) { return f.FS.OpenStaged(name) })
}

func (f *gatedFS) file(op, path string, open func() (File, error)) (File, error) {
	file, err := ask(f, op, path, open, func(late File) { _ = late.Close() })
	if err != nil {
		return nil, err
	}
	return &gatedFile{File: file, fs: f, path: path}, nil
}

func (f *gatedFS) Create(name string, mode uint32) (WFile, error) {
	return f.stageFile("create", name, func() (WFile, error) { return f.FS.Create(name, mode) })
}

func (f *gatedFS) Adopt(name string, mode uint32, file string) (WFile, error) {
	return f.stageFile("link", name, func() (WFile, error) { return f.FS.Adopt(name, mode, file) })
}

func (f *gatedFS) stageFile(op, name string, stage func() (WFile, error)) (WFile, error) {
	w, err := ask(f, op, name, stage, func(late WFile) { _ = late.Close() })
	if err != nil {
		return nil, err
	}
	return &gatedWFile{WFile: w, fs: f, name: name}, nil
}

func (f *gatedFS) StageLink(name, target string) error {
	return f.do("symlink", name, func() error { return f.FS.StageLink(name, target) })
}

func (f *gatedFS) StatStaged(name string) (Stat, error) {
	return ask(f, "lstat", name, func() (Stat, error) { return f.FS.StatStaged(name) }, nil)
}

func (f *gatedFS) ReadlinkStaged(name string) (string, error) {
	return ask(f, "readlink", name, func() (string, error) { return f.FS.ReadlinkStaged(name) }, nil)
}

func (f *gatedFS) RemoveStaged(name string) error {
	return f.do("remove", name, func() error { return f.FS.RemoveStaged(name) })
}

func (f *gatedFS) ListStaged() ([]string, error) {
	return askLong(f, "list staging", "", f.FS.ListStaged)
}

func (f *gatedFS) SyncStaging() error { return f.long("sync", "", f.FS.SyncStaging) }

func (f *gatedFS) Exchange(name string, p manifest.Path) error {
	return f.do("exchange", string(p), func() error { return f.FS.Exchange(name, p) })
}

func (f *gatedFS) Place(name string, p manifest.Path) error {
	return f.do("place", string(p), func() error { return f.FS.Place(name, p) })
}

func (f *gatedFS) PlaceNew(name string, p manifest.Path) (Stat, error) {
	return ask(f, "place", string(p), func() (Stat, error) { return f.FS.PlaceNew(name, p) }, nil)
}

func (f *gatedFS) Replace(name string, p manifest.Path) error {
	return f.do("replace", string(p), func() error { return f.FS.Replace(name, p) })
}

func (f *gatedFS) TakeOut(p manifest.Path, name string) error {
	return f.do("take out", string(p), func() error { return f.FS.TakeOut(p, name) })
}

func (f *gatedFS) Rename(from, to manifest.Path) error {
	return f.do("rename", string(from), func() error { return f.FS.Rename(from, to) })
}

func (f *gatedFS) LinkOut(p manifest.Path, name string) error {
	return f.do("link out", string(p), func() error { return f.FS.LinkOut(p, name) })
}

func (f *gatedFS) PlaceCopy(name string, p manifest.Path, replace bool) error {
	return f.long("place a copy", string(p), func() error { return f.FS.PlaceCopy(name, p, replace) })
}

func (f *gatedFS) Overwrite(name string, p manifest.Path) error {
	return f.long("overwrite", string(p), func() error { return f.FS.Overwrite(name, p) })
}

func (f *gatedFS) RemoveChecked(p manifest.Path, expect Stat) error {
	return f.long("remove", string(p), func() error { return f.FS.RemoveChecked(p, expect) })
}

func (f *gatedFS) Inherit(name string, p manifest.Path) error {
	return f.do("inherit", string(p), func() error { return f.FS.Inherit(name, p) })
}

func (f *gatedFS) Mkdir(p manifest.Path, mode uint32) error {
	return f.do("mkdir", string(p), func() error { return f.FS.Mkdir(p, mode) })
}

func (f *gatedFS) Rmdir(p manifest.Path) error {
	return f.do("rmdir", string(p), func() error { return f.FS.Rmdir(p) })
}

func (f *gatedFS) Chmod(p manifest.Path, expect Stat, mode uint32) error {
	return f.do("chmod", string(p), func() error { return f.FS.Chmod(p, expect, mode) })
}

func (f *gatedFS) SyncDir(p manifest.Path) error {
	return f.long("sync", string(p), func() error { return f.FS.SyncDir(p) })
}

func (f *gatedFS) SyncFile(p manifest.Path) error {
	return f.long("sync", string(p), func() error { return f.FS.SyncFile(p) })
}

func (f *gatedFS) SyncFS() error { return f.long("syncfs", "", f.FS.SyncFS) }

func (f *gatedFS) ReadMarker() ([]byte, error) {
	return ask(f, "read marker", "", f.FS.ReadMarker, nil)
}

func (f *gatedFS) MarkerIdentity() (DirIdentity, error) {
	return ask(f, "stat marker", "", f.FS.MarkerIdentity, nil)
}

func (f *gatedFS) Identity() (RootIdentity, error) {
	return ask(f, "stat", "", LabelerOf(f.FS).Identity, nil)
}

func (f *gatedFS) WriteMarker(content []byte) error {
	return f.long("write marker", "", func() error { return f.FS.WriteMarker(content) })
}

// gatedFile reads into buffers of its own, because a read that was left behind may still write
// into its buffer long after its caller got an error.
type gatedFile struct {
	File
	fs   *gatedFS
	path string
	buf  []byte // for the next Read; nil while a Read uses it
}

func (f *gatedFile) Read(b []byte) (int, error) {
	buf := f.buf
	if len(buf) < len(b) {
		buf = make([]byte, len(b))
	}
	f.buf = nil
	n, err := ask(f.fs, "read", f.path, func() (int, error) { return f.File.Read(buf[:len(b)]) }, nil)
	if errors.Is(err, ErrHung) {
		return 0, err
	}
	f.buf = buf
	return copy(b, buf[:n]), err
}

func (f *gatedFile) ReadAt(b []byte, off int64) (int, error) {
	buf := make([]byte, len(b))
	n, err := ask(f.fs, "read", f.path, func() (int, error) { return f.File.ReadAt(buf, off) }, nil)
	return copy(b, buf[:n]), err
}

func (f *gatedFile) Stat() (Stat, error) { return ask(f.fs, "stat", f.path, f.File.Stat, nil) }

func (f *gatedFile) Lease() (Lease, error) {
	return ask(f.fs, "lease", f.path, f.File.Lease, func(l Lease) { l.Release() })
}

// CloneTo first writes what the system still has in memory of the file.
func (f *gatedFile) CloneTo(to *os.File) error {
	return f.fs.long("clone", f.path, func() error { return f.File.CloneTo(to) })
}

func (f *gatedFile) Sync() error { return f.fs.long("sync", f.path, f.File.Sync) }
func (f *gatedFile) Close() error {
	return hung("close", f.path, f.fs.gate.Close("close", f.File.Close))
}

type gatedWFile struct {
	WFile
	fs   *gatedFS
	name string
}

// Write passes on a copy, because a write that was left behind may read b much later.
func (w *gatedWFile) Write(b []byte) (int, error) {
	own := append([]byte(nil), b...)
	return ask(w.fs, "write", w.name, func() (int, error) { return w.WFile.Write(own) }, nil)
}

func (w *gatedWFile) Clone(from *os.File) error {
	return w.fs.long("clone", w.name, func() error { return w.WFile.Clone(from) })
}

func (w *gatedWFile) Sync() error { return w.fs.long("sync", w.name, w.WFile.Sync) }

func (w *gatedWFile) Chmod(mode uint32) error {
	return w.fs.do("chmod", w.name, func() error { return w.WFile.Chmod(mode) })
}

func (w *gatedWFile) Chtimes(mtime int64) error {
	return w.fs.do("chtimes", w.name, func() error { return w.WFile.Chtimes(mtime) })
}

func (w *gatedWFile) Stat() (Stat, error) { return ask(w.fs, "stat", w.name, w.WFile.Stat, nil) }

// Close may have to wait for what was written.
func (w *gatedWFile) Close() error {
	return hung("close", w.name, w.fs.gate.Close("close", w.WFile.Close))
}
