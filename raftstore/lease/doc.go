// Package lease decides how long one run of `gatesync lock` may rely on a lock, and when a lock expires.
//
// No two clocks are compared. A holder counts from the moment at which it sent its last successful request. Each daemon
// counts a longer time from the moment at which it found that request in its log.
//
// The package is pure. The command, the daemon and the simulator use it. One goroutine at a time may use a Lease or a Watch.
package lease
