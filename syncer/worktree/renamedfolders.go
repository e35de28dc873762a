package worktree

import (
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file gives a folder its new name with one rename, if it has exactly what its steps expect. Otherwise it is copied.
// A rename destroys nothing: what a program writes at that moment goes along as with mv, and is an edit under the new name.

// renamedFolder has the jobs that remove a folder, and make it again under another name.
type renamedFolder struct {
	from, to manifest.Path
	jobs     []*stepJob
	isMoved  bool // one rename has done all jobs
}

// findRenamedFolders marks the first job of each such folder. steps are those of the jobs, or nil.
func (a *applier) findRenamedFolders(steps []loop.Step) {
	for i := 0; i < len(steps); {
		from, n := loop.RenamedFolder(steps[i:])
		if n > 0 {
			a.jobs[i].renamed = &renamedFolder{from: from, to: steps[i].Path, jobs: a.jobs[i : i+n]}
		}
		i += max(1, n, loop.FolderLen(steps[i:]))
	}
}

// renameFolder ends the jobs of a folder if it can rename that, and otherwise leaves them open.
func (a *applier) renameFolder(f *renamedFolder) {
	if !a.mayRename(f) {
		return
	}
	found, isAsExpected := a.inspect(f)
	if !isAsExpected {
		return
	}

	foundFor := func(j *stepJob) foundPath { return found[f.from+j.step.Path[len(f.to):]] }
	a.journal.begun(moveProof{kind: oldNameLeft, path: f.from}, f.jobs, func(j *stepJob) loop.Stamp { return foundFor(j).stamp })
	defer a.journal.ended(f.jobs...)

	if a.move(f.from, f.to) != nil {
		return
	}

	if st, err := a.fs.Lstat(f.to); err != nil || !st.SameFile(found[f.from].st) {
		if err == nil && a.move(f.to, f.from) == nil {
			return // it is another folder, or the file system derives inode numbers from names
		}
		for _, j := range f.jobs { // the next looks find its files under the new name
			j.surprise("%q was replaced while it was renamed", f.from)
		}
		return
	}

	f.isMoved = true
	for _, j := range f.jobs {
		j.treeChanged = true
		if j.step.Op == loop.Remove {
			a.t.NoteAccess(j.step.Path, vfs.Stat{}, manifest.Entry{})
			j.planDone = j.name != "" // the name was only reserved
			j.end(loop.StepDone, nil)
			continue
		}

		was := foundFor(j)
		j.placedStat = was.st
		a.done(j, was.stamp)
	}
}

// failIfUnflushed fails all jobs of a moved folder if the flush of one of its directories has failed.
// The old directories count too, because their parent is flushed in their place.
func (f *renamedFolder) failIfUnflushed(dirs map[manifest.Path]error) {
	unflushed, hasFailed := lists.Find(f.jobs, func(j *stepJob) bool { return dirs[j.step.Path.Dir()] != nil })
	if !f.isMoved || !hasFailed {
		return
	}

	err := fmt.Errorf("flush: %w", dirs[unflushed.step.Path.Dir()])
	for _, j := range f.jobs {
		j.end(loop.StepFailed, err)
	}
}

// mayRename reports whether all jobs of a folder may be carried out now.
// In a shared directory, another machine may just be writing under the old name.
func (a *applier) mayRename(f *renamedFolder) bool {
	isTaken := func(j *stepJob) bool { return j.outcome != 0 || a.whole[j.step.Path] != nil }
	if a.keepOld || a.t.hooks.Shared() || slices.ContainsFunc(f.jobs, isTaken) || !a.keepsAccess(f) {
		return false
	}
	return f.jobs[0].step.Ordered || a.t.hooks.MayWrite() == nil
}

// keepsAccess reports whether the new parent of a folder passes on the same owner, access list and label as the old one.
func (a *applier) keepsAccess(f *renamedFolder) bool {
	if f.from.Dir() == f.to.Dir() {
		return true
	}
	areAlike, err := a.fs.PassOnAlike(f.from.Dir(), f.to.Dir())
	return err == nil && areAlike
}

// foundPath is a path that has its expected entry. The rename of a directory above it changes no attribute of it.
type foundPath struct {
	st    vfs.Stat
	stamp loop.Stamp
}

// inspect lists the old folder, and reports whether it has the expected entries and nothing else.
func (a *applier) inspect(f *renamedFolder) (found map[manifest.Path]foundPath, isAsExpected bool) {
	removals := make(map[manifest.Path]*loop.Step, len(f.jobs)/2)
	for _, j := range f.jobs {
		if j.step.Op == loop.Remove {
			removals[j.step.Path] = &j.step
		}
	}

	found = make(map[manifest.Path]foundPath, len(removals))
	var matches func(p manifest.Path, st vfs.Stat) bool
	matches = func(p manifest.Path, st vfs.Stat) bool {
		if removals[p] == nil || st.Volume != 0 || a.ctx.Err() != nil {
			return false
		}
		known, isExpected := a.recognize(removals[p], st)
		found[p] = known
		if !isExpected || st.Kind != manifest.Dir {
			return isExpected
		}

		entries, err := a.fs.ReadDir(p)
		return err == nil && !slices.ContainsFunc(entries, func(e vfs.Entry) bool { return !matches(p.Join(e.Name), e.Stat) })
	}

	top, err := a.fs.Lstat(f.from)
	return found, err == nil && matches(f.from, top) && len(found) == len(removals)
}

// recognize reports whether a listed path has what its removal expects, and no writer. It reads a file whose stamp does not prove that.
func (a *applier) recognize(removal *loop.Step, st vfs.Stat) (_ foundPath, isExpected bool) {
	switch {
	case st.Kind != removal.Expect.Entry.Kind:
		return foundPath{}, false
	case st.Kind == manifest.Dir:
		return foundPath{st, dirStamp(st)}, a.t.sameVersion(st, removal.Expect)
	case st.Kind == manifest.Symlink && a.t.sameVersion(st, removal.Expect):
		return foundPath{st, stampOf(st)}, true
	case st.Kind == manifest.Symlink:
		target, err := a.fs.Readlink(removal.Path)
		return foundPath{st, stampOf(st)}, err == nil && a.t.sameLink(a.fs, removal.Path, target, removal.Expect.Entry)
	}

	h, err := a.openExpected(removal.Path, removal.Expect)
	if err != nil {
		return foundPath{}, false
	}
	defer h.release()

	stamp := stampOf(h.st)
	stamp.Racy = !a.t.sameVersion(h.st, removal.Expect) && a.t.racy(h.st)
	return foundPath{h.st, stamp}, !a.writtenAgain(h, *removal)
}
