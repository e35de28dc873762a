package unit

import (
	"cmp"
	"path"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/versioned"
	"github.com/gatesync/gatesync/manifest"
)

// Claim names what only one file can have in a gateway, such as an application, an API or its context.
type Claim string

// Reader returns the claims of one version of a path. It returns none for content that it cannot read.
type Reader func(manifest.Path, manifest.Entry) []Claim

// Edit is a changed path with the facts that Group needs.
type Edit struct {
	Path     manifest.Path
	Old, New manifest.Entry
	Since    time.Time

	// Whole is the file or the folder with which the gateway loads the path.
	Whole manifest.Path
	// Had and Has are the claims of the old and of the new version.
	Had, Has []Claim

	// SwappedIn is the folder with which the edit was moved into the tree, or "".
	SwappedIn manifest.Path
	// HeldWith is the edit because of which this one is held, or "".
	HeldWith manifest.Path

	IsPage    bool // it lies in its Whole, but the gateway serves it without loading it
	IsRefused bool // the gateway or the check has found a fault in it
	// MayReplaceAny is set if a file can be the successor of one with which it shares no claim. That is so if it is too damaged
	// to show its claims, and in a take-back, which cannot ask the author.
	MayReplaceAny bool
}

// IsDeletion reports whether an edit removes something that the gateway loads by itself.
func (e Edit) IsDeletion() bool { return e.Path == e.Whole && !e.Old.Absent() && e.New.Absent() }

// IsAddition reports whether an edit adds something that the gateway loads by itself.
func (e Edit) IsAddition() bool { return e.Path == e.Whole && e.Old.Absent() && !e.New.Absent() }

// Overlap reports whether two files have a claim in common.
func Overlap(a, b []Claim) bool {
	return slices.ContainsFunc(a, func(c Claim) bool { return slices.Contains(b, c) })
}

// NameOf returns what a path has in common with the paths of its other versions.
func NameOf(p manifest.Path) Claim {
	name, _ := versioned.Split(string(p))
	return Claim(path.Join(string(p.Dir()), cmp.Or(name, p.Base())+path.Ext(string(p))))
}
