// Package store has the formats of records on disk. It has no code of its own.
//
//	records  streams of records that end with their digest
//	saved    the files that `gatesync rsync` has deleted or replaced
//	sealed   small records in bbolt files, whose damage is detected
package store
