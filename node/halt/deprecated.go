package halt

import (
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/members"
	"github.com/gatesync/gatesync/node/peers"
	"github.com/gatesync/gatesync/raftstore"
)

// NewLife is the former name of NewIncarnationGuard.
//
// Deprecated: Use NewIncarnationGuard.
func NewLife(file datadir.NodeFile, atStart raftstore.Peeked, m *members.Members, book *peers.Book) *IncarnationGuard {
	return NewIncarnationGuard(file, atStart, m, book)
}
