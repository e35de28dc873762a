// Package product recognizes the directory of a gateway around a tree, so that a new installation is not taken for edits.
// Each kind of gateway says where that would be (kind.Installed).
//
// A Dir reads the disk, and changes nothing. Arrival decides when a new directory is completely
// unpacked, and Versions what happens to the files of another version. Both are pure.
package product
