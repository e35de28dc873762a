// Package trees holds the open trees of one node.
//
// Package node adds each tree to the Set once the cluster knows it. Want takes out
// those that the settings no longer have. Other packages ask the Set: for one by name, for the
// revision that all trees have applied, or for how long a tree has been behind (Lag).
//
// A Set is safe for concurrent use.
//
// These packages lie below it:
//
//	content       brings all content here, repairs it, removes what is not needed
//	export        streams a backup, or one revision of a tree
//	hazard        finds what would keep a gateway from coming back after a switch
//	locks         expires the locks of dead holders, and recognizes their late writes
//	relocate      moves a tree to another directory while the daemon runs
//	samedeletion  approves held deletions that most nodes have made
//	standby       switches a tree to a local copy when its mount fails, and back
//	tree          the supervisor of each tree: opens it, and admits its operations
//	treestate     a tree's hold, the generation of its directory, and its other state files
//	trials        compares sites with other gateways, declares repairs, and offers changes again
package trees
