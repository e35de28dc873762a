// Package lineage decides which log leads when Raft cannot: after a disk was restored or replaced, or a cluster was recovered.
//
// # Invariant
//
// A node that has met an extension of its log in this run commits nothing to its own, and begins no incarnation from it. A log with
// revisions of its own is given up only in a fork, and only for one of the reasons in judge.go. Both ends of a meeting reach
// the same ranking, so they never yield to each other. Silence is no evidence, so it neither makes a leader nor deposes one.
//
// The invariant says nothing about nodes that cannot reach each other, or about an observer that no node can call.
// Logs are compared when a connection begins; a later difference is found by the digests of package halt.
// With an own PKI, nothing proves a `recover`, so the other side only reports it.
//
// # Parts
//
// The log records where each incarnation began. In each handshake, both ends send a summary of their log, and answer which
// of the other's entries they have (exchange.go). Three pure functions follow:
//
//   - compare says whether the other log is a prefix, an extension or a fork (compare.go).
//   - judge says which of the two continues (judge.go).
//   - decide turns all recent meetings into this node's next step (decide.go).
//
// A Guard remembers the meetings and makes contact (guard.go). A step that changes the log stops the node, and Complete
// carries it out (steps.go). holders.go says how long a lock of the other log may last.
// released.go has all that nodes and logs of earlier releases need.
//
// The transport and Raft call the Guard from any goroutine.
package lineage
