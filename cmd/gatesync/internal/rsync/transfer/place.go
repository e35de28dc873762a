package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// change carries out the plan. Once all content is there it runs to its end, also without the other end.
func (r *receiver) change(extras []*extra) error {
	if r.DeleteBefore {
		r.delete(extras)
		extras = nil
	}
	s := r.newStager()
	err := s.stageAll()
	if err == nil {
		r.delete(slices.DeleteFunc(slices.Clone(extras), func(x *extra) bool { return x.blocks == nil || x.blocks.dropped() }))
		s.placeAll()
		r.delete(slices.DeleteFunc(slices.Clone(extras), func(x *extra) bool { return x.blocks != nil }))
	}
	s.clean(err != nil && (r.peer.ctx.Err() != nil || WithCode(ExitFileIO, err).Code != ExitFileIO))
	if r.dirty {
		writeCache(r.data.records, r.records)
	}
	for _, dir := range slices.Sorted(maps.Keys(r.saved)) {
		r.report(Event{What: Saved, Count: r.saved[dir], Text: dir})
	}
	for dir, before := range r.touched {
		if before != nil {
			r.warn(dir, r.root.set(dir, before.Entry, NewMode))
		}
	}
	if err != nil {
		return err
	}
	r.finishDirs()
	r.reportUncopied()
	return r.flushDirs()
}

// touch notes that the directory of a path is about to change, and makes it writable for its owner.
func (r *receiver) touch(path string) {
	dir, _ := split(path)
	if _, known := r.touched[dir]; known {
		return
	}
	r.touched[dir] = nil
	if dir == "" && r.byPath[""] == nil { // it is no part of the transfer
		return
	}
	if before, _ := r.root.look(dir); before != nil && before.Mode&0o700 != 0o700 && os.Geteuid() != 0 { // the write reports errors
		if r.root.set(dir, Entry{Mode: before.Mode | 0o700}, NewMode) == nil {
			r.touched[dir] = before
		}
	}
}

func (r *receiver) delete(extras []*extra) {
	var leaving []*existing
	for _, x := range extras {
		if x.successor.dropped() && x.successor.old == nil {
			r.warn(x.Path, fmt.Errorf("it stays until %s has arrived", x.successor.Path))
		} else {
			leaving = append(leaving, x.existing)
		}
	}
	r.save(slices.Clone(leaving))
	for _, old := range leaving {
		r.touch(old.Path)
		_, err := r.vacate(old.Path, old)
		if err == nil {
			err = r.remove(old)
		}
		r.warn(old.Path, os.NewSyscallError("cannot delete", err))
	}
}

func (r *receiver) remove(old *existing) error {
	err := r.root.remove(old.Path, old.IsDir())
	if err == nil {
		delete(r.records.Brought, old.Path)
		delete(r.touched, old.Path)
		r.dirty = true
	}
	return err
}

// placeAll puts all items into place. Links come last, so that their targets are there.
func (s *stager) placeAll() {
	var replaced []*existing
	for _, it := range s.items {
		if it.change&Written != 0 && it.old != nil && !it.dropped() && !it.isEqual() {
			replaced = append(replaced, it.old)
		}
	}
	s.save(replaced)
	for _, links := range []bool{false, true} {
		for _, it := range s.items {
			switch {
			case it.change == 0 || it.IsLink() != links || it.dropped():
			case it.change&Written != 0 && it.Path != "":
				if err := s.place(it); err != nil {
					s.fail(it, err)
				}
			case it.IsDir():
				s.openDir(it)
			default:
				s.warn(it.Path, s.root.set(it.Path, it.Entry, it.change))
			}
		}
	}
}

// openDir gives a directory its access before files appear in it. It stays writable until finishDirs, which reports errors.
func (r *receiver) openDir(it *item) {
	if e := it.Entry; it.change&^NewTime != 0 {
		e.Mode |= 0o700
		_ = r.root.set(it.Path, e, NewMode|NewOwner|NewGroup)
	}
}

