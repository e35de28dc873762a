package observer

import (
	"sync/atomic"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/datadir"
)

// roleLog has the methods of the log that a Role uses.
type roleLog interface {
	Follows(id cluster.NodeID) bool
	Members() []cluster.Member
	Extent() (term, applied, last uint64)
	Leader() (id cluster.NodeID, known bool)
}

// Role knows whether this node is an observer. The log says so. Until the log is read as
// far as before the start, the role in node.json counts.
//
// A node that was demoted while it was offline learns this from another member. Its own log
// ends before the change, and Raft no longer contacts it.
//
// Save runs on one goroutine at a time. All other methods are safe for concurrent use.
type Role struct {
	self cluster.NodeID
	log  roleLog
	keep func(follower bool, at uint64) error // on disk

	kept atomic.Bool   // what node.json says …
	at   atomic.Uint64 // … as of this entry of the log; 0 is the role with which the node joined
	told atomic.Bool   // another member says that this node is an observer
}

// Open begins with the role in node.json. Call it before any other method.
func (r *Role) Open(file datadir.NodeFile, log roleLog, keep func(follower bool, at uint64) error) {
	r.self, r.log, r.keep = file.Node, log, keep
	r.kept.Store(file.Follower)
	r.at.Store(file.FollowerAt)
}

// Observes reports whether this node is an observer. It is called for each pulse to each
// child, so it reads the list of members only if it has to.
func (r *Role) Observes() bool {
	if r.told.Load() {
		return true
	}
	is, read, _ := r.inLog()
	return is || r.kept.Load() && !(read && r.inRaft())
}

// inLog returns the role that the log has for this node, and the newest entry that is read.
// read reports whether the log is read as far as before the start. A log that was just
// opened begins at its snapshot. The role in there may be long outdated, and a node that
// believed it would find no parent.
func (r *Role) inLog() (follower, read bool, at uint64) {
	_, at, _ = r.log.Extent()
	read = at >= r.at.Load()
	return read && r.log.Follows(r.self), read, at
}

func (r *Role) inRaft() bool { return cluster.Contains(r.log.Members(), r.self) }

// Save writes the role from the log to node.json. After a start, the node needs its role
// before it has read any of the log, because the role decides from where the log comes.
func (r *Role) Save() error {
	is, read, at := r.inLog()
	if is {
		r.told.Store(false)
	}
	if is == r.kept.Load() || !read || !is && !r.inRaft() {
		return nil
	}
	if _, now, _ := r.log.Extent(); now != at {
		return nil // the log has changed meanwhile, so the next call saves the role
	}
	at++ // the machine may have applied that entry already
	if err := r.keep(is, at); err != nil {
		return err
	}
	r.kept.Store(is)
	r.at.Store(at)
	return nil
}

// DemotedElsewhere records another member's report that this node is an observer. A node that
// Raft still reaches ignores it, because its own log will say so. If the report is wrong, the
// first parent corrects it (see Denied).
func (r *Role) DemotedElsewhere() {
	if _, led := r.log.Leader(); !led && !r.Observes() {
		r.told.Store(true)
	}
}

// SavedAsObserver reports whether node.json says that this node is an observer.
func (r *Role) SavedAsObserver() bool { return r.kept.Load() }

// Denied records a parent's report that this node is not an observer.
func (r *Role) Denied() { r.told.Store(false) }
