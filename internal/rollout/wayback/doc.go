// Package wayback finds the revisions that a person reverts after a gateway has refused a file.
// Its functions take the newest commits of one tree, the oldest first.
package wayback
