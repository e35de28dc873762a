package worktree

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
)

// sentSuffix is added to the name of the record file.
const sentSuffix = ".sent"

// maxSent is how many proposals the journal has. With these it fits into one page, so a kill cannot tear its write.
const maxSent = 256

// sentJournal has the times of the last proposals from this directory. A commit has the time of its proposal,
// so the next run recognizes it (loop.State.Sent). Safe for concurrent use.
type sentJournal struct {
	mu     sync.Mutex
	origin string
	times  []int64 // the oldest first
}

// NoteProposal records the time of a changeset with edits of this directory. Call it before the changeset is proposed.
func (t *Tree) NoteProposal(time int64) {
	j := &t.sent
	j.mu.Lock()
	defer j.mu.Unlock()

	header, keepsJournals := t.journalHeader()
	if !keepsJournals {
		return
	}
	if j.origin != header.origin {
		j.origin, j.times = header.origin, nil
	}
	j.times = append(j.times, time)
	j.times = j.times[max(0, len(j.times)-maxSent):]

	e := newEncoder()
	e.header(header)
	for _, sent := range j.times {
		e.int(sent)
	}
	if err := overwriteStart(t.cfg.Records+sentSuffix, e.framed()); err != nil {
		t.logger.Debug("cannot write the journal of proposals", "err", err)
	}
}

// overwriteStart replaces the first bytes of a file. It does not truncate, because a kill would then leave an empty file.
func overwriteStart(file string, content []byte) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Close())
}

// readSent returns the times of the proposals that earlier runs have made from this directory. It removes a void journal,
// which could become valid again as the version of the records grows.
func (t *Tree) readSent(isDiskKnown bool) ([]int64, error) {
	file := t.cfg.Records + sentSuffix
	content, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	header, times := decodeSent(content)
	if !isDiskKnown || !t.isContinuedBy(header) {
		return nil, os.Remove(file)
	}
	t.sent.origin, t.sent.times = header.origin, times
	return slices.Clone(times), nil
}

// decodeSent returns zero values for a damaged journal.
func decodeSent(content []byte) (header journalHeader, times []int64) {
	frames := splitFrames(content)
	if len(frames) == 0 {
		return journalHeader{}, nil
	}

	d := frames[0]
	header = d.header()
	for len(d.b) > 0 {
		times = append(times, d.int())
	}
	if d.err != nil {
		return journalHeader{}, nil
	}
	return header, times
}
