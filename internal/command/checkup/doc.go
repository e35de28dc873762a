// Package checkup does the work of `gatesync doctor`: it collects the facts about a node and has package
// doctor judge them. The command calls it for its own node, and a daemon calls it for other members.
//
// A checkup writes test files under .gatesync in each tree, and removes them again.
package checkup
