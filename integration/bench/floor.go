package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// maxPackedSize is the size up to which a data directory compresses files. The floor keeps no copy of
// them.
const maxPackedSize = 128 << 10

// floor does only what the promises of gatesync ask of disk and processors, to show what bounds a
// row. It is told which files have changed. It digests them once for each node, writes them beside
// each tree, flushes, and renames them. It has no network, log, records or checks. With
// stores, each node keeps a copy of large files, as the members of a cluster do.
func floor(name string, stores bool) program {
	return program{name, nil, func(b *sandbox, count int) (*copies, error) {
		c, err := b.newCopies(count)
		if err != nil {
			return nil, err
		}
		c.bring = func(changes []change) error {
			dir, err := os.MkdirTemp(b.dir, "floor")
			if err != nil {
				return err
			}
			return floorCopy{c, changes, dir, stores}.run()
		}
		return c, nil
	}}
}

// floorCopy is the work of the floor for one row.
type floorCopy struct {
	*copies
	changes []change
	dir     string
	stores  bool
}

// flushBatchSize is how many files share their flushes.
const flushBatchSize = 2000

// run uses more goroutines than there are processors, so that some work while others flush.
func (c floorCopy) run() error {
	var next atomic.Int64
	var all errgroup.Group
	for worker := range 2 * runtime.GOMAXPROCS(0) {
		all.Go(func() error {
			dir := filepath.Join(c.dir, fmt.Sprint(worker)) // the kernel locks it for each new file
			if err := os.Mkdir(dir, 0o755); err != nil {
				return err
			}
			buf, staged := make([]byte, 256<<10), map[string]string{}
			for i := next.Add(1); i <= int64(len(c.changes)); i = next.Add(1) {
				err := c.stage(c.changes[i-1], filepath.Join(dir, fmt.Sprint(i)), buf, staged)
				if err == nil && len(staged) >= flushBatchSize {
					err = flushAndRename(staged)
				}
				if err != nil {
					return err
				}
			}
			return flushAndRename(staged)
		})
	}
	if !c.stores { // a push ends with a flush, and the row of a cluster when the files are visible
		defer unix.Sync()
	}
	return all.Wait()
}

// stage writes the copies of a file under names that begin with prefix, and notes where they belong.
func (c floorCopy) stage(ch change, prefix string, buf []byte, staged map[string]string) error {
	nodes := make([][]string, 1+len(c.roots)) // what each writes; the first one is the source
	for n := range nodes {
		name := fmt.Sprint(prefix, "-", n)
		if n > 0 {
			nodes[n], staged[name] = []string{name}, filepath.Join(c.roots[n-1], ch.path)
		}
		if c.stores && ch.size > maxPackedSize {
			nodes[n] = append(nodes[n], name+"-kept")
		}
	}
	var large errgroup.Group
	for _, names := range nodes {
		from := filepath.Join(c.source, ch.path)
		if ch.size > maxPackedSize {
			large.Go(func() error { return digestAndWrite(from, names, make([]byte, len(buf))) })
		} else if err := digestAndWrite(from, names, buf); err != nil {
			return err
		}
	}
	return large.Wait()
}

func digestAndWrite(from string, names []string, buf []byte) (err error) {
	in, err := openPlain(from, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer in.Close()
	var outs []io.Writer
	for _, name := range names {
		f, ferr := openPlain(name, unix.O_WRONLY|unix.O_CREAT)
		if ferr != nil {
			return ferr
		}
		defer func() { err = errors.Join(err, f.Close()) }()
		outs = append(outs, &writebackFile{file: f})
	}
	_, err = io.CopyBuffer(io.MultiWriter(append(outs, digester{})...), struct{ io.Reader }{in}, buf)
	return err
}

// openPlain is os.OpenFile without the system calls that try to poll the file.
func openPlain(name string, flags int) (*os.File, error) {
	fd, err := unix.Open(name, flags|unix.O_CLOEXEC, 0o644)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// digester computes digests only to spend the time that they take.
type digester struct{}

func (digester) Write(b []byte) (int, error) {
	manifest.DigestOf(b)
	return len(b), nil
}

// writebackFile starts the writeback to the disk while it is written.
type writebackFile struct {
	file *os.File
	back vfs.Writeback
	size int64
}

func (f *writebackFile) Write(b []byte) (int, error) {
	n, err := f.file.Write(b)
	f.size += int64(n)
	return n, errors.Join(err, f.back.Wrote(f.file, f.size))
}

// flushAndRename moves staged files into place, and forgets them.
func flushAndRename(staged map[string]string) error {
	if len(staged) > 0 {
		unix.Sync()
	}
	for from, to := range staged {
		err := unix.Rename(from, to)
		if errors.Is(err, unix.ENOENT) {
			err = errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), unix.Rename(from, to))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", to, err)
		}
	}
	clear(staged)
	return nil
}
