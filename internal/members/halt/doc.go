// Package halt decides when a node must stop, because it is not safe to continue.
//
//   - IncarnationGuard listens to members that refuse this node. The data directory may be a copy,
//     or an old one, and its node could vote twice. Package lineage decides between two logs.
//   - Divergence compares the digest of the node's state with those of the voters. It stops a
//     node whose state is not the cluster's, so that the node rebuilds it: conclusion.go has the rules.
//   - Format stops the node when the cluster's log has a format that this version does
//     not understand.
//
// The transport calls IncarnationGuard and Format as soon as the port is open, before the log is open. Package
// node starts the Run of each, as one goroutine. All other methods are safe for
// concurrent use.
package halt
