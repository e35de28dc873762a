package worktree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// groupBytes limits how much is staged before it is moved into place.
const groupBytes = 128 << 20

// GroupLen returns how many of the steps are staged together.
func GroupLen(steps []loop.Step) int {
	var size int64
	for i, st := range steps {
		if st.Op == loop.PutFile && (i == 0 || !loop.Renames(steps[i-1], st)) {
			size += st.New.Entry.Size
		}
		if size > groupBytes && i > 0 {
			return loop.Cut(steps, i)
		}
	}
	return len(steps)
}

// stepJob is one running step.
type stepJob struct {
	placedStat vfs.Stat       // of the staged file after its move into the tree
	folder     *stagedFolder  // the one in which the step is carried out, or nil
	renamed    *renamedFolder // the one whose new top the step makes, or nil

	step        loop.Step  // its New is what the path gets
	merge       *loop.Step // the original step, if that has a merged file
	name        string     // in the staging directory, "" if nothing is staged
	ino         uint64     // inode of the staged file; any other inode came out of the tree
	mtime       int64      // mtime of the staged file
	unstaged    bool       // the step before has the file under its old name, so it needs no copy
	outcome     loop.StepOutcome
	err         error
	ancestor    *loop.Ancestor
	conflict    string // id of the conflict that was recorded in advance
	outdated    string // staged name of the displaced file, if that was as expected and can be deleted
	adopted     bool   // the staged file is one that has Arrived
	filled      bool   // the staged file had its content before the step
	secondName  bool   // the displaced file has, or may have, the staged name besideName
	planDone    bool   // nothing of the job is left in the staging directory
	leftTree    bool   // the displaced file has left the tree, as far as is known
	quarantined bool   // the displaced file is in quarantine and stays in the plan
	treeChanged bool   // the tree was changed, so its directory must be flushed
	moveTried   bool   // a move between tree and staging directory was tried, so the name may belong to any file
}

func (j *stepJob) end(o loop.StepOutcome, err error) {
	j.outcome, j.err = o, err
}

// surprise ends a step because its path does not have the expected entry.
func (j *stepJob) surprise(format string, args ...any) {
	j.end(loop.StepSurprise, fmt.Errorf(format, args...))
}

// applier carries out one group of steps. It lives as long as the group.
type applier struct {
	t           *Tree
	ctx         context.Context
	fs          vfs.FS // nil if the root is lost
	returnRoot  func()
	flushStaged func()
	jobs        []*stepJob
	arrived     Arrived
	whole       map[manifest.Path]*wholeDir // the step at such a path stands for everything below it
	folders     []*stagedFolder
	journal     *stepJournal
	isHidden    bool   // fs is a staged folder
	isPlacing   bool   // the next group may be written meanwhile, and the kernel reports a failed write to only one syncfs
	marker      string // marker of the root before the first step
	keepOld     bool   // a new file could not be written, so nothing is removed
	flushErr    error  // of a flush of the whole file system, before or after the steps
	// reached is the revision of the steps.
	reached manifest.Revision
}

// Apply carries out steps that belong together, in groups. It stages all files of a group, flushes
// once, saves the plan, moves the files into place one by one, flushes once, and
// saves the ancestor. It returns a result for each step that it has reached
// before ctx ended. If a file cannot be written, the removals end with loop.StepKept.
func (t *Tree) Apply(ctx context.Context, steps []loop.Step, reached manifest.Revision) []loop.StepResult {
	return applyInGroups(ctx, steps, func(int) {}, func(group []loop.Step) *applier {
		pulse.Busy(ctx, pulse.Long)
		return t.prepare(ctx, group, reached, nil)
	})
}

