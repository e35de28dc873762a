// Package export streams the cluster's data: one revision of a tree
// (Tree), or the bytes of a backup (Chunks).
//
// It reads the log and the blob store, never the tree's directory. So it works for a
// daemon (package api) and for a node that is stopped (package offline). A Tree belongs
// to one goroutine.
package export
