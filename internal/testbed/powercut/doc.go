// Package powercut gives a test a disk whose power can be cut. The disk is an ext4
// file system in a file, mounted over a loop device. Flushed data is in the file, and
// other data is only in the memory of the kernel. So a copy of the file is what a
// power cut leaves behind, with the journal.
//
// The mount options make a cut as bad as POSIX allows. The kernel writes the data of
// files and their names in any order, and a rename flushes nothing.
//
// It needs root and mkfs.ext4. Without them, Need and New skip the test. NewFUSE also needs bindfs.
package powercut
