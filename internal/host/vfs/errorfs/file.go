package errorfs

import (
	"cmp"
	"errors"
	"os"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

type file struct {
	vfs.File
	inject Injector
	path   string
}

func (f *file) Read(b []byte) (int, error) {
	err := f.inject.Op(FileRead, f.path)
	if short := (Short{}); errors.As(err, &short) {
		return f.File.Read(b[:min(len(b), short.Bytes)])
	}
	if err != nil {
		return 0, err
	}
	return f.File.Read(b)
}

func (f *file) ReadAt(b []byte, off int64) (int, error) {
	return ask(f.inject, FileReadAt, f.path, func() (int, error) { return f.File.ReadAt(b, off) })
}

func (f *file) Stat() (vfs.Stat, error) {
	return ask(f.inject, FileStat, f.path, f.File.Stat)
}

func (f *file) Lease() (vfs.Lease, error) {
	below, err := ask(f.inject, FileLease, f.path, f.File.Lease)
	if err != nil {
		return nil, err
	}
	return &lease{below, f.inject, f.path}, nil
}

func (f *file) CloneTo(to *os.File) error {
	return do(f.inject, FileClone, f.path, func() error { return f.File.CloneTo(to) })
}

func (f *file) Sync() error {
	return do(f.inject, FileSync, f.path, f.File.Sync)
}

// Close closes in any case: an error of close leaves no descriptor behind.
func (f *file) Close() error {
	injected := f.inject.Op(FileClose, f.path)
	err := f.File.Close()
	return cmp.Or(injected, err) // not joined, because callers may compare it with ==
}

type wfile struct {
	vfs.WFile
	inject Injector
	name   string
}

func (w *wfile) Write(b []byte) (int, error) {
	err := w.inject.Op(WFileWrite, w.name)
	if short := (Short{}); errors.As(err, &short) {
		n, failed := w.WFile.Write(b[:min(len(b), short.Bytes)])
		return n, errors.Join(failed, short.Err)
	}
	if err != nil {
		return 0, err
	}
	return w.WFile.Write(b)
}

func (w *wfile) Clone(from *os.File) error {
	return do(w.inject, WFileClone, w.name, func() error { return w.WFile.Clone(from) })
}

func (w *wfile) Sync() error {
	return do(w.inject, WFileSync, w.name, w.WFile.Sync)
}

func (w *wfile) Chmod(mode uint32) error {
	return do(w.inject, WFileChmod, w.name, func() error { return w.WFile.Chmod(mode) })
}

func (w *wfile) Chtimes(mtime int64) error {
	return do(w.inject, WFileTimes, w.name, func() error { return w.WFile.Chtimes(mtime) })
}

func (w *wfile) Stat() (vfs.Stat, error) {
	return ask(w.inject, WFileStat, w.name, w.WFile.Stat)
}

// Close closes in any case.
func (w *wfile) Close() error {
	injected := w.inject.Op(WFileClose, w.name)
	err := w.WFile.Close()
	return cmp.Or(injected, err)
}

type lease struct {
	vfs.Lease
	inject Injector
	path   string
}

func (l *lease) Intact() bool {
	return l.inject.Op(LeaseIntact, l.path) == nil && l.Lease.Intact()
}

// Release releases in any case.
func (l *lease) Release() bool {
	injected := l.inject.Op(LeaseGive, l.path)
	return l.Lease.Release() && injected == nil
}
