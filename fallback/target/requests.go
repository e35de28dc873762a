package target

import (
	"fmt"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
)

// Change is a path that a push has changed, or that a dry run would change.
type Change struct {
	Path manifest.Path
	What string        // WhatAdd, WhatChange or WhatDelete
	Kind manifest.Kind // of the new entry, or of the deleted one
	Size int64
	Link string // the target of a new symlink
	// With WhatChange, these say what differs from the old entry.
	NewKind, NewContent, NewSize, NewMode bool
}

// changeOf describes a step for the report.
func changeOf(st loop.Step) *pb.PushChange {
	old, e := st.Expect.Entry, st.New.Entry
	c := &pb.PushChange{Path: []byte(st.Path), What: verb(st), Kind: uint32(e.Kind), Size: e.Size, Link: []byte(e.Target)}
	switch c.GetWhat() {
	case WhatDelete:
		c.Kind, c.Size = uint32(old.Kind), old.Size
	case WhatChange:
		c.NewKind, c.NewContent = old.Kind != e.Kind, old.Digest != e.Digest
		c.NewSize, c.NewMode = old.Size != e.Size, old.Mode != e.Mode
	}
	return c
}

// takeChanges reads the changes in a part of the report.
func (s *Summary) takeChanges(m *pb.PushReport) error {
	for _, c := range m.GetChanges() {
		path, err := manifest.ParsePath(string(c.GetPath()))
		if err != nil {
			return fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		s.Changes = append(s.Changes, Change{
			Path: path, What: printable(c.GetWhat()), Kind: manifest.Kind(c.GetKind()), Size: c.GetSize(), Link: string(c.GetLink()),
			NewKind: c.GetNewKind(), NewContent: c.GetNewContent(), NewSize: c.GetNewSize(), NewMode: c.GetNewMode(),
		})
	}
	return nil
}
