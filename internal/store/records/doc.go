// Package records reads and writes streams of length-prefixed protobuf messages. The
// last record of a stream holds the number and the digest of all records before it, so
// a reader detects every damage. Snapshots of the log and backups are such streams.
// Each of them has its own message types and its own limit for the size of a record.
//
// # What it promises
//
// A reader trusts nothing before it has checked the last record. Its buffer grows with
// the bytes that arrive, not with the length that a record declares.
//
// # Who calls it
//
// raftstore writes snapshots with it, and backup writes backups. One goroutine at a
// time uses a Reader or a Writer.
package records
