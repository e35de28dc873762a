// Package lease decides when one run of `gatesync lock` may take a lock, and how long it may rely on it.
//
// No two clocks are compared. A holder counts from the moment at which it sent its last successful request. A waiter
// takes the lock over when it has seen that request as the last one for a longer time.
//
// The package is pure. Package client and the simulator use it. One goroutine at a time may use a Lease.
package lease
