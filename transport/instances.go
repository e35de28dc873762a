package transport

import (
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

// contestTimeout is how long an earlier run has to show that it is alive, when
// another run claims its identity. Members send heartbeats every second.
const contestTimeout = 3 * time.Second

// Known is this node's record of the latest run of a member.
type Known struct {
	Instance
	// Addr is the address from which its connections came.
	Addr string `json:"addr,omitempty"`
	// ReachedTerm and ReachedIndex are the newest term and index that the member
	// has reported. A log on disk never gets shorter than that.
	ReachedTerm  uint64 `json:"reached_term"`
	ReachedIndex uint64 `json:"reached_index"`
}

// Instances remembers the latest run of each member, and never accepts two runs
// of one member. Of two that run at the same time, the first one stays. The
// caller can save the memory over a restart (Export, Import). Safe for concurrent
// use.
type Instances struct {
	self    cluster.NodeID
	own     Instance
	now     func() time.Time
	changed func() // called without locks when a new run of a member has replaced the old one

	mu    sync.Mutex
	known map[cluster.NodeID]*memberRuns
}

// memberRuns is the latest run of one member, and the run that contests it.
type memberRuns struct {
	Known
	open      map[net.Conn]struct{} // connections that were accepted from it
	contester string                // nonce of the run that claims its identity
	contested time.Time
	tooOld    error // why the latest run is refused; nil if it is not
}

// NewInstances begins with remembered runs. changed may be nil.
func NewInstances(self cluster.NodeID, own Instance, known map[cluster.NodeID]Known, changed func()) *Instances {
	if changed == nil {
		changed = func() {}
	}
	i := &Instances{self: self, own: own, now: time.Now, changed: changed, known: map[cluster.NodeID]*memberRuns{}}
	for id, k := range known {
		i.known[id] = &memberRuns{Known: k, open: map[net.Conn]struct{}{}}
	}
	return i
}

// Export returns the remembered runs.
func (i *Instances) Export() map[cluster.NodeID]Known {
	i.mu.Lock()
	defer i.mu.Unlock()
	out := make(map[cluster.NodeID]Known, len(i.known))
	for id, r := range i.known {
		out[id] = r.Known
	}
	return out
}

// Forget deletes the removed members.
func (i *Instances) Forget(keep func(cluster.NodeID) bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	maps.DeleteFunc(i.known, func(id cluster.NodeID, _ *memberRuns) bool { return !keep(id) })
}

// Reached stores the term and index that a member has reported.
func (i *Instances) Reached(id cluster.NodeID, term, index uint64) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if r := i.known[id]; r != nil {
		r.ReachedTerm, r.ReachedIndex = max(r.ReachedTerm, term), max(r.ReachedIndex, index)
	}
}

// refuseRun refuses the latest run of a member from now on. The next run is judged anew, because it may be upgraded.
func (i *Instances) refuseRun(id cluster.NodeID, why error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if r := i.known[id]; r != nil {
		r.tooOld = why
	}
}

// refusal returns why the latest run of a member is refused, or nil.
func (i *Instances) refusal(id cluster.NodeID) error {
	if i == nil {
		return nil
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if r := i.known[id]; r != nil {
		return r.tooOld
	}
	return nil
}

// admit judges a caller. With verdictOK, the caller must call release when its
// connection ends.
func (i *Instances) admit(id cluster.NodeID, is Instance, c net.Conn) (v verdict, other string, release func()) {
	return i.take(id, is, c.RemoteAddr().String(), c)
}

// take judges a run at an address. c is its connection if it has called, and otherwise nil.
func (i *Instances) take(id cluster.NodeID, is Instance, addr string, c net.Conn) (v verdict, other string, release func()) {
	i.mu.Lock()
	v, other, fresh, cut := i.judge(id, is, addr)
	release = func() {}
	if r := i.known[id]; v == verdictOK && r != nil && is.Nonce != "" && c != nil {
		r.open[c] = struct{}{}
		release = func() {
			i.mu.Lock()
			defer i.mu.Unlock()
			delete(r.open, c)
		}
	}
	i.mu.Unlock()
	for _, c := range cut {
		_ = c.Close()
	}
	if fresh {
		i.changed()
	}
	return v, other, release
}

// met judges a member that this node has dialed.
func (i *Instances) met(id cluster.NodeID, is Instance, addr string) (v verdict, other string) {
	v, other, _ = i.take(id, is, addr, nil)
	return v, other
}

// judge compares a run with the latest known one. fresh is true if it is the next
// run, which becomes the latest. cut has the connections of a run that must show
// that it is still alive. The caller holds the lock.
func (i *Instances) judge(id cluster.NodeID, is Instance, addr string) (v verdict, other string, fresh bool, cut []net.Conn) {
	if is.Nonce == "" {
		return verdictOK, "", false, nil
	}
	if id == i.self {
		if is.Nonce == i.own.Nonce {
			return verdictOK, "", false, nil
		}
		return verdictTwin, "", false, nil
	}
	r := i.known[id]
	switch {
	case r == nil, r.Nonce == "", is.incarnation() > r.incarnation():
		i.known[id] = &memberRuns{Known: Known{Instance: is, Addr: addr}, open: map[net.Conn]struct{}{}}
		return verdictOK, "", true, nil
	case is.Nonce == r.Nonce && r.tooOld != nil:
		return verdictTooOld, "", false, nil
	case is.Nonce == r.Nonce:
		return verdictOK, "", false, nil
	case is.Start <= r.Start || is.incarnation() < r.incarnation():
		return verdictPast, r.Addr, false, nil
	case is.Last < r.ReachedIndex || is.Term < r.ReachedTerm:
		if len(r.open) > 0 {
			return verdictTwin, r.Addr, false, nil // so its data directory was restored
		}
		return verdictWentBack, r.Addr, false, nil
	}
	v, cut = i.contest(r, is.Nonce)
	if v != verdictOK {
		return v, r.Addr, false, cut
	}
	r.Instance, r.Addr, r.tooOld = is, addr, nil
	r.contester, r.open = "", map[net.Conn]struct{}{}
	return verdictOK, "", true, nil
}

// contest finds out whether the latest run is still alive, now that a later start
// claims its identity. The connections of an ended process are usually closed. If
// not, they are closed here, and a living run connects again at once.
func (i *Instances) contest(r *memberRuns, nonce string) (v verdict, cut []net.Conn) {
	if r.contester != nonce && i.now().Sub(r.contested) >= contestTimeout {
		r.contester = "" // an earlier contest, which has ended
	}
	if len(r.open) == 0 && r.contester == "" {
		return verdictOK, nil
	}
	if r.contester != nonce {
		cut = slices.AppendSeq(cut, maps.Keys(r.open))
		r.contester, r.contested = nonce, i.now()
		return verdictWait, cut
	}
	switch {
	case i.now().Sub(r.contested) < contestTimeout:
		return verdictWait, nil
	case len(r.open) > 0:
		return verdictTwin, nil // it has connected again
	}
	return verdictOK, nil
}
