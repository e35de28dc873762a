package worktree

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
	"github.com/gatesync/gatesync/syncer/tempname"
)

// This file saves edits that were read and not committed as conflicts when their directory is gone.

const (
	// metaWaiting and a path are the key of an edit that waits. These keys are in bucketMeta, because
	// earlier versions take a file with another bucket for damaged.
	metaWaiting = "waiting/"

	whyStranded = "it was not committed yet when the tree's directory was lost or replaced"
)

type edits = map[manifest.Path]manifest.Entry

// RecordWaiting replaces the recorded edits that wait for their commit with the result of list.
// Their content must be in the blob store. One call may run at a time.
func (t *Tree) RecordWaiting(list func(before map[manifest.Path]manifest.Entry) map[manifest.Path]manifest.Entry) error {
	before, err := view(t.records, readWaiting)
	if err != nil {
		return err
	}
	now := list(before)
	if maps.Equal(before, now) {
		return nil
	}
	if err := t.cfg.Blobs.Flush(); err != nil {
		return err
	}
	return t.records.db.Update(func(tx *sealed.Tx) error { return writeWaiting(tx, before, now) })
}

func readWaiting(tx *sealed.Tx) (edits, error) {
	found := edits{}
	return found, eachByPath(tx.Bucket(bucketMeta), metaWaiting, decodeNote, func(p manifest.Path, n loop.Note) { found[p] = n.Entry })
}

func clearWaiting(tx *sealed.Tx) error {
	before, err := readWaiting(tx)
	if err != nil {
		return err
	}
	return writeWaiting(tx, before, nil)
}

// writeWaiting replaces the recorded edits, which the caller has read.
func writeWaiting(tx *sealed.Tx, before, now edits) error {
	values := map[string][]byte{}
	for p := range before {
		if _, stays := now[p]; !stays {
			values[metaWaiting+string(p)] = nil
		}
	}
	for p, e := range now {
		if e != before[p] {
			values[metaWaiting+string(p)] = encodeNote(loop.Note{Entry: e})
		}
	}
	return putAll(tx.Bucket(bucketMeta), values)
}

// readUncommitted returns the files and links that wait or are held, and differ from their ancestors.
// The unsaved notes replace those in the records.
func readUncommitted(tx *sealed.Tx, unsaved []loop.Remember) (edits, error) {
	found, err := readWaiting(tx)
	if err != nil {
		return nil, err
	}
	notes := map[manifest.Path]*loop.Note{}
	err = eachByPath(tx.Bucket(bucketNotes), "", decodeNote, func(p manifest.Path, n loop.Note) { notes[p] = &n })
	for _, r := range unsaved {
		notes[r.Path] = r.Note
	}
	noEdits := []loop.Guard{loop.GuardUnfit, loop.GuardRejected, loop.GuardVersion, loop.GuardLeft}
	for p, n := range notes {
		if _, newer := found[p]; !newer && n != nil && n.Entry.IsLeaf() && !slices.Contains(noEdits, n.Guard) {
			found[p] = n.Entry
		}
	}
	maps.DeleteFunc(found, func(p manifest.Path, e manifest.Entry) bool {
		a, readErr := readRecord(tx.Bucket(bucketAncestor), string(p), decodeAncestor)
		err = errors.Join(err, readErr)
		return !a.Entry.Absent() && a.Entry.SameContent(e)
	})
	return found, err
}

// saveStranded saves edits as conflicts, unless the history has them. It returns those that it has saved.
func (t *Tree) saveStranded(stranded edits) (saved []Conflict, err error) {
	for p, e := range stranded {
		if !t.inHistory(p, e) && (!e.HasContent() || t.cfg.Blobs.Has(e.Digest)) {
			saved = append(saved, newConflict(p, e, 0, repair.Lost(whyStranded), t.cfg.Now()))
		}
	}
	if len(saved) == 0 {
		return nil, nil
	}
	if err = t.cfg.Blobs.Flush(); err == nil {
		err = t.records.db.Update(Job{conflicts: saved}.write)
	}
	if err != nil {
		return nil, fmt.Errorf("make saved copies of the former directory's edits: %w", err)
	}
	t.logger.Warn("uncommitted edits of the former directory become saved copies: see `gatesync conflicts`", "count", len(saved))
	return saved, nil
}

