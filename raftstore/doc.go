// Package raftstore is the replicated log: on the disk of this node, and in the
// cluster through hashicorp/raft. All nodes agree on its entries and their order.
//
// A Store feeds the committed entries to a machine.Machine and takes care of
// snapshots, elections and membership. Propose and Do work on every node. They
// send the command to the leader, through the Forwarder that package node
// provides, and try again under the same id when the leader changes. So a command
// is applied once, however often it was sent. An answer means that the command is
// committed. The machine of a node that does not lead applies it a moment later:
// Watch reports that, and Barrier waits for it.
//
// The package promises:
//   - An entry that is read from disk is the one that was written. Otherwise the
//     node ends with a DamagedError that says what to do. The log is a sealed file
//     (logdisk.go), snapshots have a digest (snapshots.go), and damage.go stops
//     Raft.
//   - A node whose disk hangs or fails closes its Raft connections, so that
//     another node can lead (watchdog.go, stable.go).
//   - Raft never waits for the network with its vote: a snapshot is complete on
//     disk before Raft reads it (incomingsnapshot.go).
//   - After a restart, the node knows everything that was committed before, also
//     without a quorum (resume.go).
//   - A member that is back gets what it has missed at once (offlinepeers.go).
//   - The members store an entry while the leader does (early.go).
//   - A node that has stored an entry has flushed the content inside it (inlinecontent.go).
//
// An observer is no member of Raft. Its Store gets committed entries, or a
// snapshot, from the log of another node: Feed there, Take and Spool here.
//
// Replay reads a log that no daemon uses, and Rebegin writes one for the next
// incarnation of the cluster. The commands recover and restore-cluster use both.
//
// Package node opens the Store and offers ApplyLocal to the other nodes. Package
// syncer reads trees and proposes changesets through interfaces of its own. All
// methods of Store are safe for concurrent use.
//
// These packages lie below it:
//
//	inline   packs the content of a small changeset for its log entry
//	lease    how long a run of `gatesync lock` may rely on a lock, and when it expires
//	machine  the deterministic state behind the log
//	term     repeats the duties of a leader
package raftstore
