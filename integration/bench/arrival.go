package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// change is one file that is going to change in the copies. Size is that of the new version, or
// gone. All measured programs rename new versions into place, so a new one is a whole file.
type change struct {
	path string
	size int64
}

const gone = -1

// arrival waits for changes in copies. It looks at one change until it has arrived and then at
// the next one, so waiting for many files costs little more than waiting for one.
type arrival struct {
	changes      []change
	roots        []string
	before       []version // of each change, root by root; zero if there was none
	stallTimeout time.Duration
	there        int // changes that had arrived when they were last counted
}

// version tells files at one path apart. One that is replaced twice can have its first inode again.
type version struct {
	inode   uint64
	size    int64
	written syscall.Timespec
}

func versionOf(st *syscall.Stat_t) version { return version{st.Ino, st.Size, st.Mtim} }

// expect must be called before the changes are made.
func expect(changes []change, roots []string) *arrival {
	a := &arrival{changes: changes, roots: roots, stallTimeout: 10 * time.Minute}
	for _, root := range roots {
		for _, c := range changes {
			var st syscall.Stat_t
			_ = syscall.Lstat(filepath.Join(root, c.path), &st)
			a.before = append(a.before, versionOf(&st))
		}
	}
	return a
}

// wait returns when all copies have all changes. A program may take any time for that, as long as
// some change arrives in each span of a.stallTimeout.
func (a *arrival) wait(ctx context.Context) error {
	begun := time.Now()
	counted := begun
	for i, old := range a.before {
		c, root := a.change(i)
		for !c.arrived(root, old) {
			waited, stuck := time.Since(begun), false
			if time.Since(counted) > a.stallTimeout {
				counted, stuck = time.Now(), !a.advanced()
			}
			if ctx.Err() != nil || stuck {
				return errors.Join(fmt.Errorf("after %v %s is not in %s", waited, c.path, root), ctx.Err())
			}
			pause := syscall.NsecToTimespec(int64(min(max(waited/100, 200*time.Microsecond), 5*time.Millisecond)))
			_ = syscall.Nanosleep(&pause, nil) // time.Sleep takes a millisecond at least
		}
	}
	return nil
}

// advanced reports whether changes have arrived since its last call.
func (a *arrival) advanced() bool {
	earlier := a.there
	a.there = 0
	for i, old := range a.before {
		if c, root := a.change(i); c.arrived(root, old) {
			a.there++
		}
	}
	return a.there > earlier
}

// change returns the change and the root of a.before[i].
func (a *arrival) change(i int) (c change, root string) {
	return a.changes[i%len(a.changes)], a.roots[i/len(a.changes)]
}

func (c change) arrived(root string, old version) bool {
	var st syscall.Stat_t
	err := syscall.Lstat(filepath.Join(root, c.path), &st)
	if c.size == gone {
		return errors.Is(err, fs.ErrNotExist)
	}
	return err == nil && st.Size == c.size && versionOf(&st) != old
}

// filesOf returns all files below a directory as changes. It leaves out what a program keeps in
// its own directory at the top.
func filesOf(dir string) (all []change, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(dir, path)
		if d.IsDir() && (strings.HasPrefix(rel, ".gatesync") || strings.HasPrefix(rel, ".stfolder")) {
			return filepath.SkipDir
		}
		if d.Type().IsRegular() {
			info, err := d.Info()
			if err != nil {
				return err
			}
			all = append(all, change{rel, info.Size()})
		}
		return nil
	})
	return all, err
}

// checkEqual returns an error if a copy differs from the source. A program that is fast but wrong must
// not get into the table.
func checkEqual(source, copied string) error {
	want, err := filesOf(source)
	if err != nil {
		return err
	}
	got, err := filesOf(copied)
	if err != nil {
		return err
	}
	if len(got) != len(want) {
		return fmt.Errorf("%s has %d files, %s has %d", copied, len(got), source, len(want))
	}
	for _, c := range want {
		a, err := os.ReadFile(filepath.Join(source, c.path))
		if err != nil {
			return err
		}
		if b, err := os.ReadFile(filepath.Join(copied, c.path)); err != nil || !bytes.Equal(a, b) {
			return errors.Join(fmt.Errorf("%s differs in %s", c.path, copied), err)
		}
	}
	return nil
}
