package worktree

import (
	"sync"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// findRenames marks the jobs that get their file from the removal before them. A file that needs
// another mode or time is copied instead, if there is room for that.
func (a *applier) findRenames() {
	room := sync.OnceValue(a.hasRoomForAll)
	for i := 1; i < len(a.jobs); i++ {
		old, next := a.jobs[i-1], a.jobs[i]
		if next.folder != nil {
			continue
		}
		if old.outcome != 0 || next.outcome != 0 || !loop.Renames(old.step, next.step) || old.step.Volume != next.step.Volume {
			continue
		}
		was, is := old.step.Expect, next.step.New.Entry
		_, arrived := a.arrived[next.step.Path]
		equal := was.Entry.Mode == is.Mode && (was.Stamp.MTime == is.MTime || was.Entry.MTime == is.MTime)
		next.unstaged = equal || !room() || !arrived && !a.t.cfg.Blobs.Has(is.Digest)
	}
}

// hasRoomForAll reports whether all files of the group can be staged.
func (a *applier) hasRoomForAll() bool {
	const block = 4096
	free, err := a.fs.Free()
	for _, j := range a.jobs {
		if j.step.Op == loop.PutFile {
			free -= j.step.New.Entry.Size + block
		}
	}
	return err != nil || free >= a.t.reserveOn(a.fs)
}

// moveFile carries out the two jobs of a moved file. If it cannot be renamed, the new name gets a copy
// before the old one is removed.
func (a *applier) moveFile(old, next *stepJob) {
	if a.keepOld {
		old.end(loop.StepKept, errKept)
	}
	if a.keepOld || !a.mounted(old) {
		next.end(old.outcome, old.err)
		return
	}
	if a.rename(old, next) {
		return
	}
	if err := a.createAll([]*stepJob{next}).finish(); err != nil {
		a.failed(next, err)
	}
	if next.outcome == 0 {
		a.step(next)
	}
	if next.outcome == loop.StepDone {
		a.step(old)
		return
	}
	a.keepOld = a.keepOld || next.unwritten()
	old.end(loop.StepKept, errKept)
}

// rename gives a file its new name in one step, so that a gateway always finds it under one of
// the two. If it returns false, the jobs have to be done one by one.
func (a *applier) rename(old, next *stepJob) bool {
	from, to := old.step, next.step
	if !from.Ordered && (a.mayWrite(from.Path) != nil || a.mayWrite(to.Path) != nil) {
		return false
	}
	h, err := a.openExpected(from.Path, from.Expect)
	if err != nil {
		return false
	}
	if a.writtenAgain(h, from) {
		h.release()
		return false
	}
	h.closeIfUnleased()

	oldStamp := func(*stepJob) loop.Stamp { return loop.Stamp{Ino: h.st.Ino, MTime: h.st.MTime, Racy: true} }
	a.journal.begun(moveProof{kind: oldNameLeft, path: from.Path}, []*stepJob{old, next}, oldStamp)
	defer a.journal.ended(old, next)

	err = a.move(from.Path, to.Path)
	if err != nil {
		h.release()
		return false
	}
	st, err := a.fs.Lstat(to.Path)
	leased := h.lease != nil
	written := !h.release() && leased
	if err == nil && st.Ino != h.st.Ino && a.move(to.Path, from.Path) == nil {
		return false // another program has just put this file at the old name
	}
	a.t.NoteAccess(from.Path, vfs.Stat{}, manifest.Entry{})
	old.treeChanged, next.treeChanged = true, true
	old.end(loop.StepDone, nil)
	if from.Expect.Entry.Mode != to.New.Entry.Mode {
		if err := a.chmod(to.Path, h.st, to.New.Entry); err != nil {
			a.failed(next, err)
			return true
		}
		written = true
	}
	stamp := loop.Stamp{Ino: h.st.Ino, Racy: true}
	if err == nil && !written && differences(h.st, st) == "" {
		stamp, next.placedStat = a.newStamp(st), st
	}
	a.done(next, stamp)
	return true
}

func (a *applier) move(from, to manifest.Path) error {
	return a.writable(from, func() error {
		return a.writable(to, func() error { return a.fs.Rename(from, to) })
	})
}
