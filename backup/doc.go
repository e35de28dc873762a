// Package backup writes and reads backups. A backup is one file from which a cluster
// can be restored. It holds the state of the log at one revision, the content of all
// paths and of the retained history, and the cluster's identity with the key of its CA.
//
// # What it promises
//
//   - The file is a stream, so it can be written to a pipe. Its records are a header
//     with a format version, the snapshot of the state, each blob, and a trailer with
//     the number and the digest of all records (proto/gatesync/v1/backup.proto).
//   - Read refuses a file that is incomplete or was changed anywhere.
//   - Write fails if the content of a present path is missing. Missing content that only
//     the history names is counted in the trailer.
//
// A backup does not hold saved conflicts, held files and join tokens.
// The first two belong to one node, and tokens are void after a restore.
//
// # Who calls it
//
// node calls Write and Read. Both may run beside everything else: Write reads a frozen
// state and content that does not change.
package backup
