// Package opener prepares the trees of a node, and lets other programs run them.
//
// ReadAhead reads the records of all trees while the node reads its log. CountedLog counts the results
// of their changes. Opener offers the supervisors of node/internal/tree to programs that build a node
// from its parts.
package opener
