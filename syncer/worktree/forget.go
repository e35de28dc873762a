package worktree

import (
	"errors"
	"io/fs"
	"os"

	"github.com/gatesync/gatesync/sealed"
)

// ForgetAgreement makes a record file say nothing about the disk any more, because the log that
// it refers to was not the cluster's. The next Open compares all files with the log, and keeps
// those that the log does not have as conflicts. No Tree may have the file open.
func ForgetAgreement(file string) error {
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
	err = r.db.Update(func(tx *sealed.Tx) error { return forgetAll(tx, true) })
	return errors.Join(err, r.close())
}
