package target

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// KeptItem is a conflict at a target, which is content that a push has displaced.
type KeptItem struct {
	Tree string
	worktree.Conflict
}

// IsTarget reports whether a data directory belongs to a target.
func IsTarget(dataDir string) bool {
	_, err := os.Stat(filepath.Join(dataDir, "receive.lock"))
	return err == nil
}

// conflictStore is the data directory of a target, locked, so that no push can run.
type conflictStore struct {
	dataDir string
	lock    io.Closer
}

func openConflictStore(dataDir string) (*conflictStore, error) {
	lock, err := lockDir(dataDir)
	if err != nil {
		return nil, err
	}
	return &conflictStore{dataDir, lock}, nil
}

func (k *conflictStore) records(tree string) string {
	return filepath.Join(k.dataDir, "trees", tree, "records")
}

func (k *conflictStore) list() (list []KeptItem, err error) {
	dirs, err := os.ReadDir(filepath.Join(k.dataDir, "trees"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, d := range dirs {
		if _, err := os.Lstat(k.records(d.Name())); errors.Is(err, os.ErrNotExist) {
			continue
		}
		conflicts, err := worktree.ConflictsIn(k.records(d.Name()))
		if err != nil {
			return nil, fmt.Errorf("tree %s: %w", d.Name(), err)
		}
		for _, c := range conflicts {
			list = append(list, KeptItem{d.Name(), c})
		}
	}
	return list, nil
}

// item finds a conflict by its id.
func (k *conflictStore) item(id string) (KeptItem, error) {
	list, err := k.list()
	if err != nil {
		return KeptItem{}, err
	}
	i := slices.IndexFunc(list, func(x KeptItem) bool { return x.ID == id })
	if i < 0 {
		return KeptItem{}, fmt.Errorf("%q: %w", id, worktree.ErrNoConflict)
	}
	return list[i], nil
}

// Kept lists the conflicts of a target. It fails while a push is running.
func Kept(dataDir string) (list []KeptItem, err error) {
	k, err := openConflictStore(dataDir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, k.lock.Close()) }()
	return k.list()
}

// KeptContent writes the content of a conflict to w. It fails while a push is running.
func KeptContent(dataDir, id string, w io.Writer) (err error) {
	k, err := openConflictStore(dataDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, k.lock.Close()) }()
	item, err := k.item(id)
	if err != nil {
		return err
	}
	if !item.Lost.HasContent() {
		return fmt.Errorf("conflict %q is a %s, which has no content", id, item.Lost)
	}
	blobs, err := blob.Open(filepath.Join(dataDir, "blobs"), blob.Options{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, blobs.Close()) }()
	r, err := blobs.Open(item.Lost.Digest)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.Copy(w, r)
	return err
}

// DropKept deletes a conflict. The next push deletes its content.
func DropKept(dataDir, id string) (err error) {
	k, err := openConflictStore(dataDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, k.lock.Close()) }()
	item, err := k.item(id)
	if err != nil {
		return err
	}
	return worktree.DropConflictIn(k.records(item.Tree), id)
}
