package lineage

import (
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/transport"
)

// note is what one member tells another in a handshake. Its keys are short, because it must fit into a name of ALPN.
type note struct {
	raftstore.Mark      // an entry that the sender knows to be committed
	OnlyVoter      bool `json:"v,omitempty"` // the sender's log has the receiver as the only voter
	Lost           bool `json:"l,omitempty"` // the sender lacks the entry that the receiver has named
	Led            bool `json:"q,omitempty"` // the sender hears a leader
	// What the sender remembers of the receiver's latest run.
	Start        uint64 `json:"s,omitempty"`
	ReachedTerm  uint64 `json:"rt,omitempty"`
	ReachedIndex uint64 `json:"ri,omitempty"`
	Address      uint32 `json:"a,omitempty"` // a checksum
}

// facts describe the node that has received a note.
type facts struct {
	run        transport.Instance
	address    uint32
	onlyVoter  bool // by its own log
	rebuilding bool // it has not caught up since its log was replaced or went back
	lacks      bool // its log does not have the entry of the note
	refused    bool // the sender refuses this run as a copy or an older state
}

// action is what a node does about a note.
type action int

const (
	proceed       action = iota // the verdict of the transport counts
	catchUp                     // the log is only old, so the node keeps it
	rebuild                     // the node may have committed another history, so it gives up its log
	awaitRecovery               // no other node votes, so the sender must begin a new incarnation
	askAgain                    // the node may be a copy whose original still leads
)

// judge decides about a note. The only voter has every committed entry, so a missing one proves that
// its log went back. Any other node may lag, and cannot extend its log without a majority.
func (n note) judge(f facts) action {
	lost := f.lacks && !f.rebuilding
	older := f.run.Start <= n.Start || f.run.Last < n.ReachedIndex || f.run.Term < n.ReachedTerm
	copied := lost && n.OnlyVoter && f.address != n.Address
	switch {
	case copied && f.refused:
		return proceed
	case copied:
		return askAgain
	case lost && n.OnlyVoter:
		return awaitRecovery
	case lost && f.onlyVoter:
		return rebuild
	case f.refused && older && f.address == n.Address: // at another address it is a copy, whose original may return
		return catchUp
	}
	return proceed
}