// applyInGroups writes the files of each group while the one before is flushed and placed. So one group flushes at a time.
// It tells progress how many steps have ended.
func applyInGroups(ctx context.Context, steps []loop.Step, progress func(int), prepare func([]loop.Step) *applier) (out []loop.StepResult) {
	keepOld := false
	place := func(group *applier) {
		out = append(out, group.place(keepOld)...)
		keepOld = group.keepOld
		progress(len(out))
	}

	var placing sync.WaitGroup
	var beside *applier // the group that is being placed meanwhile, or nil
	for len(steps) > 0 && ctx.Err() == nil {
		group := steps[:min(GroupLen(steps), loop.Cut(steps, loop.ApplyMost))]
		steps = steps[len(group):]
		staged := prepare(group)
		placing.Wait()
		if beside != nil && beside.flushErr != nil { // the kernel reports a failed write only once, so it may be one of this group
			staged.failUnflushed(beside.flushErr)
		}

		beside = nil
		mayFreeSpace := slices.ContainsFunc(group, func(s loop.Step) bool { return s.Expect.Entry.HasContent() })
		if mayFreeSpace || len(steps) == 0 {
			place(staged)
		} else {
			beside = staged
			placing.Go(func() { place(staged) })
		}
	}
	placing.Wait()
	return out
}

// prepare is the part of Apply that does not change the tree. The caller must call place.
func (t *Tree) prepare(ctx context.Context, steps []loop.Step, reached manifest.Revision, arrived Arrived) *applier {
	a := &applier{t: t, ctx: ctx, arrived: arrived, jobs: make([]*stepJob, len(steps)), reached: reached, marker: t.root.Name()}
	kept := t.keptFiles()
	for i, st := range steps {
		a.jobs[i] = &stepJob{step: st}
		if st.Merged != nil {
			a.jobs[i].merge, a.jobs[i].step.New.Entry = &steps[i], st.Placed()
		}
		if err := fit(st); err != nil {
			a.jobs[i].end(loop.StepFailed, err)
		} else if st.Op == loop.Remove && t.InOtherWAR(st.Path, st.Expect.Entry.IsDir()) {
			a.jobs[i].end(loop.StepSurprise, errUnpacked) // the look that follows tells the loop
		} else if kept.has(steps, i) {
			a.jobs[i].end(loop.StepBusy, artifact.ErrKept)
		}
	}
	g, done, err := t.root.BorrowVerified()
	if err != nil {
		for _, j := range a.jobs {
			j.end(loop.StepFailed, err)
		}
		return a
	}
	a.fs, a.returnRoot = g.FS, done
	a.flushStaged = a.stage(steps)
	return a
}

// place is the rest of Apply. keepOld is true if a file of an earlier group could not be written.
func (a *applier) place(keepOld bool) []loop.StepResult {
	if a.fs != nil {
		a.flushStaged()
	}
	a.keepOld = a.keepOld || keepOld || slices.ContainsFunc(a.jobs, (*stepJob).unwritten)
	if a.fs == nil {
		return a.results()
	}
	defer a.returnRoot()

	a.isPlacing = true
	a.journal = a.t.beginStepJournal()
	for i, j := range a.jobs {
		if j.renamed != nil {
			a.renameFolder(j.renamed)
		}
		if j.renamed != nil && j.outcome == 0 {
			a.stageCopy(j.renamed)
		}
		if j.folder != nil && j.outcome == 0 && a.ctx.Err() == nil {
			a.placeFolder(j.folder)
		}

		switch {
		case j.outcome != 0, a.ctx.Err() != nil:
		case a.whole[j.step.Path] != nil:
			a.placeWhole(j, a.whole[j.step.Path])
		case i+1 < len(a.jobs) && a.jobs[i+1].unstaged:
			a.moveFile(j, a.jobs[i+1])
		default:
			a.step(j)
		}
	}
	a.removeOutdated()
	return a.finish()
}

// failUnflushed ends the jobs that have not ended, because their staged files may not be on the disk.
func (a *applier) failUnflushed(err error) {
	for _, j := range a.jobs {
		if j.outcome == 0 {
			j.end(loop.StepFailed, fmt.Errorf("flush: %w", err))
		}
	}
}

// failAll ends the jobs that have not ended with one error.
func (a *applier) failAll(err error) {
	for _, j := range a.jobs {
		if j.outcome == 0 {
			a.failed(j, err)
		}
	}
}

// unwritten reports whether the job has failed to put something into the tree.
func (j *stepJob) unwritten() bool {
	return j.step.Op != loop.Remove && j.step.Op != loop.SetMode && (j.outcome == loop.StepNoRoom || j.outcome == loop.StepFailed)
}

var errKept = errors.New("stays as it is until the other files of the change can be written")

