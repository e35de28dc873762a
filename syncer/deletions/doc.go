// Package deletions judges the net effect of a change to a directory: how many files a gateway loses, and
// whether that is more than the deletion guard allows.
//
// A missing file is no loss if it was moved, had a temporary name, was a copy of a file that is still
// there, or was replaced by a new file with the same name, or with the same directory and extension.
// The package is pure. Its callers collect the files and keep the time.
package deletions
