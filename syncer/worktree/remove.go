package worktree

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// remove deletes a file, a symlink or an empty directory.
func (a *applier) remove(j *stepJob) error {
	st, err := a.fs.Lstat(j.step.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		j.end(loop.StepDone, nil) // a nil ancestor means that nothing exists
		j.planDone, j.treeChanged = j.name != "", true
		return nil
	case err != nil:
		return err
	case st.Kind != j.step.Expect.Entry.Kind:
		j.surprise("a %s exists there", kindName(st.Kind))
		return nil
	}
	if st.Kind == manifest.Dir {
		if a.dropDir(j) {
			j.end(loop.StepDone, nil)
		}
		return nil
	}
	gone, err := a.takeOut(j)
	if gone {
		j.end(loop.StepDone, nil)
	}
	return err
}

// dropDir removes an empty directory. If it cannot, it ends the job.
func (a *applier) dropDir(j *stepJob) (gone bool) {
	err := a.writable(j.step.Path, func() error { return a.fs.Rmdir(j.step.Path) })
	switch {
	case err == nil, errors.Is(err, fs.ErrNotExist):
		j.treeChanged = true
		return true
	case !errors.Is(err, vfs.ErrNotEmpty):
		a.failed(j, err)
		return false
	}
	names, err := a.fs.ReadDir(j.step.Path)
	if err != nil {
		a.failed(j, err)
		return false
	}
	if len(names) == 0 {
		j.surprise("its last entry was removed at this moment")
		return false
	}
	for _, e := range names {
		if manifest.SillyRenamed(manifest.Path(e.Name)) { // it disappears with the last close
			j.surprise("a file that was removed from it is still open")
			return false
		}
		if !a.t.cfg.Ignore.Match(j.step.Path.Join(e.Name), e.Stat.Kind == manifest.Dir) {
			a.t.hooks.Unseen(j.step.Path.Join(e.Name))
			j.surprise("%q exists in it", e.Name)
			return false
		}
	}
	j.end(loop.StepLeft, nil)
	return false
}

// takeOut moves a file or symlink out of the tree, checks it, and moves it back
// if it is not the expected one. gone reports whether the path is free.
func (a *applier) takeOut(j *stepJob) (gone bool, err error) {
	var h *openedFile
	if j.step.Expect.Entry.Kind == manifest.File {
		if h, err = a.openExpected(j.step.Path, j.step.Expect); err != nil {
			return false, err
		}
		if a.writtenAgain(h, j.step) {
			h.release()
			return false, vfs.ErrChanged
		}
		h.closeIfUnleased()
	}
	j.moveTried = true
	err = a.writable(j.step.Path, func() error { return a.fs.TakeOut(j.step.Path, j.name) })
	if inVolume(err) {
		err = a.removeInVolume(j, h)
		return err == nil, err
	}
	if err != nil {
		h.release()
		return false, err
	}
	j.treeChanged = true
	st, err := a.fs.StatStaged(j.name)
	differs, unsure := "", false
	switch {
	case err != nil:
		differs = err.Error()
	case h != nil:
		differs = differences(h.st, st)
		unsure = h.lease == nil
	case st.Kind == manifest.Symlink:
		if target, err := a.fs.ReadlinkStaged(j.name); err != nil || !a.t.sameLink(a.fs, j.step.Path, target, j.step.Expect.Entry) {
			differs = fmt.Sprintf("its target is %q, not %q (%v)", target, j.step.Expect.Entry.Target, err)
		}
	default:
		differs = "it is now a " + kindName(st.Kind)
	}
	if h != nil && !h.release() && !unsure && differs == "" {
		differs = "a program has opened it for writing"
	}
	if unsure && err == nil && differs != "" && a.stagedAs(j, st) {
		differs = "" // a network file system may report other times after a rename
	}
	if differs != "" {
		return false, a.putBack(j, differs)
	}
	j.leftTree = true
	if unsure {
		a.quarantine(j, j.name)
	} else {
		j.outdated = j.name
	}
	return true, nil
}

// writtenAgain reports whether a file with the expected content was written after the loop has decided to remove it.
// The times on a mount may come from a cache, so they prove nothing.
func (a *applier) writtenAgain(h *openedFile, s loop.Step) bool {
	return !a.t.sharedAt(a.fs, s.Path) && h.lease != nil && s.Expect.Stamp.CTime != 0 && h.st.MTime != s.Expect.Stamp.MTime
}

// stagedAs reports whether the displaced file has the expected content.
func (a *applier) stagedAs(j *stepJob, st vfs.Stat) bool {
	e := j.step.Expect.Entry
	if st.Kind != e.Kind || st.Size != e.Size || a.t.modeOf(st, e) != e.Mode {
		return false
	}
	ref, err := digestStaged(a.ctx, a.fs, j.name)
	return err == nil && ref.Digest == e.Digest
}

// differences lists the attributes that differ between two looks at one file. It returns "" if
// nothing indicates a write.
func differences(was, is vfs.Stat) string {
	var out []string
	for _, d := range []struct {
		what    string
		was, is any
	}{
		{"kind", was.Kind, is.Kind}, {"inode", was.Ino, is.Ino}, {"size", was.Size, is.Size}, {"mtime", was.MTime, is.MTime}, {"mode", was.Mode, is.Mode},
	} {
		if d.was != d.is {
			out = append(out, fmt.Sprintf("%s %v, was %v", d.what, d.is, d.was))
		}
	}
	return strings.Join(out, "; ")
}

// putBack moves a file back into the tree that is not what was expected. If
// something new exists at its path by now, the file is saved as a conflict.
func (a *applier) putBack(j *stepJob, differs string) error {
	err := a.writable(j.step.Path, func() error { return a.fs.Place(j.name, j.step.Path) })
	switch {
	case err == nil:
		j.planDone = true
	case errors.Is(err, fs.ErrExist), errors.Is(err, fs.ErrNotExist):
		a.quarantine(j, j.name)
	default:
		return err
	}
	a.t.logger.Info("a file that was to be removed had changed, so it was put back",
		"path", j.step.Path, "differs", differs)
	j.surprise("it was changed a moment ago (%s)", differs)
	return nil
}

// removers is how many outdated files are deleted at the same time.
const removers = 8

// removeOutdated deletes the displaced files that were as expected. Freeing a file can wait for the
// disk. Between two steps it would lengthen the time in which a gateway sees a part of the group.
func (a *applier) removeOutdated() {
	var all errgroup.Group
	all.SetLimit(removers)
	for _, j := range a.jobs {
		if j.outdated == "" {
			continue
		}
		all.Go(func() error {
			if j.planDone = a.fs.RemoveStaged(j.outdated) == nil; !j.planDone {
				a.quarantine(j, j.outdated)
			}
			return nil
		})
	}
	_ = all.Wait() // they return no errors
}

// quarantine hands over a displaced file, which is judged when it is at rest.
func (a *applier) quarantine(j *stepJob, name string) {
	j.quarantined = true
	a.t.quarantine.add(displacedFile{
		name: name, plan: j.name, path: j.step.Path, expect: j.step.Expect.Entry, winner: j.step.New.Revision,
	})
}