// fit is the last check of an entry from another node before the disk gets it.
// The machine and the loop refuse the same entries.
func fit(st loop.Step) error {
	if err := st.New.Entry.ValidateAt(st.Path); err != nil {
		return fmt.Errorf("not done, no tree can contain it: %w", err)
	}
	return nil
}

// step carries out one job in the tree.
func (a *applier) step(j *stepJob) {
	if a.keepOld && (j.step.Op == loop.Remove || j.step.Op == loop.PutSymlink && !j.step.Expect.Entry.Absent()) {
		j.end(loop.StepKept, errKept)
		return
	}
	defer func() { a.keepOld = a.keepOld || j.unwritten() }()
	var err error
	if !j.step.Ordered {
		if err := a.mayWrite(j.step.Path); err != nil {
			a.failed(j, err)
			return
		}
	}
	if !a.mounted(j) {
		return
	}

	a.journal.beginStep(j)
	defer a.journal.ended(j)

	switch j.step.Op {
	case loop.PutFile, loop.PutSymlink:
		err = a.put(j)
	case loop.PutDir:
		err = a.putDir(j)
	case loop.SetMode:
		err = a.setMode(j)
	case loop.Remove:
		a.t.NoteAccess(j.step.Path, vfs.Stat{}, manifest.Entry{})
		err = a.remove(j)
	default:
		err = fmt.Errorf("unknown step %d", j.step.Op)
	}
	if err != nil {
		a.failed(j, err)
	}
}

// mounted reports whether the volume that a step belongs to is mounted. Otherwise
// it ends the job, because its file would be written below the mount point.
func (a *applier) mounted(j *stepJob) bool {
	v := j.step.Volume
	if v.Dir == "" {
		return true
	}
	st, err := a.fs.Lstat(v.Dir)
	if err == nil && dirStamp(st).SameVolume(v.Stamp) {
		return true
	}
	a.t.hooks.Unseen(v.Dir)
	j.surprise("another file system is mounted on %q than before, or none", v.Dir)
	return false
}

// failed ends a job with an error of the file system or the blob store.
func (a *applier) failed(j *stepJob, err error) {
	switch {
	case errors.Is(err, unix.EROFS):
		part := readOnlyPart(a.fs.Path(), j.step.Path)
		j.end(loop.StepNoRoom, fmt.Errorf("%s is read-only: remount it writable (%w)", part, unix.EROFS))
	case errors.Is(err, unix.EDQUOT):
		a.noteQuota(j.step.New.Entry.Size)
		j.end(loop.StepNoRoom, err)
	case errors.Is(err, unix.ENOSPC), errors.Is(err, blob.ErrNoRoom):
		j.end(loop.StepNoRoom, err)
	case errors.Is(err, ErrNotSteward):
		j.end(loop.StepSurprise, err)
	case errors.Is(err, vfs.ErrWriter), errors.Is(err, errOvertaken), errors.As(err, new(*notQuietError)):
		j.end(loop.StepBusy, err)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrExist), errors.Is(err, vfs.ErrChanged),
		errors.Is(err, vfs.ErrNotRegular), errors.Is(err, vfs.ErrIsDir), errors.Is(err, vfs.ErrNotDir), errors.Is(err, vfs.ErrNotSymlink):
		j.end(loop.StepSurprise, err)
	default:
		j.end(loop.StepFailed, err)
	}
}

