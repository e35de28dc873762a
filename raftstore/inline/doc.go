// Package inline packs the content of a small changeset, so that it travels inside its log entry.
//
// The packed form is one S2 block. It holds the content of each file that the changeset writes, in
// the order of the changes. The functions use no disk, clock or network, because the state machine
// calls Unpack.
package inline
