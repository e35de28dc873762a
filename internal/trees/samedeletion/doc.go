// Package samedeletion releases held deletions that were made independently on most nodes, as a
// tool such as Ansible makes them.
//
// Each node announces a digest of its finished deletions in its heartbeats. A node that holds
// deletions itself fetches the sets that differ from its own, and approves each path that most
// copies of the tree have lost. The nodes of one mount are one copy.
//
// The decisions (Agreed, emptied, finished) are pure. A Watcher runs them on one goroutine, and
// its other methods are safe for concurrent use.
//
// A tree that most nodes have restored to the same earlier state is approved in the same way.
package samedeletion