// finish flushes the changes and saves what is agreed on now.
func (a *applier) finish() []loop.StepResult {
	files, dirs := map[manifest.Path]error{}, map[manifest.Path]error{}
	for _, j := range a.jobs {
		if j.treeChanged {
			dirs[j.step.Path.Dir()] = nil
		}
		if j.treeChanged && j.folder != nil && j.step.Op == loop.PutDir {
			dirs[j.step.Path] = nil // it names its new parent
		}
		if j.treeChanged && j.step.Op == loop.SetMode {
			files[j.step.Path] = nil
		}
	}
	var err error
	if slices.ContainsFunc(a.jobs, func(j *stepJob) bool { return a.whole[j.step.Path] != nil }) {
		err = a.fs.SyncFS() // also the directory that it came from
	} else if len(files)+len(dirs) > 0 {
		err = syncPaths(a.fs, files, dirs)
	}
	a.flushErr = cmp.Or(a.flushErr, err)

	rec := Job{Marker: a.marker, time: a.t.cfg.Now().UnixNano()}
	for _, f := range a.folders {
		a.removeFolder(f)
		if f.planDone {
			rec.donePlans = append(rec.donePlans, f.name)
		}
	}
	for _, j := range a.jobs {
		if j.renamed != nil {
			j.renamed.failIfUnflushed(dirs)
		}
		needsFlush := j.outcome == loop.StepDone && (j.treeChanged || j.folder != nil)
		if failed := errors.Join(err, flushErrorOf(j, files, dirs)); needsFlush && failed != nil {
			j.end(loop.StepFailed, fmt.Errorf("flush: %w", failed))
		}
		a.cleanUp(j)
		if j.planDone {
			rec.donePlans = append(rec.donePlans, j.name)
		}
		switch {
		case j.outcome == loop.StepDone && a.whole[j.step.Path] != nil:
			for _, r := range a.whole[j.step.Path].ended {
				if r.Outcome == loop.StepDone {
					rec.Updates = append(rec.Updates, loop.Update{Path: r.Path, Ancestor: r.Ancestor})
				}
			}
		case j.outcome == loop.StepDone:
			rec.Updates = append(rec.Updates, loop.Update{Path: j.step.Path, Ancestor: j.ancestor})
			if j.step.Op == loop.Remove && !a.t.cfg.isTarget {
				rec.removals = append(rec.removals, removal{j.step.Path, j.step.New.Revision})
			}
			// The step may have replaced an edit. A target has no history, and no command that would report it.
			if j.conflict == "" && j.merge == nil && !j.step.Ordered && a.t.cfg.InHistory != nil {
				rec.uncopied = append(rec.uncopied, &j.step)
			}
		case j.conflict != "" && !j.leftTree:
			rec.droppedConflicts = append(rec.droppedConflicts, j.conflict)
		}
	}

	isSaved := a.t.persister.addAndWait(a.ctx, rec) == nil
	a.journal.close(isSaved)
	if !isSaved {
		return nil
	}
	return a.results()
}

// cleanUp removes staged files that were not used. A displaced file, and a staged
// file that cannot be removed now, go to the quarantine.
func (a *applier) cleanUp(j *stepJob) {
	if j.secondName && !j.planDone && !j.quarantined { // the judgement removes the plan
		a.quarantine(j, besideName(j.name))
		j.leftTree = true
		if st, err := a.fs.StatStaged(j.name); err == nil && st.Ino == j.ino {
			_ = a.fs.RemoveStaged(j.name) // if this fails, the next start removes it
		}
	}
	if j.name == "" || j.planDone || j.quarantined {
		return
	}
	ours, err := !j.moveTried, error(nil)
	if !ours {
		st, serr := a.fs.StatStaged(j.name)
		ours, err = serr == nil && st.Ino == j.ino, serr
	}
	j.leftTree = j.leftTree || !ours
	if ours {
		err = a.fs.RemoveStaged(j.name)
		j.planDone = err == nil
	}
	if j.planDone = j.planDone || errors.Is(err, fs.ErrNotExist); !j.planDone {
		j.quarantined = true
		a.t.quarantine.add(displacedFile{
			name: j.name, plan: j.name, path: j.step.Path, neverDisplaced: !j.moveTried, ino: j.ino, expect: j.step.Expect.Entry, winner: j.step.New.Revision,
		})
	}
}

// results returns how the steps ended.
func (a *applier) results() (out []loop.StepResult) {
	for _, j := range a.jobs {
		if j.outcome == 0 {
			continue // ctx has ended
		}
		switch d := a.whole[j.step.Path]; {
		case d == nil:
			out = append(out, loop.StepResult{Path: j.step.Path, Outcome: j.outcome, Ancestor: j.ancestor, Err: j.err})
		case j.outcome == loop.StepDone:
			out = append(out, d.ended...)
		default:
			for _, m := range d.members {
				out = append(out, loop.StepResult{Path: m.step.Path, Outcome: j.outcome, Err: j.err})
			}
		}
	}
	return out
}
