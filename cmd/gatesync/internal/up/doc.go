// Package up does the work of `gatesync up` before the daemon starts. Make waits until it can join a
// cluster or may found one. A Request compares the flags with the settings of a node that exists.
//
// The package promises:
//
//   - A node founds a cluster only with the votes of a majority of the listed nodes, and only while
//     no listed node is a member or knows of one. A node votes for one ballot at a time, also across
//     restarts. The rule is pure (founding.go).
//   - A node that is not in the list never founds a cluster.
//   - While Make waits, the node answers other waiting nodes on its port, /healthz with 200 and
//     /readyz with 503. Both ports are free again when Make returns.
//
// The command line calls it, from one goroutine.
package up
