// Package deploy makes one transaction of everything that programs write into a tree between
// Begin and Commit.
//
// Begin holds the tree at its revision and pauses its loop, so nothing leaves the node and nothing
// is written to the tree. Commit compares the disk with that revision, and proposes the differences
// as one atomic changeset. Every other end puts the tree back.
//
// A deployment is a Record that is saved with the hold. Its phases are:
//
//	open ──► committing ──► committed ──► (ended)
//	  │          │
//	  └──────────┴────────► aborting ───► (ended)
//
// Deployer.Run takes the record from any phase to the end, so a restart of the daemon needs no
// other code. plan.go is pure. The package starts no program.
//
// The supervisor of a tree has one Deployer. Any number of goroutines may use it.
package deploy
