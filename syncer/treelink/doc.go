// Package treelink translates symlinks between the trees that hooks.shared_with connects.
//
// Each node may have its trees elsewhere, so the log names the tree and the path in it
// (manifest.TreeLinkPrefix). A node writes such a link only into a tree that its own settings connect.
// All functions are pure: only the text of paths counts.
package treelink
