package worktree

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file builds a new folder in the staging directory, and moves it into the tree with one rename.
// So a gateway finds all of it or nothing. Where the file system cannot do that, its steps are carried out one by one.

// folderSuffix ends the staged name of a folder. Nothing in such a folder has come out of the tree.
const folderSuffix = ".folder"

func isStagedFolder(name string) bool { return strings.HasSuffix(name, folderSuffix) }

// stagedFolder is a new folder that is built outside of the tree.
type stagedFolder struct {
	name   string     // in the staging directory
	jobs   []*stepJob // that of the top comes first, and that of each directory before its content
	inside *applier   // carries out steps in the staged folder; nil if that was not made

	hasFailed bool // no further files are created in it
	isRefused bool // the file system cannot build it, so its jobs become single steps
	isRemoved bool // removeFolder was called
	planDone  bool // nothing of it is left in the staging directory
}

func (f *stagedFolder) top() manifest.Path { return f.jobs[0].step.Path }

// stageFolders begins each new folder of the group that can be placed whole. A renamed one is staged only if its rename fails.
func (a *applier) stageFolders(steps []loop.Step) {
	var folders []*stagedFolder
	for i := 0; i < len(steps); {
		n := max(1, loop.FolderLen(steps[i:]))
		if jobs := a.jobs[i : i+n]; n > 1 && jobs[0].renamed == nil && a.canStageWhole(jobs) {
			folders = append(folders, a.newFolder(jobs))
		}
		i += n
	}
	a.beginFolders(folders)
}

func (a *applier) newFolder(jobs []*stepJob) *stagedFolder {
	puts := lists.Filter(jobs, func(j *stepJob) bool { return j.step.Op != loop.Remove })
	return &stagedFolder{name: a.t.stagedName() + folderSuffix, jobs: puts}
}

// beginFolders makes the staged names of some folders. Where the file system cannot do that, the jobs stay as they are.
func (a *applier) beginFolders(folders []*stagedFolder) {
	if len(folders) == 0 {
		return
	}

	// Earlier versions do not start if they find a staged directory without a plan.
	plan := lists.Map(folders, func(f *stagedFolder) planEntry { return planEntry{name: f.name, path: f.top()} })
	if err := a.t.persistPlan(Job{plan: plan, reached: a.reached}); err != nil {
		a.keepOld = true
		a.failAll(fmt.Errorf("prepare: %w", err))
		return
	}

	a.folders = append(a.folders, folders...)
	for _, f := range folders {
		err := a.fs.StageFolder(f.name, f.top())
		lacksParent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, vfs.ErrNotDir) // an earlier step may still make it
		if isLimitOfFS(err) || lacksParent {
			continue
		}

		f.inside = &applier{t: a.t, ctx: a.ctx, fs: a.fs.InFolder(f.name, f.top()), arrived: a.arrived, isHidden: true}
		for _, j := range f.jobs {
			j.folder, j.unstaged = f, false
		}
		if err != nil {
			f.hasFailed = true
			a.failed(f.jobs[0], err)
		}
	}
}

// stageCopy builds a folder that could not be renamed like any new one. Its links, and files with another time, are staged already.
func (a *applier) stageCopy(renamed *renamedFolder) {
	if a.keepOld || a.ctx.Err() != nil || !a.canStageWhole(renamed.jobs) {
		return
	}

	f := a.newFolder(renamed.jobs)
	a.beginFolders([]*stagedFolder{f})
	if f.inside == nil {
		return
	}

	fill := a.createAll(lists.Filter(f.jobs, func(j *stepJob) bool { return j.name == "" }))
	fill.wait() // each file is flushed by itself, because the group is being placed
	a.completeFolder(f, fill.flushEach)
}

