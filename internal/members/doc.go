// Package members provides the list of the cluster's members.
//
// The log has the members. But a node has to know them before it has read its log,
// because it reads the log through connections to them. Until then, Members answers from
// the address book and from the part of the log that is read.
//
// Package node makes one Members and starts its Run. All other methods are safe for
// concurrent use.
package members
