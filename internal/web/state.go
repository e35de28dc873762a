package web

import (
	"time"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
)

// Source returns the present state of the node. Several goroutines call it at the same
// time, and it must not wait for the disk of a tree.
type Source interface {
	diagnosis.Source

	State() State
	// Unready lists why the gateway beside this node should get no traffic. The list is
	// empty if it should.
	Unready() []string
	// Stuck names the background tasks of the daemon that are stuck.
	Stuck() []string
}

// State is the state of one node, as the endpoints report it.
type State struct {
	Version  string
	Cluster  string // id
	Node     string // id
	Name     string
	Revision uint64 // the newest committed one that this node knows
	Quorum   bool   // this node hears from a leader
	Ready    bool   // the gateway should get traffic
	Raft     string // leader, follower, candidate, shutdown
	Trees    []Tree
	Blobs    Blobs
	Carriers []Carrier
	Members  int
	Alive    int
	Data     Data
	// ResyncOnly counts the silent members that run `resync` instead of a daemon.
	ResyncOnly int
	// Proposals counts the changes that this node has proposed, by result.
	Proposals map[string]uint64
	// CertificateExpires is the end of this node's certificate.
	CertificateExpires time.Time
	// CAExpires is the end of the CA that has signed it.
	CAExpires time.Time
	Targets   []Target
	// Format is the format that the log uses. NewestFormat is the newest one that this
	// node understands.
	Format, NewestFormat uint32
	// NotifyFailing is set if the last notification of this node was not delivered.
	NotifyFailing bool

	findings map[findingKind]int
}

// Tree is the state of one tree.
type Tree struct {
	Name      string
	Applied   uint64
	Lag       time.Duration // age of the oldest revision that the tree lacks; 0 when it is current
	Entries   int           // files, directories and symlinks
	Held      int
	Edited    int    // edits that remain in a tree that takes none
	Repaired  uint64 // edits that were undone in a tree that takes none, since the start
	Conflicts int    // all saved copies
	LostEdits int    // those that lost against another change
	Rejected  int
	Busy      int
	Failing   int // committed changes that this node cannot write to its disk
	Unsent    int // local edits that are not committed yet
	Watched   int // directories
	// Refused counts the local edits that the check of the settings refuses, and one more
	// while it refuses what is committed.
	Refused int
	// FailedHooks says, for each program of the settings that has run, whether it failed.
	FailedHooks map[string]bool
	// Loaded and Healthy are the revisions with which apply and health have last succeeded. Without
	// these hooks they equal Applied.
	Loaded, Healthy uint64
	// Rollout is the state of a change that not all nodes have yet: running, paused, taking back.
	Rollout   string
	TakenBack int64 // when a rollout last took a change back, in Unix seconds; 0 if none did lately
	Overflows uint64
	Lost      string // why the root cannot be used; "" when it can
	// HasStandby is set if the tree has a standby copy. StandbyActive means that the gateway reads it, and
	// StandbyUsable that it is complete and follows the tree.
	HasStandby, StandbyActive, StandbyUsable bool
}

// Target is a receiver that the cluster keeps current.
type Target struct {
	Name     string
	Revision uint64 // the newest that it certainly has
	Current  bool   // it was reached and has everything
	Held     int
	Mine     bool // this node pushes to it
}

// Data is the disk of the data directory.
type Data struct {
	Free, Reserve int64
	Trouble       bool // the log cannot be written, or there is no room for content
}

// Blobs is the state of the blob store.
type Blobs struct {
	Count int
	Bytes int64 // of content
	Disk  int64 // on disk

	Hashed   uint64 // bytes of which the store has computed digests since the start
	Corrupt  uint64 // found since the start
	Mended   uint64 // fetched again since the start
	Lost     int    // damaged here, and on no other member
	Scrubbed uint64 // bytes that the scrub has read
	Scrubs   uint64 // complete passes
}

// Carrier counts the bytes of one carrier: whole files, and differences from an
// earlier version.
type Carrier struct {
	Name          string
	Whole, Deltas Moved
	Well          bool // it can be used
}

// Moved counts bytes of content, and the bytes that were transferred for them.
type Moved struct{ Sent, SentWire, Received, ReceivedWire uint64 }
