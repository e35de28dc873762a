package lineage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/peers"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/transport"
)

// SurveyDelay is how long a node listens for a member with a longer log before it recovers the cluster.
// The cluster may also have grown while this node was offline.
const SurveyDelay = 3 * time.Second

// ledTTL is how long a note counts as evidence of a leader.
const ledTTL = 10 * time.Second

// RestoredError stops a node whose log went back. After Prepare the members accept it again.
type RestoredError struct {
	by        cluster.NodeID
	note      note
	forked    bool
	onlyVoter bool
}

func (e *RestoredError) Error() string {
	return fmt.Sprintf("this node's data directory was restored from an older state (says %s)", e.by)
}

// Prepare changes the data directory of the stopped node. It raises the counters last, so that the
// members refuse the node again after a crash in between.
func (e *RestoredError) Prepare(d datadir.Dir) (err error) {
	lock, err := d.LockWhenFree()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	f, err := d.ReadNode()
	if err != nil {
		return err
	}
	floor, abandon := e.note.Mark, ""
	if e.forked {
		abandon = e.Error()
	} else if e.onlyVoter {
		floor = raftstore.Mark{} // it has lost no entry, and no other node can lead
	}
	if err := raftstore.MarkRestored(d.Raft(), e.note.ReachedTerm, floor, abandon); err != nil {
		return err
	}
	f.Starts, f.AbandonedLast = max(f.Starts, e.note.Start), max(f.AbandonedLast, e.note.ReachedIndex)
	return d.WriteNode(f)
}

// VoterRestoredError stops a node that has committed entries which the only voter has lost.
type VoterRestoredError struct{ Voter cluster.NodeID }

func (e *VoterRestoredError) Error() string {
	return fmt.Sprintf("the only voter %s was restored from an older state, so the cluster continues with this node's log", e.Voter)
}

// Guard writes and judges the notes of one run. Set the exported fields before any call.
type Guard struct {
	Self      cluster.NodeID
	Address   string
	Instance  transport.Instance
	Log       *raftstore.Store
	Instances *transport.Instances
	Book      *peers.Book
	Member    func(cluster.NodeID) bool
	Observes  func() bool
	Visit     bool // the node runs for one command, so it only refuses

	restored  atomic.Pointer[RestoredError]
	recovered atomic.Pointer[transport.IncarnationError]
	led       atomic.Pointer[time.Time] // when a node other than the only voter last said that it hears a leader
	lostTo    sync.Map                  // the ids of the members whose entry this node lacks
	lostBy    sync.Map                  // the ids of the members that lack this node's entry
}

func checksum(address string) uint32 { return crc32.ChecksumIEEE([]byte(address)) }

// onlyVoter returns the voter if the log has exactly one, and the other servers of Raft.
func (g *Guard) onlyVoter() (voter cluster.NodeID, others []cluster.NodeID) {
	servers, err := g.Log.Servers()
	if err != nil {
		return "", nil
	}
	for _, s := range servers {
		switch {
		case s.Role != cluster.Voter:
			others = append(others, s.ID)
		case voter != "":
			return "", nil
		default:
			voter = s.ID
		}
	}
	return voter, others
}

// Tell returns the note for a member. An observer has none, because it cannot continue the cluster.
func (g *Guard) Tell(peer cluster.NodeID) string {
	if peer == g.Self || g.Observes() {
		return ""
	}
	var n note
	if k := g.Instances.Export()[peer]; k.Incarnation == g.Instance.Incarnation {
		n.Start, n.ReachedTerm, n.ReachedIndex = k.Start, k.ReachedTerm, k.ReachedIndex
	}
	for _, m := range g.Book.Members() {
		if m.ID == peer {
			n.Address = checksum(m.Address)
		}
	}
	voter, _ := g.onlyVoter()
	shared := uint64(math.MaxUint64)
	if voter == g.Self { // this node may be the restored one, so the entries that it has committed alone prove nothing
		shared = n.ReachedIndex
	}
	n.Mark, n.OnlyVoter = g.Log.Mark(shared), voter == peer && !g.Log.Rebuilding()
	n.Lost, n.Led = g.AwaitsRecoveryBy(peer), g.Log.Quorum()
	text, _ := json.Marshal(n) // it has only numbers
	return string(text)
}

