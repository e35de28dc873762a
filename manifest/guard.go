package manifest

// DeleteLimit is how much of a tree may be deleted within the sliding window before a
// person has to approve it. Both limits have to be exceeded.
type DeleteLimit struct {
	Count   int // more than so many entries, and …
	Percent int // … more than so many percent of the tree
}

// DefaultDeleteLimit is the guard.max_delete that a new node gets.
func DefaultDeleteLimit() DeleteLimit { return DeleteLimit{Count: 20, Percent: 30} }

// Exceeded reports whether the loss of some files of a tree with size files is above both limits.
func (l DeleteLimit) Exceeded(lost, size int) bool {
	return lost > l.Count && lost*100 > size*l.Percent
}

// Deletions counts the entries that a node is about to delete. Moved files do not count, and neither
// do directories.
type Deletions struct {
	Pending int // deletions that wait to be proposed, are proposed, or are held
	Recent  int // committed from this node within the window
	Present int // entries that remain after the pending deletions, plus these deletions
}

// MassDeletion reports whether a person has to approve d. That is so if it exceeds the
// limit, or if it leaves the tree empty, however small the tree is.
func MassDeletion(l DeleteLimit, d Deletions) bool {
	if d.Pending <= 0 {
		return false
	}
	if d.Present-d.Pending <= 0 {
		return true
	}
	return l.Exceeded(d.Pending+d.Recent, d.Present+d.Recent)
}
