package share

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

// removeUnused removes this node's parcels that no transfer needs any more.
func (s *Share) removeUnused() {
	gone := map[string]int64{} // their sizes
	s.mu.Lock()
	dir := s.dir
	for name, p := range s.parcels {
		if dir != nil && p.users == 0 && !p.removeAt.IsZero() && !time.Now().Before(p.removeAt) {
			gone[name] = p.size
			delete(s.parcels, name)
		}
	}
	s.mu.Unlock()
	for name, size := range gone {
		err := s.gate.Do("remove a parcel", func() error { return dir.Remove(blobsDir + "/" + name) })
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			break
		}
		delete(gone, name)
		s.mu.Lock()
		s.parcelBytes -= size
		s.mu.Unlock()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, size := range gone { // the next check tries again
		s.parcels[name] = &parcel{size: size, dir: dir, removeAt: time.Now(), complete: true}
	}
}

// collect removes what other nodes have left behind: parcels of dead nodes, unfinished
// parcels, and nonces of nodes that are gone. Ages are measured with the clock of the
// file server, which is read from the freshly written nonce.
func (s *Share) collect() error {
	s.mu.Lock()
	dir, nonce := s.dir, s.nonce
	keep := slices.Collect(maps.Keys(s.parcels))
	s.mu.Unlock()
	if dir == nil {
		return nil
	}
	limits, self, told := s.limits, s.self, s.memberNonces()
	n, err := vfs.PassLong(s.gate, "collect leftovers", func() (int, error) {
		own := nodesDir + "/" + nonceFile(self, nonce)
		if err := writeSmall(dir, own, []byte(self), 0o600); err != nil {
			return 0, err
		}
		fi, err := dir.Stat(own)
		if err != nil {
			return 0, err
		}
		removed, err := collectOld(dir, blobsDir, fi.ModTime(), limits.LeftoverAge, keep)
		if err != nil {
			return removed, err
		}
		nonces := []string{nonceFile(self, nonce)}
		for id, n := range told {
			nonces = append(nonces, nonceFile(id, n))
		}
		more, err := collectOld(dir, nodesDir, fi.ModTime(), max(24*limits.CollectEvery, limits.LeftoverAge), nonces)
		return removed + more, err
	}, nil)
	if n > 0 {
		s.logger.Info("removed leftovers from the share", "path", s.path, "files", n)
	}
	return err
}

// collectOld removes the files that are older than age, except those that keep names.
func collectOld(dir *os.Root, name string, now time.Time, age time.Duration, keep []string) (removed int, err error) {
	entries, err := fs.ReadDir(dir.FS(), name)
	if err != nil {
		return 0, err
	}
	for _, e := range entries {
		if slices.Contains(keep, e.Name()) || strings.HasPrefix(e.Name(), ".nfs") {
			continue
		}
		fi, err := e.Info()
		if err == nil && now.Sub(fi.ModTime()) >= age {
			if err = dir.Remove(name + "/" + e.Name()); err == nil {
				removed++
			}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return removed, err
		}
	}
	return removed, nil
}
