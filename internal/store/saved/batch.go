package saved

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/zeebo/blake3"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

const runLayout = "20060102-150405.000000"

// RunAt returns the id of a run.
func RunAt(began time.Time) string { return began.UTC().Format(runLayout) }

// Batch is a directory with files that one run has saved. Its name has these fields, so that the budget reads no file.
type Batch struct {
	Run    string
	Edited bool  // no copy had brought the files
	Cost   int64 // see Budget.Cost

	dir  string
	time time.Time
}

// Origin says where and how the files of a batch are put back.
type Origin struct {
	Destination  []byte `json:"destination"`
	Within       []byte `json:"within,omitempty"` // the tree of a forced command, which a restore must not leave
	KeepDirLinks bool   `json:"keep_dirlinks,omitempty"`
	InPlace      bool   `json:"inplace,omitempty"`
}

// Files returns the directory that has the files under their paths, with their attributes.
func (b Batch) Files() string { return filepath.Join(b.dir, "files") }

// Origin reads what Begin has noted.
func (b Batch) Origin() (o Origin, err error) {
	content, err := os.ReadFile(filepath.Join(b.dir, "origin"))
	if err == nil {
		err = json.Unmarshal(content, &o)
	}
	return o, err
}

// Begin makes and flushes the directories of a batch. Only this user can enter them.
func (s Store) Begin(b Batch, o Origin) (Batch, error) {
	content, err := json.Marshal(o)
	if err != nil {
		return b, err
	}

	if err := os.MkdirAll(s.dir(), 0o700); err != nil {
		return b, err
	}
	if b.dir, err = os.MkdirTemp(s.dir(), fmt.Sprintf("%s_%t_%d_", b.Run, b.Edited, b.Cost)); err != nil {
		return b, err
	}
	if err := os.Mkdir(b.Files(), 0o700); err != nil {
		return b, err
	}
	if err := vfs.ReplaceFile(filepath.Join(b.dir, "origin"), content, 0o600); err != nil {
		return b, err
	}

	if err := vfs.SyncDir(s.dir()); err != nil {
		return b, err
	}
	return b, vfs.SyncDir(string(s))
}

// RemoveIfEmpty removes a batch that has no file, so that it does not count.
func (b Batch) RemoveIfEmpty() {
	if b.dir == "" {
		return
	}
	if files, err := b.list(); err == nil && len(files) == 0 {
		_ = os.RemoveAll(b.dir) // or it expires
	}
}

func (s Store) batches() (all []Batch) {
	entries, _ := os.ReadDir(s.dir()) // most stores have saved nothing
	for _, e := range entries {
		b := Batch{dir: filepath.Join(s.dir(), e.Name())}
		_, other := fmt.Sscan(strings.ReplaceAll(e.Name(), "_", " "), &b.Run, &b.Edited, &b.Cost)
		if at, err := time.Parse(runLayout, b.Run); other == nil && err == nil {
			b.time = at
			all = append(all, b)
		}
	}
	return append(all, batchesIn(filepath.Join(string(s), Below))...)
}

// batchesIn returns the batches of all stores in a directory.
func batchesIn(dir string) (all []Batch) {
	stores, _ := os.ReadDir(dir) // most have none
	for _, s := range stores {
		all = append(all, Store(filepath.Join(dir, s.Name())).batches()...)
	}
	return all
}

func (b Batch) list() (files []File, err error) {
	err = filepath.Walk(b.Files(), func(name string, info fs.FileInfo, err error) error {
		if os.IsNotExist(err) { // it has expired meanwhile
			return nil
		} else if err != nil || info.IsDir() {
			return err
		}
		path := strings.TrimPrefix(name, b.Files()+"/")
		link, _ := os.Readlink(name) // most are files
		files = append(files, File{
			ID:   fmt.Sprintf("%s-%.5x", b.Run, blake3.Sum256([]byte(filepath.Base(b.dir)+path))),
			Path: []byte(path), Link: []byte(link), Mode: uint32(info.Mode().Perm()), Size: info.Size(), Time: b.time, Batch: b,
		})
		return nil
	})
	return files, err
}

// drop deletes a file, and the directories that become empty.
func (b Batch) drop(path string) error {
	if err := os.Remove(filepath.Join(b.Files(), path)); err != nil {
		return err
	}
	for path = filepath.Dir(path); os.Remove(filepath.Join(b.Files(), path)) == nil; path = filepath.Dir(path) {
		if path == "." {
			return os.RemoveAll(b.dir)
		}
	}
	return nil
}
