package raftstore

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/raftstore/machine"
)

// Peeked is the information that is read from a log before it is opened.
type Peeked struct {
	Format      uint32 // the active format, as far as this node knows
	Authorities machine.Authorities
	// Removed has the ids of the removed members, as far as this node knows.
	Removed map[string]bool
}

// Peek reads the directory of a log that no Store has open, and changes nothing
// in it. It returns a *NewerError if a newer version has written the log in a
// format that this version does not know. It includes the entries after the
// newest snapshot, whether they are committed or not. For a damaged log the error
// is a *DamagedError. A damaged snapshot is ignored.
func Peek(dir string) (Peeked, error) {
	o := machine.NewOutline()
	through, err := outlineSnapshot(o, dir)
	if err != nil {
		return Peeked{}, fmt.Errorf("read the snapshots in %s: %w", dir, err)
	}
	if err := readLog(dir, func(d *disk) error { return outlineLog(o, d, through) }); err != nil {
		return Peeked{}, err
	}
	if o.Format() > machine.MaxFormat {
		return Peeked{}, &machine.NewerError{What: "the log in " + dir, Format: o.Format()}
	}
	return Peeked{Format: o.Format(), Authorities: o.Authorities(), Removed: o.Removed()}, nil
}

// outlineSnapshot reads the header of the newest snapshot that is whole, and
// returns the index of the last entry in it.
func outlineSnapshot(o *machine.Outline, dir string) (through uint64, err error) {
	all, err := snapshotsIn(dir)
	if err != nil || all == nil {
		return 0, err
	}
	if through, isWhole := outlineHead(o, all); isWhole {
		return through, nil
	}

	names, err := all.names()
	if err != nil {
		return 0, err
	}
	for _, name := range names {
		m, in, err := all.openSurely(name)
		if errors.Is(err, machine.ErrSnapshot) {
			continue
		}
		if err != nil {
			return 0, err
		}
		if err = errors.Join(outlineStream(o, in), in.Close()); err != nil {
			return 0, err
		}
		return m.Index, nil
	}
	return 0, nil
}

// outlineHead is outlineSnapshot for a newest snapshot whose header lies in a head that is whole.
func outlineHead(o *machine.Outline, all *snapshots) (through uint64, isWhole bool) {
	newest, err := all.openNewest()
	if err != nil {
		return 0, false
	}
	err = errors.Join(outlineStream(o, bytes.NewReader(newest.verified)), newest.rest.Close())
	return newest.meta.Index, err == nil
}

func outlineStream(o *machine.Outline, in io.Reader) error {
	if _, err := io.CopyN(io.Discard, in, 8); err != nil { // the index, see fsmSnapshot
		return err
	}
	return o.ReadSnapshot(in)
}

// outlineLog reads the entries after the snapshot. The entries before it are in
// the snapshot, and must not be read twice.
func outlineLog(o *machine.Outline, disk *disk, through uint64) error {
	first, last := disk.ends()
	var entry raft.Log
	for i := max(first, 1); i <= last; i++ { // damage counts behind a snapshot, too
		if err := disk.GetLog(i, &entry); err != nil {
			return promised(err)
		}
		if i > through && entry.Type == raft.LogCommand {
			o.Entry(entry.Data)
		}
	}
	return nil
}
