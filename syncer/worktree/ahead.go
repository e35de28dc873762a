package worktree

import (
	"errors"
	"os"
)

// RecordsAhead is a record file that is read while the node still reads its log. Open takes it
// over. A nil one has nothing. Safe for concurrent use.
type RecordsAhead struct {
	read chan readRecords // has one at most, and is closed then
}

// readRecords is an open record file with what it holds.
type readRecords struct {
	records *records
	known   loaded
}

// ReadAhead begins to read a record file. It leaves one that is missing or has any fault to Open.
// The caller must call Close.
func ReadAhead(file, bootID string) *RecordsAhead {
	a := &RecordsAhead{read: make(chan readRecords, 1)}
	go func() {
		defer close(a.read)
		if _, err := os.Lstat(file); err != nil {
			return
		}
		if r, err := openRecords(file); err == nil {
			if all, err := r.readOrClose(bootID); err == nil {
				a.read <- all
			}
		}
	}()
	return a
}

// take waits for the file. Only its first caller gets it.
func (a *RecordsAhead) take() (r readRecords, ok bool) {
	if a != nil {
		r, ok = <-a.read
	}
	return r, ok
}

// Close closes the file, unless Open has taken it.
func (a *RecordsAhead) Close() error {
	if r, ok := a.take(); ok {
		return r.records.close()
	}
	return nil
}

func (r *records) readOrClose(bootID string) (readRecords, error) {
	known, err := r.load(bootID)
	if err != nil {
		return readRecords{}, errors.Join(err, r.close())
	}
	return readRecords{r, known}, nil
}

// readRecords opens and reads the record file, unless that was done ahead.
func (t *Tree) readRecords() (readRecords, error) {
	if r, ok := t.cfg.Ahead.take(); ok {
		return r, nil
	}
	r, err := t.openOrReplace()
	if err != nil {
		return readRecords{}, err
	}
	return r.readOrClose(t.cfg.BootID)
}
