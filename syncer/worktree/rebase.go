package worktree

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/syncer/loop"
)

// ErrNoRecords means that a record file is missing or damaged.
var ErrNoRecords = errors.New("the tree has no records")

// Rebase makes a record file refer to the cluster's log, after the node has given up its own, and adds saved copies in the
// same step. It may be repeated. The content of the copies must be flushed, and no Tree may have the file open.
func Rebase(file string, to loop.Rebase, copies []loop.Keep, now time.Time) (err error) {
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
		return ErrNoRecords
	}
	r, err := openRecords(file)
	if errors.Is(err, sealed.ErrDamaged) {
		return ErrNoRecords // Open replaces it, and holds all differences
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()

	known, err := r.load("")
	if err != nil {
		return err
	}

	var job Job
	for _, c := range copies {
		job.conflicts = append(job.conflicts, newConflict(c.Path, c.Aside.Lost, c.Aside.Winner, c.Aside.Why, now))
	}

	moved := to.Of(known.state)
	return r.db.Update(func(tx *sealed.Tx) error {
		w := recordWriter{err: job.write(tx)}
		if moved == nil {
			return w.err
		}

		for p, a := range moved.Ancestors {
			w.set(tx.Bucket(bucketAncestor), string(p), encodeAncestor(a))
		}
		for p, n := range moved.Notes {
			w.set(tx.Bucket(bucketNotes), keyOfNote(p), encodeNote(n))
		}

		meta := tx.Bucket(bucketMeta)
		w.set(meta, metaFollowed, binary.BigEndian.AppendUint64(nil, uint64(moved.Followed)))
		w.set(meta, metaReached, nil)
		w.set(meta, metaRemoved, nil)
		w.set(meta, metaUpgraded, nil)
		return w.err
	})
}
