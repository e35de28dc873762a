package worktree

import (
	"cmp"
	"os"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file writes the journal of one group of steps, from its first change of the tree until its records are saved.
// stepreplay.go reads it after a crash.

// stepsInfix joins the name of the record file and that of a group.
const stepsInfix = ".steps-"

// The kinds of the frames that follow the header.
const (
	frameBegun  = iota + 1 // a move is about to be made: its proof, and the updates that hold if it succeeds
	frameMoved             // it has succeeded
	frameEnded             // the move or the step has ended: the updates that hold now
	frameOpened            // a read-only directory is writable until the step ends: its path and its mode
)

// moveProof says how a later start sees whether a move was made. It never asks the new place, which a user may have changed since.
type moveProof struct {
	kind   proofKind
	staged string
	path   manifest.Path
	ino    uint64
}

type proofKind uint8

const (
	stagedFileLeft   proofKind = iota + 1 // staged is no longer the file ino
	stagedFolderLeft                      // the folder staged no longer has path
	stagedNameTaken                       // staged exists, so its file has left the tree
	oldNameLeft                           // the tree no longer has path
)

// stepJournal belongs to the goroutine that places a group. A nil one writes nothing.
type stepJournal struct {
	t    *Tree
	file *os.File // nil after a failed write
}

// beginStepJournal returns nil for a shared directory, where other nodes place the same files.
func (t *Tree) beginStepJournal() *stepJournal {
	header, keepsJournals := t.journalHeader()
	if !keepsJournals || t.hooks.Shared() {
		return nil
	}

	file, err := os.OpenFile(t.cfg.Records+stepsInfix+t.stagedName(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		t.logger.Debug("cannot begin a journal of steps", "err", err)
		return nil
	}

	j := &stepJournal{t: t, file: file}
	e := newEncoder()
	e.header(header)
	j.write(e)
	return j
}

// write adds a frame. After a failure it removes the journal, whose last move would otherwise stay without its end.
func (j *stepJournal) write(e *encoder) {
	if _, err := j.file.Write(e.framed()); err != nil {
		j.t.logger.Debug("cannot write a journal of steps", "err", err)
		j.close(true)
	}
}

func (j *stepJournal) isOpen() bool { return j != nil && j.file != nil }

// close ends the journal. The file stays for the next start unless it is obsolete.
func (j *stepJournal) close(isObsolete bool) {
	if !j.isOpen() {
		return
	}

	_ = j.file.Close() // nothing is buffered
	if isObsolete {
		_ = os.Remove(j.file.Name()) // if this fails, the next start repeats what the records have
	}
	j.file = nil
}

// begun announces a move that carries out some jobs. stampOf returns the stamp that the new path of a job will have.
func (j *stepJournal) begun(proof moveProof, jobs []*stepJob, stampOf func(*stepJob) loop.Stamp) {
	if !j.isOpen() {
		return
	}

	e := newEncoder()
	e.uint(frameBegun)
	e.uint(uint64(proof.kind))
	e.str(proof.staged)
	e.str(string(proof.path))
	e.uint(proof.ino)
	for _, job := range jobs {
		var ancestor *loop.Ancestor
		if job.step.Op != loop.Remove && proof.kind != stagedNameTaken {
			ancestor = new(cmp.Or(job.merge, &job.step).Ancestor(stampOf(job)))
		}
		e.stepUpdate(job, ancestor)
	}
	j.write(e)
}

// beginStep announces the move of a single step, if it has one.
func (j *stepJournal) beginStep(job *stepJob) {
	if job.name == "" {
		return
	}

	proof := moveProof{kind: stagedFileLeft, staged: job.name, ino: job.ino}
	if job.step.Op == loop.Remove || job.step.Op == loop.PutDir {
		proof.kind = stagedNameTaken
	}
	j.begun(proof, []*stepJob{job}, func(*stepJob) loop.Stamp { return loop.Stamp{Ino: job.ino, MTime: job.mtime, Racy: true} })
}

// moved says that the announced move has succeeded.
func (j *stepJournal) moved() {
	if !j.isOpen() {
		return
	}

	e := newEncoder()
	e.uint(frameMoved)
	j.write(e)
}

// ended ends the announced move, and adds those of the jobs that are done.
func (j *stepJournal) ended(jobs ...*stepJob) {
	if !j.isOpen() {
		return
	}

	e := newEncoder()
	e.uint(frameEnded)
	for _, job := range jobs {
		if job.outcome == loop.StepDone {
			e.stepUpdate(job, job.ancestor)
		}
	}
	j.write(e)
}

// opened announces that a directory with a mode becomes writable for a moment.
func (j *stepJournal) opened(dir manifest.Path, mode uint32) {
	if !j.isOpen() {
		return
	}

	e := newEncoder()
	e.uint(frameOpened)
	e.str(string(dir))
	e.uint(uint64(mode))
	j.write(e)
}

// stepUpdate is the ancestor that a step has given its path.
type stepUpdate struct {
	loop.Update
	revision manifest.Revision // of the step
}

func (e *encoder) stepUpdate(job *stepJob, ancestor *loop.Ancestor) {
	e.str(string(job.step.Path))
	e.uint(uint64(job.step.New.Revision))
	e.flag(ancestor != nil)
	if ancestor != nil {
		e.ancestor(*ancestor)
	}
}

// stepUpdates reads the rest of a frame.
func (d *decoder) stepUpdates() (updates []stepUpdate) {
	for len(d.b) > 0 {
		u := stepUpdate{Path: manifest.Path(d.str()), revision: manifest.Revision(d.uint())}
		if d.flag() {
			u.Ancestor = new(d.ancestor())
		}
		updates = append(updates, u)
	}
	return updates
}
