package repair

import (
	"github.com/gatesync/gatesync/manifest"
)

// Files counts the files and links of a tree. nil is an empty tree.
func Files(tree *manifest.Manifest) int {
	if tree == nil {
		return 0
	}
	return tree.Leaves()
}

// HeldPart is reported as the number of held files while a part of a large import is held. It exceeds the size of any
// tree, because the committed files are the other parts and replace nothing.
const HeldPart = 1 << 40

// LacksImport reports whether a committed tree is unfit to be served while a node holds that many files of
// its first import. A tree that was filled in another way is fit.
func LacksImport(committed *manifest.Manifest, held uint64) bool {
	return held > 0 && held > uint64(Files(committed))
}

// Removal counts the files of a disk before a restore of the whole tree.
type Removal struct {
	Committed int // the cluster's files
	Imported  int // held new files that belong to the first import
	Refused   int // other new files that the check refuses
	Other     int // new files that other guards hold
}

// NeedsForce reports whether the restore removes more of a first import than the deletion guard allows.
// While the cluster has no file, each held file may be a part of the import.
func (r Removal) NeedsForce(limit manifest.DeleteLimit) bool {
	if r.Committed == 0 {
		return r.Imported+r.Refused > 1 || limit.Exceeded(r.Files(), r.Files())
	}
	return r.Imported > r.Committed || limit.Exceeded(r.Imported, r.Imported+r.Committed)
}

// Files returns how many files the restore removes.
func (r Removal) Files() int { return r.Imported + r.Refused + r.Other }
