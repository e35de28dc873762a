package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/fsuser"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// OverlapGuard refuses directories of a node that overlap. It compares their real paths,
// because the settings have only names, and a symlink may lead from one directory into
// another. Any directory inside of a tree would be replicated with it.
//
// Each directory is checked when it is opened. The share is given up if a tree that is
// opened later overlaps with it. An OverlapGuard is safe for concurrent use.
type OverlapGuard struct {
	data string // the data directory

	mu    sync.Mutex
	trees map[string]string // places by name
}

func NewOverlapGuard(cfg config.Config) (*OverlapGuard, error) {
	data, err := realOf(cfg.DataDir)
	if err != nil {
		return nil, err
	}
	return &OverlapGuard{data: data, trees: map[string]string{}}, nil
}

// tree notes the real path of a tree, or refuses it.
func (a *OverlapGuard) tree(name, path, real string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.meets(name, real); err != nil {
		return &RootError{name, path, leads(path, real) + err.Error()}
	}
	a.trees[name] = real
	return nil
}

// Forget frees the place of a tree that is closed.
func (a *OverlapGuard) Forget(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.trees, name)
}

// CheckShare refuses the place of the share.
func (a *OverlapGuard) CheckShare(path, real string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.meets("", real); err != nil {
		return fmt.Errorf("share %s: %s%w", path, leads(path, real), err)
	}
	return nil
}

// meets names a known directory that contains the given one or lies in it. It skips the tree
// called name. The caller holds a.mu.
func (a *OverlapGuard) meets(name, real string) error {
	if config.Nested(real, a.data) {
		return fmt.Errorf("and the data directory (%s) overlap: name another directory", a.data)
	}
	for other, place := range a.trees {
		if other != name && config.Nested(real, place) {
			return fmt.Errorf("and tree %s (%s) overlap: name another directory", other, place)
		}
	}
	return nil
}

func leads(path, real string) string {
	if filepath.Clean(path) == real {
		return ""
	}
	return "leads to " + real + ", "
}

// OpenRoot opens a tree's root if it does not overlap with another directory.
func (a *OverlapGuard) OpenRoot(name string, gate *vfs.Gate, path string, o vfs.Options) (vfs.FS, error) {
	if gate.Resolve() == nil { // if this fails, opening the root returns the reason
		if err := a.tree(name, path, gate.Real()); err != nil {
			return nil, err
		}
	}
	return gate.OpenRoot(o)
}

// realOf follows the symlinks of a path, as far as it exists.
func realOf(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	real, err := fsuser.Retry(path, func() (string, error) { return filepath.EvalSymlinks(path) })
	if !errors.Is(err, fs.ErrNotExist) || filepath.Dir(path) == path {
		return real, err
	}
	dir, err := realOf(filepath.Dir(path))
	return filepath.Join(dir, filepath.Base(path)), err
}

// CheckOverlap looks at the directories of settings before a node is made of them.
func CheckOverlap(cfg config.Config) (*OverlapGuard, error) {
	a, err := NewOverlapGuard(cfg)
	if err != nil {
		return nil, err
	}
	for _, t := range cfg.Trees {
		real, err := vfs.Pass(vfs.NewGate(t.Path), "resolve", func() (string, error) { return realOf(t.Path) }, nil)
		if err != nil {
			return nil, &RootError{t.Name, t.Path, "cannot be examined: " + err.Error()}
		}
		if err := a.tree(t.Name, t.Path, real); err != nil {
			return nil, err
		}
	}
	return a, nil
}
