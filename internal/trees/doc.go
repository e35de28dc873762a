// Package trees holds the open trees of one node.
//
// Package node adds each tree to the Set once the cluster knows it. Want takes out
// those that the settings no longer have. Other packages ask the Set: for one by name, for the
// revision that all trees have applied, or for how long a tree has been behind (Lag).
//
// A Set is safe for concurrent use.
package trees