func (s *stager) place(it *item) error {
	s.touch(it.Path)
	if !it.IsDir() && !it.IsFile() {
		if err := s.stageNode(it); err != nil {
			return err
		}
	}
	now, err := s.vacate(it.Path, it.old)
	if err == nil && now != nil && now.IsDir() != it.IsDir() {
		now, err = nil, s.remove(now)
	}
	if err == nil && it.IsDir() && now == nil {
		err = s.root.mkdir(it.Path)
	}
	if err != nil {
		return err
	} else if it.IsDir() {
		s.openDir(it)
		return nil
	}
	if err = s.root.rename(it.staged, it.Path); err == nil {
		delete(s.files, it)
	} else if errors.Is(err, unix.EBUSY) && it.IsFile() {
		err = s.overwrite(it)
	}
	if err != nil {
		return err
	}
	b := brought{Sum: it.sum}
	if now, _ := s.root.look(it.Path); now != nil && s.Times { // another write would have changed the time
		if it.stamp.CTime = now.stamp.CTime; it.stamp == now.stamp {
			b.Stamp = now.stamp
		}
	}
	s.remember(it.Path, b)
	return nil
}

// stageNode makes a link, a FIFO or a socket beside its place.
func (s *stager) stageNode(it *item) error {
	it.staged = s.beside(it.Path)
	err := cmp.Or(s.root.remove(it.staged, false), s.root.at(it.staged, func(dir int, name string) error {
		if it.IsLink() {
			return unix.Symlinkat(it.Link, dir, name)
		}
		return unix.Mknodat(dir, name, it.kind()|0o600, 0)
	}))
	if err == nil {
		s.files[it] = it.staged
		s.warn(it.Path, s.root.set(it.staged, it.Entry, s.allAttributes(it.Entry)))
	}
	return err
}

// overwrite writes into a file that is a mount point, which no rename can replace.
func (s *stager) overwrite(it *item) error {
	from, err := s.root.open(it.staged, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer release(from)
	to, err := s.root.open(it.Path, unix.O_WRONLY)
	if err != nil {
		return err
	}
	size, err := io.Copy(to, from)
	return cmp.Or(err, to.Truncate(size), s.root.set(it.Path, it.Entry, s.allAttributes(it.Entry)), to.Sync(), to.Close())
}

// finishDirs sets the final attributes of the directories, the deepest first.
func (r *receiver) finishDirs() {
	for _, it := range slices.Backward(r.items) {
		if _, touched := r.touched[it.Path]; it.IsDir() && !it.dropped() && (touched || it.change != 0) {
			// Like rsync, it does not complain if it cannot put back the time of another user's directory.
			if err := r.root.set(it.Path, it.Entry, r.allAttributes(it.Entry)); it.change != 0 {
				r.warn(it.Path, err)
			}
		}
	}
}

// reportUncopied reports the hard links and attributes that the options ask for, and that the destination lacks.
func (r *receiver) reportUncopied() {
	for _, it := range r.items {
		if it.dropped() {
			continue
		}
		if r.attributes(r.real+"/"+it.Path, !it.IsLink()) != it.Attributes {
			r.warn(it.Path, errors.New("its access list or extended attributes differ, and gatesync does not copy them (-A, -X)"))
		}
		if first := r.byPath[it.SameAs]; it.SameAs != "" && first != nil {
			a, errA := r.root.look(it.Path)
			b, errB := r.root.look(first.Path)
			if a == nil || b == nil || a.stamp.ID != b.stamp.ID {
				r.warn(it.Path, cmp.Or(errA, errB, fmt.Errorf("it is a copy, and not a hard link to %s (-H)", first.Path)))
			}
		}
	}
}

// flushDirs flushes the directories in which anything has changed.
func (r *receiver) flushDirs() (err error) {
	for _, it := range r.items {
		if dir, _ := split(it.Path); it.change != 0 && !it.dropped() {
			r.touched[dir] = nil
		}
	}
	flusher := newFlusher(len(r.touched))
	for _, path := range slices.Sorted(maps.Keys(r.touched)) {
		failed := r.root.at(path, func(at int, name string) error {
			dir, err := openAt(at, name, unix.O_RDONLY|unix.O_DIRECTORY, false)
			if err != nil {
				return err
			}
			defer release(dir)
			return flusher.add(dir)
		})
		// A directory may be unreadable or gone, and some file systems cannot flush one.
		if failed != nil && !errors.Is(failed, unix.EACCES) && !errors.Is(failed, unix.ENOENT) && !errors.Is(failed, unix.EINVAL) {
			err = fmt.Errorf("cannot flush %s: %w", cmp.Or(path, "."), failed)
		}
	}
	return cmp.Or(err, flusher.finish())
}
