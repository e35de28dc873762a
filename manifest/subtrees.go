package manifest

import (
	"slices"
	"strings"
)

// Subtrees is a set of directories of a tree. It is a string so that sets can be compared, and "" is the empty set.
type Subtrees string

const subtreeEnd = "\x00"

// SubtreesOf returns the set of the given directories, without those that lie in another one.
func SubtreesOf(dirs ...Path) (d Subtrees) {
	for _, dir := range slices.Sorted(slices.Values(dirs)) {
		if !d.Contains(dir) {
			d += Subtrees(dir) + subtreeEnd
		}
	}
	return d
}

// List returns the directories in order.
func (d Subtrees) List() (dirs []Path) {
	for dir := range strings.SplitSeq(string(d), subtreeEnd) {
		if dir != "" {
			dirs = append(dirs, Path(dir))
		}
	}
	return dirs
}

// First returns the first directory, or "" for the empty set.
func (d Subtrees) First() Path {
	first, _, _ := strings.Cut(string(d), subtreeEnd)
	return Path(first)
}

// Contains reports whether p is one of the directories or lies in one.
func (d Subtrees) Contains(p Path) bool {
	for dir := range strings.SplitSeq(string(d), subtreeEnd) {
		if dir != "" && (p == Path(dir) || p.Under(Path(dir))) {
			return true
		}
	}
	return false
}

// Shares reports whether the other nodes of a shared tree see p, if d are its directories on a file server.
// The empty set stands for a tree that they share as a whole.
func (d Subtrees) Shares(p Path) bool { return d == "" || d.Contains(p) }

// Without returns the directories that other does not contain.
func (d Subtrees) Without(other Subtrees) Subtrees {
	return SubtreesOf(slices.DeleteFunc(d.List(), other.Contains)...)
}

// String lists the directories for a message.
func (d Subtrees) String() string {
	return strings.ReplaceAll(strings.TrimSuffix(string(d), subtreeEnd), subtreeEnd, ", ")
}
