package machine

import (
	"io"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Outline collects what a node must know of its log before it opens it: the
// active format, the CAs and the removed members. It reads the header of a
// snapshot and the entries behind it, and applies none of them. Entries count
// whether they are committed or not. An Outline is not safe for concurrent use.
type Outline struct{ state }

// NewOutline returns the outline of an empty log.
func NewOutline() *Outline { return &Outline{state: newState()} }

// ReadSnapshot takes over the header of a snapshot, in place of everything that
// was read before.
func (o *Outline) ReadSnapshot(in io.Reader) error {
	first, err := newSnapshotReader(in).next()
	if err != nil {
		return err
	}
	h := first.GetHeader()
	o.state = newState()
	o.format = h.GetFormat()
	o.identity, o.also = h.GetCluster(), h.GetAlsoTrusted()
	o.removed = lists.Set(h.GetRemoved())
	return nil
}

// Format returns the active format. It may be newer than MaxFormat.
func (o *Outline) Format() uint32 { return o.format }

// Authorities returns the CAs of the cluster.
func (o *Outline) Authorities() Authorities { return o.authorities() }

// Removed returns the ids of the removed members.
func (o *Outline) Removed() map[string]bool { return o.removed }

// Entry adds one command of the log to the outline. Most entries are irrelevant to it and are not
// decoded.
func (o *Outline) Entry(data []byte) {
	if !outlined(data) {
		return
	}
	cmd := new(pb.Command)
	if proto.Unmarshal(data, cmd) != nil {
		return
	}
	// The format that SetFormat asks for does not count, because the machine may
	// have refused it. After an accepted SetFormat the leader writes a command in
	// the new format.
	o.format = max(o.format, cmd.GetFormat())
	switch do := cmd.GetDo().(type) {
	case *pb.Command_RemoveMember:
		o.removed[do.RemoveMember.GetId()] = true // for good: an id never comes back
	case *pb.Command_InitCluster:
		o.initCluster(do.InitCluster)
	case *pb.Command_PutAuthority:
		o.putAuthority(do.PutAuthority)
	case *pb.Command_UseAuthority:
		o.useAuthority(do.UseAuthority)
	case *pb.Command_DropAuthority:
		o.dropAuthority(do.DropAuthority)
	}
}

// outlined reports whether an entry has one of the fields of Command that Entry
// reads, or a format that this version does not know.
func outlined(data []byte) bool {
	for len(data) > 0 {
		num, kind, n := protowire.ConsumeTag(data)
		if n < 0 {
			return false
		}
		data = data[n:]
		switch num {
		case 12, 16, 41, 42, 43: // RemoveMember, InitCluster and those of authorities
			return true
		case 1:
			if v, n := protowire.ConsumeVarint(data); kind == protowire.VarintType && n > 0 && v > MaxFormat {
				return true
			}
		}
		if n = protowire.ConsumeFieldValue(num, kind, data); n < 0 {
			return false
		}
		data = data[n:]
	}
	return false
}
