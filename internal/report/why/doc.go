// Package why explains, for one path of a tree, what exists there on a node and what
// keeps it from being the same as on the others.
//
// Explain is a pure function over Facts, which package api collects on each node. The
// Answer travels as JSON and is also what `gatesync why --json` prints, so its fields are
// only ever added.
package why
