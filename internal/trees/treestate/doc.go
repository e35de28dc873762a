// Package treestate reads and writes the small files that a data directory has for one tree: its hold or
// deployment, what its gateway has loaded, the generation of its directory, and whether it was detached.
//
// While a daemon runs, only the tree's supervisor changes them, apart from a Detachment. Commands use
// them when no daemon runs.
package treestate
