// Package members provides the list of the cluster's members.
//
// The log has the members. But a node has to know them before it has read its log,
// because it reads the log through connections to them. Until then, Members answers from
// the address book and from the part of the log that is read.
//
// Package node makes one Members and starts its Run. All other methods are safe for
// concurrent use.
//
// These packages lie below it:
//
//	certificates  signs and renews certificates of the cluster's own CA
//	halt          when this node must stop: a recovered cluster, a copied directory, divergence
//	leader        what only the leader decides: votes, stewards, pushers, the format and the CA
//	lineage       compares two logs, and decides which one leads
//	observer      gives the log to nodes that take no part in Raft
//	peers         who is alive, and at which address
//	recommit      brings back the decisions and the revisions that only a given-up log has
package members