// canStageWhole reports whether the jobs of a new folder only add paths. A file that moves into the folder is copied for that,
// so it needs its content in the store, and room.
func (a *applier) canStageWhole(jobs []*stepJob) bool {
	if a.t.hooks.Shared() {
		return false
	}

	hasMovedFile := false
	for i, j := range jobs {
		st := &j.step
		if st.Op == loop.Remove {
			continue
		}
		if j.outcome != 0 || !st.Expect.Entry.Absent() || st.Volume.Dir != "" {
			return false
		}
		if i == 0 || !loop.Renames(jobs[i-1].step, *st) {
			continue
		}

		hasMovedFile = true
		if _, hasArrived := a.arrived[st.Path]; !hasArrived && !a.t.cfg.Blobs.Has(st.New.Entry.Digest) {
			return false
		}
	}
	return !hasMovedFile || a.hasRoomForAll()
}

// isLimitOfFS reports whether an error would repeat itself with each staged folder, while single steps may succeed.
func isLimitOfFS(err error) bool {
	limits := []error{errors.ErrUnsupported, fs.ErrPermission, fs.ErrExist, unix.EXDEV, unix.ENAMETOOLONG, unix.EINVAL, unix.EILSEQ}
	return slices.ContainsFunc(limits, func(limit error) bool { return errors.Is(err, limit) })
}

// dissolve lets the jobs of a folder begin again as single steps.
func (f *stagedFolder) dissolve() {
	for _, j := range f.jobs {
		if j.name != "" && !j.planDone {
			_ = f.inside.fs.RemoveStaged(j.name) // if this fails, the next start removes it
		}
		*j = stepJob{step: j.step, merge: j.merge}
	}
}

// createInFolder makes the directory or the empty file of a job. It reports false for a job that needs a staged name
// first, because it is a link or its content may be in a file already.
func (a *applier) createInFolder(j *stepJob, fill *fillPool) (isCreated bool, err error) {
	inside, e := j.folder.inside, j.step.New.Entry
	if j.step.Op == loop.PutDir {
		return true, inside.makeDir(j)
	}
	if _, hasArrived := a.arrived[j.step.Path]; hasArrived || j.step.Op != loop.PutFile || e.Size >= BigFile {
		return false, nil
	}

	var w vfs.WFile
	err = inside.writable(j.step.Path, func() (err error) {
		w, err = inside.owning(j).CreateAt(j.step.Path, a.t.modeFor(a.fs, e))
		return err
	})
	if err != nil {
		return true, err
	}
	j.ino = w.Ino()
	fill.add(j, w)
	return true, nil
}

// completeFolder finishes a folder whose files are written. It flushes its directories if syncfs will not.
// Afterwards its jobs are all open or have all failed.
func (a *applier) completeFolder(f *stagedFolder, flushEach bool) {
	if f.inside == nil {
		return
	}

	if f.firstFailure() == nil {
		f.complete(flushEach)
	}
	failure := f.firstFailure()
	for _, j := range f.jobs {
		j.treeChanged = false
		if j.outcome == loop.StepDone {
			j.outcome = 0
		}
	}

	switch {
	case failure == nil:
	case isLimitOfFS(failure.err):
		f.isRefused = true
		for _, j := range f.jobs {
			j.end(0, nil)
		}
	default:
		a.keepOld = true
		f.failWith(failure)
	}
}

// firstFailure returns the first job that has not succeeded, or nil.
func (f *stagedFolder) firstFailure() *stepJob {
	failure, _ := lists.Find(f.jobs, func(j *stepJob) bool { return j.outcome != 0 && j.outcome != loop.StepDone })
	return failure
}

// failWith ends the other jobs of a folder like one that has failed.
func (f *stagedFolder) failWith(failure *stepJob) {
	f.endAll(failure.outcome, fmt.Errorf("the new folder %q needs %q: %w", f.top(), failure.step.Path, failure.err))
}

// endAll ends the open jobs of a folder.
func (f *stagedFolder) endAll(outcome loop.StepOutcome, err error) {
	for _, j := range f.jobs {
		if j.outcome == 0 {
			j.end(outcome, err)
		}
	}
}