// SaveEditsOf saves the uncommitted edits of a directory that the tree has left as conflicts, without
// touching that directory. file has its records, in which they count as read afterwards. No Copy may have it open.
func (t *Tree) SaveEditsOf(file string) error {
	return changeClosedRecords(file, func(tx *sealed.Tx) error {
		stranded, err := readUncommitted(tx, nil)
		if err != nil {
			return err
		}
		saved, err := t.saveStranded(stranded)
		var w recordWriter
		for _, c := range saved {
			w.set(tx.Bucket(bucketAncestor), string(c.Path), encodeAncestor(loop.Ancestor{Entry: c.Lost, Stamp: loop.Stamp{Racy: true}}))
		}
		return errors.Join(err, w.err, clearWaiting(tx))
	})
}

// prepareRoot runs before a root is used. If that is another opening than before, the uncommitted edits
// that it lacks become conflicts, unless their writer has replaced them.
func (t *Tree) prepareRoot(ctx context.Context, root vfs.FS, change rootChange) error {
	other := change != sameOpening
	if other {
		unsaved := t.persister.unsavedNotes() // first, so that a note that is saved meanwhile is in one of the two
		stranded, err := view(t.records, func(tx *sealed.Tx) (edits, error) { return readUncommitted(tx, unsaved) })
		if err != nil {
			return err
		}
		maps.DeleteFunc(stranded, func(p manifest.Path, e manifest.Entry) bool {
			return t.hasContent(ctx, root, p, e) || change == remounted && t.wasWrittenOver(ctx, root, p, e)
		})
		if _, err := t.saveStranded(stranded); err != nil {
			return err
		}
	}
	if !other && len(t.leftJournals) > 0 {
		if err := t.replaySteps(root); err != nil {
			return err
		}
	}
	return t.recoverStaging(ctx, root, other)
}

// wasWrittenOver reports whether a program has replaced an edit in the directory that had it. A file system
// that was mounted again may also have lost the edit, but then its path is missing, older, or as it was agreed on.
func (t *Tree) wasWrittenOver(ctx context.Context, root vfs.FS, p manifest.Path, edit manifest.Entry) bool {
	st, err := root.Lstat(p)
	if errors.Is(err, fs.ErrNotExist) {
		return tempname.Is(p) // it has got its final name
	}
	if err != nil || edit.MTime == 0 || st.MTime <= edit.MTime {
		return false
	}

	agreed, err := view(t.records, func(tx *sealed.Tx) (loop.Ancestor, error) {
		return readRecord(tx.Bucket(bucketAncestor), string(p), decodeAncestor)
	})
	if err != nil {
		return false
	}
	isAgreed, err := t.compareContent(ctx, root, p, agreed.Entry)
	return err == nil && !isAgreed // `cp -p` gives an edit an older time than the file that it replaces
}

// hasContent reports whether a path can be read, and has the content of a file or the target of a link.
func (t *Tree) hasContent(ctx context.Context, root vfs.FS, p manifest.Path, e manifest.Entry) bool {
	same, err := t.compareContent(ctx, root, p, e)
	return err == nil && same
}

// compareContent is hasContent, with an error for a path that cannot be read.
func (t *Tree) compareContent(ctx context.Context, root vfs.FS, p manifest.Path, e manifest.Entry) (same bool, err error) {
	st, err := root.Lstat(p)
	if err != nil || st.Kind != e.Kind {
		return false, err
	}
	if e.Kind == manifest.Symlink {
		target, err := root.Readlink(p)
		return err == nil && t.sameLink(root, p, target, e), err
	}
	f, err := root.OpenFresh(p)
	if err != nil {
		return false, err
	}
	defer f.Close()
	ref, err := Digester{}.Put(newWatchedReader(ctx, f, st, nil))
	return ref == e.Blob(), err
}
