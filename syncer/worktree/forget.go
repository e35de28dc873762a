package worktree

import (
	"errors"
	"io/fs"
	"os"

	"github.com/gatesync/gatesync/internal/store/sealed"
)

// ForgetAgreement makes a record file say nothing about the disk any more, because the log that
// it refers to was not the cluster's. The next Open compares all files with the log, and keeps
// those that the log does not have as conflicts. No Tree may have the file open.
func ForgetAgreement(file string) error {
	return changeClosedRecords(file, func(tx *sealed.Tx) error { return forgetAll(tx, true) })
}

// ForgetDirectory makes a record file say nothing about any directory. The next Open takes the
// directory that it finds as a joiner does: it fills in missing files and holds additional ones.
// Conflicts are kept. No Tree may have the file open.
func ForgetDirectory(file string) error {
	return changeClosedRecords(file, func(tx *sealed.Tx) error {
		meta := map[string][]byte{metaRooted: nil, metaMarker: nil, metaPlace: nil, metaLost: nil}
		if tx.Bucket(bucketPlan).Last() != nil {
			meta[metaUnplanned] = []byte{1}
		}
		return errors.Join(
			forgetAll(tx, false), clearBucket(tx.Bucket(bucketNotes)), clearBucket(tx.Bucket(bucketPlan)), putAll(tx.Bucket(bucketMeta), meta),
		)
	})
}

// NoteOutside saves in a record file that its node has been outside the cluster. The next Open takes no difference for
// an edit. An older version holds all of them. No Tree may have the file open.
func NoteOutside(file string) error {
	return changeClosedRecords(file, func(tx *sealed.Tx) error {
		return putAll(tx.Bucket(bucketMeta), map[string][]byte{metaClosed: {1}, metaOutside: {1}})
	})
}

func changeClosedRecords(file string, change func(*sealed.Tx) error) error {
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	r, err := openRecords(file)
	if errors.Is(err, sealed.ErrDamaged) {
		return nil // Open replaces it, and holds all differences
	}
	if err != nil {
		return err
	}
	err = r.db.Update(change)
	return errors.Join(err, r.close())
}
