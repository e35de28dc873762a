// Package sealed keeps small records in bbolt files and detects when such a file is
// damaged.
//
// bbolt trusts the pages of its file. After a flipped bit it returns other content,
// misses a key, or ends the process from a goroutine of its own. A file that was cut
// short under its memory map raises a signal.
//
// # What it promises
//
//   - Each value has a checksum over its bucket, its key and its content. The checksum
//     is verified whenever the value is read.
//   - Each transaction writes the seal: the number of all values and the sum of their
//     checksums. The seal shows that a value has vanished or is back in an older state.
//   - Open reads the whole file before bbolt does, with a reader that trusts nothing and
//     uses no memory map (pages.go). Both meta pages of bbolt have to be intact, because
//     the newest transaction can be missing if only one is.
//   - Panics of bbolt in the caller's goroutine, and faults of the memory map, become a
//     DamagedError.
//
// It cannot detect that the whole file is in an older state. That happens when a copy
// is put back, or when a disk reports a write that it has not done.
//
// Salvage finds single records in a damaged file without using its structure.
//
// # Who calls it
//
// syncer keeps its records in it, and raftstore keeps the log. A DB is safe for
// concurrent use by many readers and one writer at a time.
package sealed
