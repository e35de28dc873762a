package vfs

import (
	"errors"
	"io/fs"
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
func Behind(g *Gate, below FS) FS { return newGatedFS(g, g.at(), below) }

// GateOf returns the gate of an FS, or nil if it has none. Use it for other calls on the Path of the
// FS.
func GateOf(f FS) *Gate {
	if g, ok := f.(*gatedFS); ok {
		return g.gate
	}
	return nil
}

type gatedFS struct {
	intercepted // by the gatedFS itself
	FS          FS
	gate        *Gate
	mount       int // the mount on which it was opened; calls that hang in others do not matter
}

func newGatedFS(g *Gate, mount int, below FS) *gatedFS {
	f := &gatedFS{FS: below, gate: g, mount: mount}
	f.Interceptor = f
	return f
}

func (f *gatedFS) Below() FS { return f.FS }

// Run is Gate.Do or Gate.Long, and adds operation and path to a *HungError.
func (f *gatedFS) Run(c Call, run func() error) error {
	patience := f.gate.patience
	if c.slow {
		patience = f.gate.long
	}
	_, err := pass(f.gate, f.mount, c.op, patience, func() (struct{}, error) { return struct{}{}, run() }, func(struct{}) {
		if c.discard != nil {
			c.discard()
		}
	})
	return hung(c.op, c.Path, err)
}

func (f *gatedFS) WrapFile(file File, path string) File {
	return &gatedFile{File: file, fs: f, path: path}
}
func (f *gatedFS) WrapWFile(w WFile, name string) WFile {
	return &gatedWFile{WFile: w, fs: f, name: name}
}

func (f *gatedFS) do(op, path string, fn func() error) error   { return f.Run(quick("", op, path), fn) }
func (f *gatedFS) long(op, path string, fn func() error) error { return f.Run(slow("", op, path), fn) }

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

// Check reads the kernel's list of mounts first. So it also answers if the root is on a mount that
// hangs and that was replaced by another one.
func (f *gatedFS) Check() error {
	if m, err := f.gate.Mount(); err == nil && withSubmounts(m, f.gate.Real()) != f.mount {
		return pathError("check", f.Path(), ErrRootReplaced)
	}
	return f.intercepted.Check()
}

func (f *gatedFS) Close() error {
	return hung("close", "", f.gate.closeIn(f.mount, "close", f.FS.Close))
}

// A root behind a gate is not local, so it has no label.

func (*gatedFS) ReadLabel() (Label, error) { return Label{}, fs.ErrNotExist }
func (*gatedFS) WriteLabel(Label) error    { return errors.ErrUnsupported }
func (*gatedFS) RemoveMarker() error       { return errors.ErrUnsupported }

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
