// Package lineage recognises a member whose log went back, as after the restore of a disk snapshot,
// and decides how the cluster continues with the intact history.
//
// Both ends of each handshake send a note that names a committed entry by its hash. Each end looks
// for that entry in its own log, before any message of Raft passes. The rule is pure (note.go).
//
// The transport calls Guard.Tell and Guard.Hear from any goroutine. Package node starts Guard.Run
// and carries out its result after the node has stopped.
package lineage
