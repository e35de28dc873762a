// Package client does the work of the commands that talk to the local daemon. It reads the history,
// commits changes (publish, rollback, revert), waits for nodes and rollouts, and replaces the CA.
//
// An edit is committed completely or not at all. The package parses no flags and prints nothing:
// it returns results, and passes notices to the callbacks of Client. A Client has no state of its
// own, so it is as safe for concurrent use as its callbacks.
package client
