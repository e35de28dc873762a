// Package checkout writes the content of a tree into a directory of its own.
//
// A Dir is a copy that an operator points a gateway to when the gateway's own directory is
// lost (`gatesync materialize`). A Copy is for programs that check the files before the
// gateway gets them. It is kept and brought up to date from one check to the next.
//
// # What a Dir promises
//
//   - Nothing is overwritten. Open refuses a directory that holds anything, and Commit
//     stops when a name has appeared in the meantime.
//   - The content of each file is verified while it is written.
//   - All entries are staged inside the directory, flushed once, and then moved into
//     place. They are staged inside because the directory can be a mount point, and the
//     directory above it can belong to another user.
//
// # Who calls it
//
// The command uses Dir, and package internal/rollout/release uses Copy. One goroutine at a time uses
// either of them. A lock on the directory of a Dir keeps a second process out.
package checkout
