// Package pulse notices background loops that are stuck.
//
// Each loop of the daemon reports when it makes progress (Busy) and when it waits for work
// (Idle). A Board knows all loops of one daemon, and lists those that have exceeded their
// timeout. The context identifies the loop. Without a Board, as in tests, the calls do nothing.
//
// Every package may use it. It is safe for concurrent use.
package pulse
