package blob

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// syncfsFrom is the number of files from which one syncfs is cheaper than a flush of each.
const syncfsFrom = 8

// flushRound is one flush, for which several callers can wait.
type flushRound struct {
	done chan struct{}
	err  error // once done is closed
}

// Flush makes all blobs durable that were stored before the call. Callers that arrive while
// a flush runs wait for its end and then share the next one. After an error, none of the new
// blobs is known to be durable, but none is lost either, and the next Flush tries again.
// Only ErrLost is final.
func (s *Store) Flush() error {
	s.joining.Lock()
	if r := s.next; r != nil {
		s.joining.Unlock()
		<-r.done
		return r.err
	}
	r := &flushRound{done: make(chan struct{})}
	s.next = r
	s.joining.Unlock()

	s.flushing.Lock()
	defer s.flushing.Unlock()
	s.joining.Lock()
	s.next = nil // this flush may miss the blobs of later callers
	s.joining.Unlock()
	defer close(r.done)
	r.err = s.flush()
	return r.err
}

// flush is one round. flushing is held.
func (s *Store) flush() error {
	if s.isClosed() {
		return ErrClosed
	}
	err := s.rescue()
	if err == nil {
		err = s.syncCurrentPack()
	}
	return errors.Join(err, s.flushLoose())
}

// syncCurrentPack flushes the current pack. After it has succeeded, all records are durable.
func (s *Store) syncCurrentPack() error {
	s.appending.Lock()
	if len(s.failed) > 0 { // a rescue would put its records behind end
		defer s.appending.Unlock()
		return s.room.explain(s.failed[0].failed, 0)
	}
	p, end := s.current, int64(0)
	if p != nil {
		end = p.end
		p.refs.Add(1)
		defer p.release()
	}
	s.appending.Unlock()
	var err error
	if p != nil {
		err = s.syncPack(p, end)
	}
	s.appending.Lock()
	defer s.appending.Unlock()
	if err != nil && s.current == p {
		s.current = nil
		s.failed = append(s.failed, p)
	}
	if err == nil && len(s.failed) > 0 {
		err = s.failed[0].failed // it was ended by a Put, meanwhile
	}
	return s.room.explain(err, 0)
}

// rescue writes the unflushed records again whose pack could not be flushed. After a failed
// flush the kernel marks the pages as clean, so a second fdatasync would succeed without
// writing them.
func (s *Store) rescue() error {
	s.appending.Lock()
	failed, err := slices.Clone(s.failed), s.lost
	s.appending.Unlock()
	if err != nil {
		return err
	}
	for _, p := range failed {
		if err := s.moveFrom(p, p.flushed); err != nil {
			if errors.Is(err, ErrCorrupt) {
				return s.fail(err)
			}
			return err
		}
		s.appending.Lock()
		s.failed = slices.DeleteFunc(s.failed, func(q *pack) bool { return q == p })
		s.appending.Unlock()
	}
	return nil
}

// moveFrom appends every blob of p from the offset on to the current pack.
func (s *Store) moveFrom(p *pack, offset int64) error {
	for _, r := range s.recordsOf(p) {
		if r.offset < offset {
			continue
		}
		if err := s.move(p, r); err != nil {
			return err
		}
	}
	return nil
}

// fail makes the store unusable. A caller may have been told that the lost blob is here, and
// relies on the next flush.
func (s *Store) fail(err error) error {
	s.appending.Lock()
	defer s.appending.Unlock()
	if s.lost == nil {
		s.lost = fmt.Errorf("%w: %w", ErrLost, err)
	}
	return s.lost
}

// move appends a record of p to the current pack. If the record does not verify, the store
// forgets the blob and returns ErrCorrupt.
func (s *Store) move(p *pack, r record) error {
	buf := make([]byte, headerSize+r.stored)
	if _, err := p.file.ReadAt(buf[headerSize:], r.offset); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	content, ok := buf[headerSize:], true
	if r.compressed() {
		content, ok, _ = new(unpacker).content(bytes.NewReader(content), record{size: r.size, stored: r.stored})
	}
	if !ok || manifest.DigestOf(content) != r.digest {
		s.forgetCorrupt(r.digest, locationOf(r, p.number))
		return &CorruptError{Digest: r.digest, File: p.file.Name()}
	}
	return s.append(r.digest, r.size, buf, fromPack)
}

// recordsOf lists the records of a pack according to the index, in order.
func (s *Store) recordsOf(p *pack) []record {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var list []record
	for d, at := range s.index.all() {
		if at.pack == p.number {
			list = append(list, at.record(d))
		}
	}
	slices.SortFunc(list, func(a, b record) int { return int(a.offset - b.offset) })
	return list
}

// flushLoose flushes pending files and then moves them to loose/. So all files in loose/ are
// complete after a power cut. flushing is held.
func (s *Store) flushLoose() error {
	files := map[manifest.Digest]blobLocation{}
	s.mu.RLock()
	for d := range s.pending {
		files[d] = s.index.at(d)
	}
	s.mu.RUnlock()
	errs := s.syncFiles(slices.Collect(maps.Keys(files)))
	for d, at := range files {
		if errs[d] == nil {
			errs[d] = s.settle(d, at)
		}
	}
	if s.looseDirty {
		if err := s.disk.syncDir(filepath.Join(s.dir, "loose")); err != nil {
			return err
		}
		s.looseDirty = false
	}
	return s.room.explain(errors.Join(slices.Collect(maps.Values(errs))...), 0)
}

// syncFiles flushes pending files and returns the errors of those that it could not flush.
func (s *Store) syncFiles(all []manifest.Digest) map[manifest.Digest]error {
	errs := map[manifest.Digest]error{}
	for _, d := range all {
		if _, ok := s.suspects[d]; ok {
			if err := s.respool(d); err != nil {
				errs[d] = err
				continue
			}
			delete(s.suspects, d)
		}
	}
	var err error
	each := len(all) < syncfsFrom || !vfs.CanFlushTogether(s.tmp)
	if !each {
		err = s.disk.syncfs(s.tmp)
	}
	for _, d := range all {
		if each {
			err = s.syncFile(d)
		}
		if err != nil && errs[d] == nil {
			errs[d] = err
			s.suspects[d] = struct{}{}
		}
	}
	return errs
}

func (s *Store) syncFile(d manifest.Digest) error {
	f, err := os.Open(s.pendingPath(d))
	if err != nil {
		return err
	}
	return errors.Join(s.disk.sync(f), f.Close())
}

// respool copies a pending file whose flush failed, for the reason that rescue gives.
func (s *Store) respool(d manifest.Digest) error {
	f, err := os.Open(s.pendingPath(d))
	if err != nil {
		return err
	}
	defer f.Close()
	h := s.newHasher()
	path, err := s.spool(0, f, nil, h)
	if err != nil {
		return err
	}
	if h.ref().Digest != d {
		_ = s.disk.remove(path)
		return s.fail(&CorruptError{Digest: d, File: f.Name()})
	}
	return s.disk.rename(path, s.pendingPath(d))
}

// settle moves a flushed file to loose/.
func (s *Store) settle(d manifest.Digest, at blobLocation) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index.at(d) != at {
		return nil // found corrupt meanwhile
	}
	if err := s.disk.rename(s.pendingPath(d), s.loosePath(d)); err != nil {
		return err
	}
	s.looseDirty = true
	delete(s.pending, d)
	s.set(d, blobLocation{size: at.size, offset: at.offset, pack: loose, check: at.check})
	return nil
}
