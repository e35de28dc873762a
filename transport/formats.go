package transport

import (
	"fmt"

	"github.com/gatesync/gatesync/transport/minversion"
)

// Formats has the formats of the log that this node understands. Package
// raftstore knows their meaning. This package only refuses connections between
// nodes that do not understand each other.
type Formats struct {
	Knows    uint32        // the newest one that this node understands; 0: the caller does not use the log
	Oldest   uint32        // a node that does not understand this one is refused, whichever is active
	Active   func() uint32 // the active format of the cluster, as known here
	Outdated func(error)   // called when another member reports an active format that is newer than Knows
}

// FormatError reports that one end does not understand the log of the other.
type FormatError struct {
	Addr          string
	Theirs        bool   // the peer is too old, not this node
	Knows, Active uint32 // the newest format that the older end understands, and the active one
}

func (e *FormatError) Error() string {
	if e.Theirs {
		return fmt.Sprintf("the node at %s runs a gatesync that is too old: the cluster's log is of format %d, it knows formats up to %d: install the version that the other members run there", e.Addr, e.Active, e.Knows)
	}
	return fmt.Sprintf("the cluster's log is of format %d, says the member at %s, and this gatesync knows formats up to %d: install the version that the other members run, then start this node again; nothing was changed", e.Active, e.Addr, e.Knows)
}

// judge refuses a server if one of the two nodes does not understand the log of
// the other. A server that sends no formats is accepted.
func (f Formats) judge(addr string, g greeting) error {
	if f.Knows == 0 || g.Knows == 0 {
		return nil
	}
	if g.Knows < f.Oldest {
		return tooOldMember(addr)
	}
	if g.Active > f.Knows {
		err := &FormatError{Addr: addr, Knows: f.Knows, Active: g.Active}
		f.Outdated(err)
		return err
	}
	if active := f.Active(); active > g.Knows {
		return &FormatError{Addr: addr, Theirs: true, Knows: g.Knows, Active: active}
	}
	return nil
}

func tooOldMember(addr string) error {
	return &minversion.Error{Who: "the node at " + addr, Advice: minversion.ClusterAdvice}
}
