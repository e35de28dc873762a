package blob

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/oldkernel"
	"github.com/gatesync/gatesync/internal/host/space"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// disk holds the calls into the system that can fail. Tests replace single functions.
type disk struct {
	space  func(dir string) (space.Space, error)
	write  func(f *os.File, b []byte, off int64) (int, error)
	sync   func(f *os.File) error // content and size
	syncfs func(f *os.File) error // everything on f's filesystem
	// syncDir flushes a directory's names.
	syncDir func(path string) error
	rename  func(from, to string) error
	remove  func(path string) error
}

func realDisk() disk {
	return disk{
		space:  space.Of,
		write:  func(f *os.File, b []byte, off int64) (int, error) { return f.WriteAt(b, off) },
		sync:   func(f *os.File) error { return control(f, "fdatasync", unix.Fdatasync) },
		syncfs: func(f *os.File) error { return control(f, "syncfs", oldkernel.Syncfs) },

		syncDir: vfs.SyncDir, rename: os.Rename, remove: os.Remove,
	}
}

// control runs fn with the descriptor of f, and again if a signal has interrupted it.
func control(f *os.File, op string, fn func(fd int) error) error {
	err := vfs.Control(f, func(fd int) error { return vfs.RetryEINTR(func() error { return fn(fd) }) })
	if err != nil {
		return &os.PathError{Op: op, Path: f.Name(), Err: err}
	}
	return nil
}
