package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/host/oldkernel"
)

// Renamer renames files and directories of the daemon's own, outside of any tree. It
// is the one place that knows what to do where a file system has no flags of rename
// (older ZFS, FUSE, NFS). The zero Renamer is ready for use.
type Renamer struct {
	// Before is asked before each step ("RenameFlags", "Rename") and can
	// fail it. Tests give an injector's Op.
	Before func(op, path string) error
}

// exchanging ends the name under which Exchange keeps a directory in between.
const exchanging = ".exchanging"

// RenameNew renames from to a name that nothing has: fs.ErrExist. It flushes the new
// name's directory.
func (r Renamer) RenameNew(from, to string) error {
	err := r.ask("RenameFlags", from)
	if err == nil {
		err = oldkernel.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_NOREPLACE)
	}
	if unsupported(err) {
		if err = r.ask("Rename", from); err == nil {
			err = linkMove(unix.AT_FDCWD, from, unix.AT_FDCWD, to)
		}
	}
	if err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return SyncDir(filepath.Dir(to))
}

// Exchange swaps two directories with the same parent, in one step if the file system can do
// that. Otherwise it takes three renames. After a crash between them, FinishExchange has to run
// before anything reads b.
func (r Renamer) Exchange(a, b string) error {
	err := r.ask("RenameFlags", b)
	if err == nil {
		err = oldkernel.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
	}
	if err != nil && !unsupported(err) {
		return &os.LinkError{Op: "exchange", Old: a, New: b, Err: err}
	}
	if err == nil {
		return SyncDir(filepath.Dir(b))
	}
	if err := r.move(b, b+exchanging); err != nil {
		return err
	}
	if err := r.move(a, b); err != nil {
		return errors.Join(err, r.move(b+exchanging, b))
	}
	return r.move(b+exchanging, a)
}

// FinishExchange ends an Exchange of a and b that a crash has interrupted. If a had
// not taken b's place yet, both are as before. Otherwise they are exchanged.
func (r Renamer) FinishExchange(a, b string) error {
	if _, err := os.Lstat(b + exchanging); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	_, err := os.Lstat(b)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return r.move(b+exchanging, b)
	case err != nil:
		return err
	}
	return r.move(b+exchanging, a)
}

// move renames and flushes the names, so that the steps of Exchange reach the disk in
// order.
func (r Renamer) move(from, to string) error {
	if err := r.ask("Rename", from); err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return atomicfile.Rename(from, to)
}

func (r Renamer) ask(op, path string) error {
	if r.Before == nil {
		return nil
	}
	return r.Before(op, path)
}

// MoveNew renames a name in one open directory to a name in another one, which nothing
// may have: fs.ErrExist.
func MoveNew(fromDir *os.File, from string, toDir *os.File, to string) error {
	return Control(fromDir, func(a int) error {
		return Control(toDir, func(b int) error { return moveNew(a, from, b, to) })
	})
}
