package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync/atomic"
	"syscall"

	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/remedy"
)

// presenceInterval is how often a daemon looks whether its data directory still exists.
const presenceInterval = periodic.Rest

// GoneError means that the data directory, or a part of it, was deleted or replaced
// while the daemon used it. Open files still work then, so nothing else would fail, and
// everything that the daemon saves would be lost with its end.
type GoneError struct {
	DataDir string
	Part    string // "" if the directory itself is gone
	Name    string // of the node
}

func (e *GoneError) Error() string {
	what := e.DataDir
	if e.Part != "" {
		what = e.Part + " in " + what
	}
	return fmt.Sprintf("%s was deleted, moved or unmounted while the daemon ran, so this node stops. The files of the gateway are as they were. "+
		"If the directory still exists elsewhere, put it back and start the daemon. "+
		"If not, run %s, then `gatesync up` here, with the flags that the node was made with",
		what, remedy.At(remedy.AnotherNode, "gatesync remove "+e.Name))
}

// Presence checks that the data directory still exists while a daemon uses it. Gone may be
// called at any time.
type Presence struct {
	dir  Dir
	name string // of the node
	root os.FileInfo
	lock os.FileInfo
	gone atomic.Pointer[GoneError]
}

// Watch begins to watch over the directory whose lock is held.
func (d Dir) Watch(lock *os.File, name string) (*Presence, error) {
	p := &Presence{dir: d, name: name}
	var err error
	if p.root, err = os.Stat(string(d)); err != nil {
		return nil, err
	}
	p.lock, err = lock.Stat()
	return p, err
}

// Gone names the missing part of the data directory. It returns "" while nothing is missing.
func (p *Presence) Gone() string {
	if e := p.gone.Load(); e != nil {
		return e.Error()
	}
	return ""
}

// Run looks until ctx ends, or until something is gone, which it returns as a *GoneError.
func (p *Presence) Run(ctx context.Context) error {
	return periodic.UntilError(ctx, presenceInterval, func() error {
		if gone := p.look(); gone != nil {
			p.gone.Store(gone)
			return gone
		}
		return nil
	})
}

// look returns an error for the missing part, or nil. An I/O error does not count as a missing part.
func (p *Presence) look() *GoneError {
	for _, part := range []struct {
		name string
		was  os.FileInfo // nil: any file will do, because it is replaced by new versions
	}{{"", p.root}, {"lock", p.lock}, {"node.json", nil}, {"raft", nil}, {"blobs", nil}} {
		now, err := os.Stat(p.dir.Path(part.name))
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || err == nil && part.was != nil && !os.SameFile(part.was, now) {
			return &GoneError{DataDir: string(p.dir), Part: part.name, Name: p.name}
		}
	}
	return nil
}

// Tidy removes the files that the daemon saved on exit in an emptied directory, because they
// look like the remains of a damaged node. It leaves a directory alone that still has a node
// or a log.
func (p *Presence) Tidy() {
	if p.Gone() == "" {
		return
	}
	for _, part := range []string{p.dir.NodePath(), p.dir.Raft()} {
		if _, err := os.Lstat(part); !errors.Is(err, fs.ErrNotExist) {
			return
		}
	}
	_ = os.Remove(p.dir.SeenPath()) // if it fails, `join` says what is in the way
}
