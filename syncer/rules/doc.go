// Package rules knows what the cluster's rules of a tree mean: their keys, how a command changes
// them, and how they combine with the settings of a node. It is pure.
//
// A node's own value wins. A value that equals the default is not the node's own, because init and
// join write the defaults into every settings file. Ignore patterns add up, and the node's come last.
//
// The rules come from other members. So only the keys of this package have an effect, and none of
// them names a program or a directory. Unknown keys and invalid values are kept, and have no effect.
package rules
