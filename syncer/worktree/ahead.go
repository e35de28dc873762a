package worktree

import (
	"errors"
	"os"

	"github.com/gatesync/gatesync/manifest"
)

// RecordsAhead is a record file that is read while the node still reads its log. Open takes it
// over. A nil one has nothing. Safe for concurrent use.
type RecordsAhead struct {
	read chan openRecordFile // has one at most, and is closed then

	done       chan struct{} // closed when the fields below are set
	floor      manifest.Revision
	generation uint64
}

// openRecordFile is an open record file with its content.
type openRecordFile struct {
	records *records
	known   recordState
}

// ReadAhead begins to read a record file. It leaves one that is missing or has any fault to Open.
// The caller must call Close.
func ReadAhead(file, bootID string) *RecordsAhead {
	a := &RecordsAhead{read: make(chan openRecordFile, 1), done: make(chan struct{})}
	go func() {
		defer close(a.done)
		defer close(a.read)
		if _, err := os.Lstat(file); err != nil {
			return
		}
		if r, err := openRecords(file); err == nil {
			if all, err := r.readOrClose(bootID); err == nil {
				a.floor, a.generation = all.known.state.Floor(), all.known.generation
				a.read <- all
			}
		}
	}()
	return a
}

// Floor waits for the file, and returns the newest revision that it knows to be committed. It
// returns 0 if the records belong to another generation of the tree.
func (a *RecordsAhead) Floor(generation uint64) manifest.Revision {
	if a == nil {
		return 0
	}
	if <-a.done; a.generation != generation {
		return 0
	}
	return a.floor
}

// take waits for the file. Only its first caller gets it.
func (a *RecordsAhead) take() (r openRecordFile, ok bool) {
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

func (r *records) readOrClose(bootID string) (openRecordFile, error) {
	known, err := r.load(bootID)
	if err != nil {
		return openRecordFile{}, errors.Join(err, r.close())
	}
	return openRecordFile{r, known}, nil
}

// openRecordFile opens and reads the record file, unless that was done ahead.
func (t *Tree) readRecords() (openRecordFile, error) {
	if r, ok := t.cfg.Ahead.take(); ok {
		return r, nil
	}
	r, err := t.openOrReplace()
	if err != nil {
		return openRecordFile{}, err
	}
	return r.readOrClose(t.cfg.BootID)
}
