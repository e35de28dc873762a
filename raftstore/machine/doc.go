// Package machine is the state that all nodes share: the committed manifest of
// each tree, the history, the members, the join tokens, the CAs, the mounts and
// the targets.
//
// A Machine is deterministic and pure. Commands go in, outcomes come out. It
// reads no clock, disk or network, uses no randomness, and starts no goroutine.
// Every decision (a conflict, too few receipts, an expired token) is a value in
// an Outcome. Apply never fails and never panics, whatever bytes the log holds.
//
// The package promises:
//   - two machines that applied the same commands are equal: their snapshots are
//     the same bytes;
//   - every entry of a tree has a parent directory;
//   - a changeset with content is accepted only with receipts from a majority of
//     the voters at that place in the log, or with that content inside it;
//   - a retry under the same id changes nothing and has the same outcome;
//   - an atomic changeset is applied whole or not at all;
//   - the active format in the state decides what the machine does, never the
//     version of the program (format.go). A machine that does not know the
//     active format stops.
//
// Package raftstore feeds the machine with committed entries of the log. The
// simulator in integration/sim drives it directly. All methods of Machine are
// safe for concurrent use. Values that it returns never change afterwards.
package machine
