// Package opener prepares the trees of a node.
//
// ReadAhead reads the records of all trees while the node reads its log. CountedLog counts the results
// of their changes.
package opener
