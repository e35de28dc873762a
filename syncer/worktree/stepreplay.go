package worktree

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file records at a start what the last run has placed and not recorded. Without that, a user's later deletion or undo
// would look like a step that is still due, and a later edit like a conflict.

// journaledSteps is the content of one journal of steps.
type journaledSteps struct {
	header journalHeader
	done   []stepUpdate

	// Of the step during which the run has ended.
	proof  moveProof
	begun  []stepUpdate
	opened map[manifest.Path]uint32 // the modes of the directories that may still be writable
}

// decodeSteps returns the zero value for a damaged journal.
func decodeSteps(content []byte) (s journaledSteps) {
	s.opened = map[manifest.Path]uint32{}
	for i, d := range splitFrames(content) {
		if i == 0 {
			s.header = d.header()
		} else {
			s.takeFrame(d)
		}
		if d.end("journal") != nil {
			return journaledSteps{}
		}
	}
	return s
}

func (s *journaledSteps) takeFrame(d *decoder) {
	switch d.uint() {
	case frameBegun:
		s.proof = moveProof{kind: proofKind(d.upTo(uint64(oldNameLeft))), staged: d.str(), path: manifest.Path(d.str()), ino: d.uint()}
		s.begun = d.stepUpdates()
		return
	case frameOpened:
		dir := manifest.Path(d.str())
		s.opened[dir] = uint32(d.uint())
		return
	case frameMoved:
		s.done = append(s.done, s.begun...)
	case frameEnded:
		s.done = append(s.done, d.stepUpdates()...)
	default:
		d.fail()
	}

	s.proof, s.begun = moveProof{}, nil
	clear(s.opened)
}

// holdsIn reports whether the move was made.
func (p moveProof) holdsIn(root vfs.FS) bool {
	switch p.kind {
	case stagedFileLeft:
		st, err := root.StatStaged(p.staged)
		return isGone(err) || err == nil && st.Ino != p.ino
	case stagedFolderLeft:
		_, err := root.StatStaged(p.staged)
		_, errOfTop := root.InFolder(p.staged, p.path).Lstat(p.path)
		return err == nil && isGone(errOfTop)
	case stagedNameTaken:
		_, err := root.StatStaged(p.staged)
		return err == nil
	case oldNameLeft:
		_, err := root.Lstat(p.path)
		return isGone(err)
	}
	return false
}

// updatesIn returns the updates of all steps that were carried out.
func (s journaledSteps) updatesIn(root vfs.FS) []stepUpdate {
	if !s.proof.holdsIn(root) {
		return s.done
	}

	// The last step may have yet to give its file an owner, which must not count as an edit. The loop completes that step.
	isAsMoved := func(u stepUpdate) bool {
		st, err := root.Lstat(u.Path)
		if u.Ancestor == nil || err != nil {
			return false
		}
		return st.Ino == u.Ancestor.Stamp.Ino && (st.Kind == manifest.Dir || st.MTime == u.Ancestor.Stamp.MTime)
	}
	return slices.Concat(s.done, slices.DeleteFunc(s.begun, isAsMoved))
}

// closeDirs gives directories their modes back, unless a user has chosen others since.
func (s journaledSteps) closeDirs(root vfs.FS) (err error) {
	for dir, mode := range s.opened {
		st, errOfStat := root.Lstat(dir)
		isOpen := errOfStat == nil && st.Mode != mode && st.Mode&^ownerAccess == mode&^ownerAccess
		if isOpen && st.Kind == manifest.Dir {
			err = errors.Join(err, root.Chmod(dir, st, mode))
		}
	}
	return err
}

// findStepJournals lists the journals that earlier runs have left. They are void if the records have forgotten the disk since.
func (t *Tree) findStepJournals(known loop.State) (err error) {
	t.leftJournals, err = vfs.GlobDir(filepath.Dir(t.cfg.Records), filepath.Base(t.cfg.Records)+stepsInfix+"*")
	if err != nil || knowsDisk(known) {
		return err
	}
	return t.dropStepJournals()
}

// replaySteps records the steps of the journals from earlier runs, and removes these.
// It must run before the staging directory is cleaned, which has the proofs.
func (t *Tree) replaySteps(root vfs.FS) error {
	var updates []stepUpdate
	for _, file := range t.leftJournals {
		content, _ := os.ReadFile(file) // then it has no header
		steps := decodeSteps(content)
		if !t.isContinuedBy(steps.header) {
			continue
		}

		if err := steps.closeDirs(root); err != nil {
			t.logger.Warn("cannot make a directory read-only again", "err", err)
		}
		updates = append(updates, steps.updatesIn(root)...)
	}

	if err := t.recordReplayed(root, updates); err != nil {
		return fmt.Errorf("record the last steps before this start: %w", err)
	}
	return t.dropStepJournals()
}

// recordReplayed flushes the paths of some updates, and saves those that the records are not past.
func (t *Tree) recordReplayed(root vfs.FS, updates []stepUpdate) error {
	if len(updates) == 0 {
		return nil
	}

	files, dirs := map[manifest.Path]error{}, map[manifest.Path]error{}
	for _, u := range updates {
		dirs[u.Path.Dir()] = nil
		if u.Ancestor != nil && u.Ancestor.Entry.HasContent() {
			files[u.Path] = nil
		}
	}
	errOfAll := syncPaths(root, files, dirs)

	t.hasReplayed = true
	return t.records.db.Update(func(tx *sealed.Tx) error {
		reached, err := tx.Bucket(bucketMeta).Get([]byte(metaReached))
		if err != nil {
			return err
		}

		var job Job
		for _, u := range updates {
			recorded, err := readRecord(tx.Bucket(bucketAncestor), string(u.Path), decodeAncestor)
			if err != nil {
				return err
			}
			isFlushed := errors.Join(errOfAll, files[u.Path], dirs[u.Path.Dir()]) == nil
			isOfThisLog := u.revision <= revisionOf(reached) // a node that gives its log up resets that value
			if !isFlushed || !isOfThisLog || recorded.Revision > u.revision {
				continue
			}

			job.Updates = append(job.Updates, u.Update)
			if u.Ancestor == nil {
				job.removals = append(job.removals, removal{u.Path, u.revision})
			}
		}
		return job.write(tx)
	})
}

// dropStepJournals removes the journals of earlier runs.
func (t *Tree) dropStepJournals() (err error) {
	for _, file := range t.leftJournals {
		err = errors.Join(err, os.Remove(file))
	}
	t.leftJournals = nil
	return err
}

// knowsDisk reports whether some records say anything about the files in the tree.
func knowsDisk(st loop.State) bool { return !st.Joiner || st.Begun }
