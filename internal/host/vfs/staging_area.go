package vfs

import (
	"errors"
	"io/fs"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// stagingName is the name of the staging directory in .gatesync.
const stagingName = "staging"

// stagingArea is the staging directory of a Root. One beside the root stays open. One inside the
// root exists only while files are staged, so that deployment tools do not meet it.
type stagingArea struct {
	name   string // absolute path, for people
	open   atomic.Pointer[descriptor]
	inside *insideStaging // nil: the directory is outside of the root
}

// insideStaging makes and removes a staging directory in .gatesync.
type insideStaging struct {
	root    dir
	path    string // of .gatesync/staging
	options Options
	closed  atomic.Bool

	mu      sync.Mutex // held while the directory is made or removed, and never by close
	users   int
	tidyDue bool // a call may have emptied the directory
}

func stagingAt(d dir) *stagingArea {
	s := &stagingArea{name: d.name}
	s.open.Store(d.descriptor)
	return s
}

// do calls fn with the directory. fs.ErrNotExist if nothing is staged and the directory is gone.
func (s *stagingArea) do(fn func(fd int) error) error { return s.use(false, false, fn) }

// add is do for a call that stages a file. It makes the directory if needed.
func (s *stagingArea) add(fn func(fd int) error) error { return s.use(true, false, fn) }

// move is add for a call after which the directory may be empty.
func (s *stagingArea) move(fn func(fd int) error) error { return s.use(true, true, fn) }

// remove is do for a call after which the directory may be empty.
func (s *stagingArea) remove(fn func(fd int) error) error { return s.use(false, true, fn) }

func (s *stagingArea) use(create, empties bool, fn func(fd int) error) error {
	if s.inside == nil {
		return s.open.Load().do(fn)
	}
	d, err := s.acquire(create)
	if err != nil {
		return err
	}
	err = d.do(fn)
	s.release(empties || err != nil)
	return err
}

func (s *stagingArea) acquire(create bool) (*descriptor, error) {
	in := s.inside
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.closed.Load() {
		return nil, fs.ErrClosed
	}
	if create && in.options.ReadOnly {
		return nil, unix.EROFS
	}
	d := s.open.Load()
	if create && (d == nil || removed(d)) {
		made, err := in.make()
		if err != nil {
			return nil, err
		}
		s.drop()
		d = made.descriptor
		s.open.Store(d)
		if in.closed.Load() {
			s.drop()
		}
	}
	if d == nil {
		return nil, unix.ENOENT
	}
	in.users++
	return d, nil
}

// release ends a use. The last user removes the directory if it is empty.
func (s *stagingArea) release(empties bool) {
	in := s.inside
	in.mu.Lock()
	defer in.mu.Unlock()
	in.users--
	in.tidyDue = in.tidyDue || empties
	if in.users == 0 && in.tidyDue {
		in.tidyDue = false
		if in.remove() {
			s.drop()
		}
	}
}

func (s *stagingArea) drop() {
	if d := s.open.Swap(nil); d != nil {
		_ = d.close()
	}
}

// sync flushes the names in the directory.
func (s *stagingArea) sync() error {
	err := s.do(fsync)
	if s.inside == nil {
		return err
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	// The directories above it may be new.
	return errors.Join(err, s.inside.root.do(fsync), s.inside.eachParent(func(parent int, _ string) error { return fsync(parent) }))
}

// lost reports whether the directory was removed and cannot be made again. Opening the root again makes a new one.
func (s *stagingArea) lost() bool { return s.inside == nil && removed(s.open.Load()) }

func (s *stagingArea) close() error {
	if s.inside == nil {
		return s.open.Load().close()
	}
	s.inside.closed.Store(true)
	s.drop()
	return nil
}

// removed reports whether an open directory was removed. Nothing can be made in it after that.
func removed(d *descriptor) bool {
	var st unix.Stat_t
	err := d.do(func(fd int) error { return unix.Fstat(fd, &st) })
	return err == nil && st.Nlink == 0 || errors.Is(err, unix.ESTALE)
}

// make makes and opens the directory. It tries again if another node of the same directory has
// just removed a parent.
func (in *insideStaging) make() (d dir, err error) {
	for range 3 {
		if err = makeMarkerDir(in.root); err == nil {
			d, err = openPart(in.root, manifest.MarkerDir, in.path, in.options, nil)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	if err != nil {
		in.root.rmdir(manifest.MarkerDir)
	}
	return d, err
}

// remove removes the directory and its parents if they are empty. It reports whether the directory is gone.
func (in *insideStaging) remove() bool {
	err := in.eachParent(func(parent int, name string) error {
		err := unix.Unlinkat(parent, name, unix.AT_REMOVEDIR)
		if name == stagingName && in.options.Node != "" {
			return nil // it has the parts of other nodes
		}
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	in.root.rmdir(manifest.MarkerDir)
	return true
}

// eachParent calls fn for the directories between the staging directory and the root, the deepest
// first. name is the entry that leads towards the staging directory.
func (in *insideStaging) eachParent(fn func(parent int, name string) error) error {
	return in.root.do(func(root int) error {
		return withSubdir(root, manifest.MarkerDir, ErrNotDir, func(marker int) error {
			if node := in.options.Node; node != "" {
				if err := withSubdir(marker, stagingName, ErrNotDir, func(parts int) error { return fn(parts, node) }); err != nil {
					return err
				}
			}
			return fn(marker, stagingName)
		})
	})
}