// complete moves the staged names into the folder, and gives each file its accounts and its stamp.
func (f *stagedFolder) complete(flushEach bool) {
	for _, j := range f.jobs {
		var err error
		switch {
		case j.step.Op == loop.PutDir:
		case j.name != "":
			err = f.inside.placeNew(j)
		default:
			f.inside.placedAs(j, j.placedStat)
		}
		if err != nil {
			f.inside.failed(j, err)
			return
		}
	}

	for _, j := range f.jobs {
		if !flushEach || j.step.Op != loop.PutDir {
			continue
		}
		if err := f.inside.fs.SyncDir(j.step.Path); err != nil {
			f.inside.failed(j, fmt.Errorf("flush: %w", err))
			return
		}
	}
}

// placeFolder moves a flushed folder into the tree. If the file system refuses that, or a
// program has made the directory meanwhile, the jobs stay open as single steps.
func (a *applier) placeFolder(f *stagedFolder) {
	top := f.jobs[0]
	var err error
	if !f.isRefused && !top.step.Ordered {
		err = a.mayWrite(f.top())
	}
	if !f.isRefused && err == nil {
		err = a.moveIn(f)
	}

	switch {
	case f.isRefused, isLimitOfFS(err):
		a.stageOneByOne(f)
	case err != nil:
		a.keepOld = true
		a.failed(top, err)
		f.failWith(top)
	default:
		top.treeChanged = true
		for _, j := range f.jobs {
			j.end(loop.StepDone, nil)
			if j.adopted {
				a.placed(j)
			}
		}
	}
}

// moveIn renames a staged folder into the tree. A directory needs write access to get another parent, so a read-only one
// has that for this moment. Its mode is flushed with the rename, before anything is recorded.
func (a *applier) moveIn(f *stagedFolder) (err error) {
	top := f.top()
	stampInFolder := func(j *stepJob) loop.Stamp { return j.ancestor.Stamp }
	a.journal.begun(moveProof{kind: stagedFolderLeft, staged: f.name, path: top}, f.jobs, stampInFolder)
	defer func() {
		if err == nil {
			a.journal.moved()
		} else {
			a.journal.ended()
		}
	}()

	place := func() error { return a.writable(top, func() error { return a.fs.PlaceFolder(f.name, top) }) }
	refused := place()
	if !errors.Is(refused, fs.ErrPermission) {
		return refused
	}

	st, err := f.inside.fs.Lstat(top)
	if err != nil || st.Mode&unix.S_IWUSR != 0 {
		return refused
	}
	a.journal.opened(top, st.Mode)
	if err := f.inside.fs.Chmod(top, st, st.Mode|unix.S_IWUSR); err != nil {
		return err
	}
	if err := place(); err != nil {
		return err
	}
	return a.fs.Chmod(top, st, st.Mode)
}

// stageOneByOne stages the files of a folder again, each under a name of its own.
func (a *applier) stageOneByOne(f *stagedFolder) {
	f.dissolve()
	a.removeFolder(f) // its room is needed

	err := a.createAll(f.jobs).finish()
	for _, j := range f.jobs {
		if j.outcome == 0 && err != nil {
			a.failed(j, err)
		}
		a.keepOld = a.keepOld || j.unwritten()
	}
}

// removeFolder removes what is left of a folder in the staging directory. If that fails, the quarantine tries again.
func (a *applier) removeFolder(f *stagedFolder) {
	if f.isRemoved {
		return
	}

	f.isRemoved = true
	err := a.fs.RemoveFolder(f.name)
	if f.planDone = err == nil || errors.Is(err, fs.ErrNotExist); !f.planDone {
		a.t.quarantine.add(displacedFile{name: f.name, plan: f.name, path: f.top()})
	}
}

// dropStagedFolder removes a staged folder and its plan.
func (t *Tree) dropStagedFolder(root vfs.FS, name string) error {
	if err := root.RemoveFolder(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	t.persister.add(Job{donePlans: []string{name}})
	return nil
}

// flushErrorOf returns why the change of a job may not be on the disk. That of a folder's job depends on the rename of the folder.
func flushErrorOf(j *stepJob, files, dirs map[manifest.Path]error) error {
	if j.folder != nil {
		return cmp.Or(dirs[j.folder.top()], dirs[j.folder.top().Dir()])
	}
	return errors.Join(files[j.step.Path], dirs[j.step.Path.Dir()])
}
