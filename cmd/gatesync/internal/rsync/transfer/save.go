package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/state/saved"
)

// save saves those of the entries whose content no copy has brought. It marks the ones that it cannot save.
func (r *receiver) save(entries []*existing) {
	entries = slices.DeleteFunc(entries, func(old *existing) bool {
		return !old.IsFile() && !old.IsLink() || old.sum != "" && old.sum == r.records.Brought[old.Path].Sum
	})
	r.saveIn(r.data.path, entries)
	entries = slices.DeleteFunc(entries, func(old *existing) bool { return !isFull(old.unsaved) })
	if len(entries) == 0 {
		return
	}
	if spare := r.temporaryDataDir(filepath.Base(r.data.records)); spare != "" && os.WriteFile(spare+"/"+lockName, nil, 0o600) == nil {
		r.saveIn(spare, entries)
	}
}

func isFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

func (r *receiver) saveIn(dataDir string, entries []*existing) {
	if len(entries) == 0 {
		return
	}
	store, flusher := saved.Store(dataDir), newFlusher(2*len(entries))
	for _, old := range entries {
		old.unsaved = r.saveOne(old, store, flusher)
	}
	unflushed := cmp.Or(flusher.finish(), store.Sync())
	for _, old := range entries {
		if err := cmp.Or(old.unsaved, unflushed); err != nil {
			old.unsaved = fmt.Errorf("it stays, because it may be an edit and cannot be saved (%w); move it away, or exclude it", err)
		} else {
			r.saved[dataDir]++
		}
	}
}

func (r *receiver) saveOne(old *existing, store saved.Store, flusher *flusher) error {
	if store == "" {
		return errors.New("set HOME or TMPDIR to a writable directory")
	}
	var content io.Reader = strings.NewReader(old.Link)
	if old.IsFile() {
		f, err := r.root.open(old.Path, unix.O_RDONLY)
		if err != nil {
			return err
		}
		defer release(f)
		content = f
	}
	return store.Put(saved.File{Path: []byte(old.Path), Link: []byte(old.Link), Mode: old.Mode & 0o777}, content, flusher.add)
}

// vacate returns what is at a path now, or an error if that must not be replaced. It saves a write that came after the survey.
func (r *receiver) vacate(path string, surveyed *existing) (*existing, error) {
	now, err := r.root.look(path)
	switch {
	case now == nil:
		return nil, err
	case surveyed != nil && now.stamp == surveyed.stamp:
		return now, surveyed.unsaved
	}
	if r.identify(now); surveyed != nil && now.sum != "" && now.sum == surveyed.sum {
		return now, surveyed.unsaved
	}
	r.save([]*existing{now})
	return now, now.unsaved
}
