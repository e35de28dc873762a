package saved

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/blake3"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/vfs"
)

// File describes a saved file or link.
type File struct {
	ID     string    `json:"-"`
	Path   []byte    `json:"path"`
	Link   []byte    `json:"link,omitempty"`
	Mode   uint32    `json:"mode"`
	Size   int64     `json:"size"`
	Digest []byte    `json:"digest"`
	Time   time.Time `json:"time"`
}

// Entry returns what the destination had.
func (f File) Entry() manifest.Entry {
	e := manifest.Entry{Kind: manifest.File, Mode: f.Mode, Size: f.Size}
	if copy(e.Digest[:], f.Digest); len(f.Link) > 0 {
		e = manifest.Entry{Kind: manifest.Symlink, Digest: e.Digest, Target: string(f.Link)}
	}
	return e
}

// Store is the data directory of a target.
type Store string

func (s Store) dir() string { return filepath.Join(string(s), "saved") }

// Content returns the file that has the content for an id of List.
func (s Store) Content(id string) string { return filepath.Join(s.dir(), id) }

// Put saves content under the path, link and mode of f. It passes each file that it writes to flush.
func (s Store) Put(f File, content io.Reader, flush func(*os.File) error) error {
	if err := os.MkdirAll(s.dir(), 0o700); err != nil {
		return err
	}
	write := func(name string, from io.Reader) (int64, error) {
		to, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return 0, err
		}
		n, err := io.Copy(to, from)
		if err = errors.Join(err, flush(to), to.Close()); err != nil {
			err = errors.Join(err, os.Remove(name))
		}
		return n, err
	}
	name, hash := s.Content(strings.ToLower(rand.Text()[:12])), blake3.New()
	size, err := write(name, io.TeeReader(content, hash))
	if err != nil {
		return err
	}
	f.Size, f.Digest, f.Time = size, hash.Sum(nil), time.Now()
	description, err := json.Marshal(f)
	if err == nil {
		_, err = write(name+".json", bytes.NewReader(description))
	}
	if err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

// Sync flushes the names that Put has made.
func (s Store) Sync() error { return errors.Join(vfs.SyncDir(s.dir()), vfs.SyncDir(string(s))) }

// List returns the saved files, the oldest first.
func (s Store) List() (files []File, err error) {
	names, err := vfs.GlobDir(s.dir(), "*.json")
	for _, name := range names {
		description, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		// After a crash a description can be incomplete. The original was not replaced then.
		if f := (File{ID: strings.TrimSuffix(filepath.Base(name), ".json")}); json.Unmarshal(description, &f) == nil {
			files = append(files, f)
		}
	}
	slices.SortFunc(files, func(a, b File) int { return a.Time.Compare(b.Time) })
	return files, err
}

// Has reports whether an id is that of a saved file.
func (s Store) Has(id string) bool {
	_, err := os.Stat(s.Content(id) + ".json")
	return err == nil && id == filepath.Base(id)
}

// Drop deletes a saved file.
func (s Store) Drop(id string) error {
	return errors.Join(os.Remove(s.Content(id)+".json"), os.Remove(s.Content(id)))
}
