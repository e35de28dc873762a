package raftstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// fsm feeds Raft's committed entries to the machine. Raft calls it from one
// goroutine; a snapshot's Persist and resume may run beside it.
type fsm struct {
	machine  *machine.Machine
	mu       sync.Mutex
	resumed  uint64               // the machine has applied the entries up to this one (resume), and Raft brings them again
	brought  uint64               // index of the newest entry that Raft has brought
	applied  atomic.Uint64        // index of the newest entry that the machine has seen
	restored atomic.Uint64        // index of the snapshot with which the state began
	moved    func(changeset bool) // called after each entry
	ahead    func(uint32)         // called when the log has a format that this version does not know
	// replaced is called when a snapshot contradicts the state that it replaces. It may be nil.
	replaced func(snapshot uint64, lost *machine.Frozen)

	voters        []string      // of the last configuration since the start
	votersChanged atomic.Uint64 // index of the newest entry that is known to have changed them
	ledAlone      sync.Map      // for each former only voter, the index of the entry with which it has shared its vote

	checkpoints checkpoints
	lastMembers atomic.Pointer[memberList]
}

// memberList is the machine's list of members at an entry of the log.
type memberList struct {
	index   uint64
	members []cluster.Member
}

// members returns a copy of the machine's members. Many background tasks ask for them each second,
// so they are collected and sorted once for each entry.
func (f *fsm) members() []cluster.Member {
	index, list := f.applied.Load(), f.lastMembers.Load()
	if list == nil || list.index != index {
		list = &memberList{index, f.machine.Members()}
		f.lastMembers.Store(list)
	}
	return slices.Clone(list.members)
}

// Apply implements raft.FSM; its answer is a *pb.Outcome.
func (f *fsm) Apply(l *raft.Log) any {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.brought = l.Index
	if l.Index <= f.resumed {
		return &pb.Outcome{} // from before the start, so no proposer waits for the outcome
	}
	return f.apply(l)
}

func (f *fsm) apply(l *raft.Log) *pb.Outcome {
	out := f.machine.ApplyEntry(l.Data)
	if n := f.machine.Ahead(); n > 0 {
		f.ahead(n) // the index does not advance, because the machine has stopped
		return out
	}
	f.reached(l.Index, out.GetResult() != nil)
	return out
}

// StoreConfiguration implements raft.ConfigurationStore. The machine needs the
// voters at its own place in the log to judge receipts.
func (f *fsm) StoreConfiguration(index uint64, c raft.Configuration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.brought = index; index > f.resumed {
		f.configure(index, c)
	}
}

func (f *fsm) configure(index uint64, c raft.Configuration) {
	voting := lists.Filter(c.Servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter })
	voters := lists.Map(voting, func(s raft.Server) string { return string(s.ID) })
	if f.voters != nil && !slices.Equal(f.voters, voters) {
		f.votersChanged.Store(index)
	}
	if before := f.machine.Voters(); len(before) == 1 && !slices.Equal(before, voters) {
		f.ledAlone.Store(cluster.NodeID(before[0]), index)
	}
	f.voters = slices.Clone(voters)
	f.machine.SetVoters(voters)
	f.reached(index, false)
}

func (f *fsm) reached(index uint64, changeset bool) {
	f.checkpoints.add(index, f.machine, changeset)
	f.applied.Store(index)
	f.moved(changeset)
}

// Snapshot implements raft.FSM. It is quick: Apply waits for it.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if n := f.machine.Ahead(); n > 0 {
		return nil, &machine.NewerError{What: "the cluster's log", Format: n}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.brought < f.applied.Load() {
		return nil, errors.New("the machine is ahead of Raft, which has just started")
	}
	return &fsmSnapshot{index: f.applied.Load(), frozen: f.machine.Freeze()}, nil
}

// Restore implements raft.FSM.
func (f *fsm) Restore(in io.ReadCloser) error {
	defer func() { _ = in.Close() }()
	f.mu.Lock()
	defer f.mu.Unlock()
	var index [8]byte
	if _, err := io.ReadFull(in, index[:]); err != nil {
		return fmt.Errorf("%w: %w", machine.ErrSnapshot, err)
	}
	revision, files := f.machine.FilesDigest()
	before := f.machine.Freeze()
	if err := f.machine.Restore(in); err != nil {
		if newer, ok := errors.AsType[*machine.NewerError](err); ok {
			f.ahead(newer.Format)
		}
		return err
	}
	f.resumed, f.brought = 0, binary.BigEndian.Uint64(index[:])
	isLater := f.brought >= f.applied.Load()
	lacksDecision := isLater && f.machine.Decisions().Lacks(before.Machine().Decisions())
	if f.replaced != nil && (lacksDecision || revision > 0 && f.contradicts(revision, files)) {
		f.replaced(f.brought, before)
	}
	f.restored.Store(f.brought)
	f.checkpoints.forget()
	f.reached(f.brought, false)
	return nil
}

// contradicts reports whether the snapshot that was just restored has another past than the
// state before it, which had a revision with these files.
func (f *fsm) contradicts(revision manifest.Revision, files machine.FilesDigest) bool {
	now, _ := f.machine.FilesDigest()
	if f.brought < f.applied.Load() { // Raft brings the entries after the snapshot again
		before, known := f.checkpoints.at(f.brought)
		var restored checkpoints
		restored.add(f.brought, f.machine, false)
		return known && before != restored.newest()
	}
	then, known := f.machine.FilesDigestAt(revision)
	return now < revision || known && then != files
}

// fsmSnapshot is the index of the newest entry in it, then the machine's snapshot.
type fsmSnapshot struct {
	index  uint64
	frozen io.WriterTo
}

// Persist implements raft.FSMSnapshot.
func (s *fsmSnapshot) Persist(sink raft.SnapshotSink) error {
	_, err := sink.Write(binary.BigEndian.AppendUint64(nil, s.index))
	if err == nil {
		_, err = s.frozen.WriteTo(sink)
	}
	if err != nil {
		_ = sink.Cancel()
		return fmt.Errorf("write the snapshot: %w", err)
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (s *fsmSnapshot) Release() {}
