// Package node builds a gatesync daemon from its parts, starts them, and stops them in the
// reverse order.
//
// Open (open.go) locks the data directory and builds the parts, each from earlier ones.
// storage.go, membership.go, replication.go and servers.go each open and start one group of them.
// Nothing works before Run (run.go), which starts them all. stages.go stops them, each
// within a time limit. Serve is Open and Run for a daemon: it opens the node again when the
// cluster was recovered without it. Resync runs a node only until its trees are current.
//
// The parts are the packages below this one:
//
//   - datadir has the files of the data directory.
//   - internal/tree supervises the trees of this node, trees has the open ones, and release
//     decides which revisions they take.
//   - members, peers and observer know the other nodes, and how the log reaches observers.
//   - content keeps the blobs, and certificates keeps the certificates.
//   - leader does what only the leader does.
//   - halt decides when the node must stop, and ready whether its gateway should get traffic.
//   - api answers other nodes and commands, through the socket of local. report and status
//     say how this node is, and why says it of one path.
//   - offline works on the data directory of a stopped node, and export reads what it has.
//
// Package cmd calls this package. Only one process can have a data directory open.
//
// These packages lie below it:
//
//	local    the socket between a command and its daemon
//	offline  works on a stopped node: init, join, recover, restore
//	status   the fields of `status --json`
package node
