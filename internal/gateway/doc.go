// Package gateway keeps the record of what the gateway beside one tree has, and decides which
// hook runs next.
//
// The record has three stages. The files on the disk are placed. They are loaded when `apply` has
// succeeded with them, and healthy when `health` has succeeded after that. A Tracker works to make
// the three equal, whatever happened in between. It compares states and reads no events, so a
// restart or a kill loses nothing. A failure lasts until the same hook succeeds.
//
// The package is pure. Package node/release runs the hooks and saves the record; integration/sim
// does the same on virtual time. One goroutine at a time may use a Tracker.
package gateway
