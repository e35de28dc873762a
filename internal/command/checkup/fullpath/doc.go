// Package fullpath recognizes ignore patterns that are typed with the full path of their tree.
// Such a pattern matches nothing, because a leading slash stands for the top of the tree.
package fullpath