// Hear judges the note of a member. An error ends the connection. refused is set if the member
// takes this run for a copy or an older state.
func (g *Guard) Hear(peer cluster.NodeID, text string, refused bool) error {
	if e := g.restored.Load(); e != nil {
		return e
	}
	var n note
	if json.Unmarshal([]byte(text), &n) != nil || !g.Member(peer) { // an older version sends none
		return nil
	}
	voter, _ := g.onlyVoter()
	if now := time.Now(); n.Led && voter != "" && peer != voter {
		g.led.Store(&now)
	}
	f := facts{
		run: g.Instance, address: checksum(g.Address), onlyVoter: voter == g.Self, rebuilding: g.Log.Rebuilding(),
		refused: refused && !g.Visit,
	}
	f.lacks = (f.onlyVoter || n.OnlyVoter) && g.Log.Lacks(n.Mark)
	do := n.judge(f)
	include(&g.lostTo, peer, do == awaitRecovery)
	include(&g.lostBy, peer, n.Lost)
	e := &RestoredError{by: peer, note: n, forked: do == rebuild, onlyVoter: f.onlyVoter}
	switch {
	case do == awaitRecovery || do == askAgain:
		return e
	case do != proceed:
		g.restored.CompareAndSwap(nil, e)
		return e
	case n.Lost:
		return &VoterRestoredError{Voter: peer}
	}
	return nil
}

func include(set *sync.Map, id cluster.NodeID, in bool) {
	if in {
		set.Store(id, nil)
	} else {
		set.Delete(id)
	}
}

// AwaitsRecoveryBy reports whether this node has lost entries with which a member continues the cluster.
func (g *Guard) AwaitsRecoveryBy(peer cluster.NodeID) bool {
	_, lost := g.lostTo.Load(peer)
	return lost
}

// LedElsewhere reports whether a third node has just said that it hears a leader.
func (g *Guard) LedElsewhere() bool {
	at := g.led.Load()
	return at != nil && time.Since(*at) < ledTTL
}

// Recovered records that the awaited recovery has happened.
func (g *Guard) Recovered(by *transport.IncarnationError) { g.recovered.Store(by) }

// Run ends with ctx, a *RestoredError, a *VoterRestoredError, or the error that Recovered has taken.
func (g *Guard) Run(ctx context.Context, heard *peers.Heartbeats) error {
	intact := time.Now() // when this node last had no reason to recover
	return periodic.UntilError(ctx, 500*time.Millisecond, func() error {
		if e := g.recovered.Load(); e != nil {
			return e
		}
		if e := g.restored.Load(); e != nil {
			g.Log.Silence()
			return e
		}
		if g.Log.Quorum() { // a restored voter cannot lead this node, so a copy has called, or the voters have changed
			g.lostBy.Clear()
		}
		voter, others := g.onlyVoter()
		if _, lost := g.lostBy.Load(voter); !lost || g.Visit || !answersAsRestored(heard, voter) || g.outranked(heard, others) {
			intact = time.Now()
		} else if time.Since(intact) >= SurveyDelay {
			return &VoterRestoredError{Voter: voter}
		}
		return nil
	})
}

// answersAsRestored reports whether this node's own call to the voter has reached the restored log. A call
// from that log proves less, because a copy can call while the link to its original is cut.
func answersAsRestored(heard *peers.Heartbeats, voter cluster.NodeID) bool {
	h, _ := heard.Last(voter)
	return errors.As(h.Err, new(*VoterRestoredError))
}

// outranked reports whether another living member should recover the cluster: the one with the longest log, then the lowest id.
func (g *Guard) outranked(heard *peers.Heartbeats, others []cluster.NodeID) bool {
	_, _, own := g.Log.Extent()
	return slices.ContainsFunc(others, func(id cluster.NodeID) bool {
		h, alive := heard.Last(id)
		last := h.State.GetLogLast()
		return id != g.Self && alive && (last > own || last == own && id < g.Self)
	})
}
