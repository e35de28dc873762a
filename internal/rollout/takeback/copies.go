package takeback

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file finds the copies that a write on another node may replace. A copy is an edit in a tree that is no save.

// Refusal is a committed file in which a gateway has found a fault.
type Refusal struct {
	Path    manifest.Path
	File    manifest.Node
	Earlier manifest.Path // the file from which the gateway ran a service that it has lost, or ""; it may be Path
}

// Refusals returns the files of the newest manifest that some gateways report as faulty. A file can occur several times.
func Refusals(reports []artifact.Summary, newest *manifest.Manifest) (all []Refusal) {
	for _, said := range reports {
		for _, o := range said.Outages {
			if file, _ := newest.Get(o.Path); file.Entry.Digest.String() == o.Digest {
				all = append(all, Refusal{Path: o.Path, File: file, Earlier: o.Earlier})
			}
		}

		for _, it := range said.Items {
			file, _ := newest.Get(manifest.Path(it.Path))
			isFaulty := it.State == artifact.Refused && !it.Blameless
			if isFaulty && file.Entry.HasContent() && file.Revision == it.Revision {
				all = append(all, Refusal{Path: manifest.Path(it.Path), File: file})
			}
		}
	}
	return all
}

// WasCopiedBefore reports whether the file is a copy from before some time, in Unix nanoseconds. c has committed it.
// A copy can wait for its commit, so its modification time counts too.
func (r Refusal) WasCopiedBefore(c manifest.Commit, at int64) bool {
	isCopy := InPlace(c) && !IsSaved(c, r.Path)
	return isCopy && min(c.Time, cmp.Or(r.File.Entry.MTime, c.Time)) < at
}

// WouldUndoGoodCopy reports whether an edit has the content that a commit has overwritten, and no gateway has refused the new one.
// Such an edit may be a touch or a chmod, which would have kept the new content in one shared directory.
// A file that was removed and created again is neither.
func WouldUndoGoodCopy(edit manifest.Change, c manifest.Commit, refusals []Refusal) bool {
	ch, _ := lists.Find(c.Changes, func(ch manifest.Committed) bool { return ch.Path == edit.Path })
	isOverwritten := ch.New.HasContent() && !ch.New.SameContent(ch.Old.Entry)
	mayBeTouched := edit.New.HasContent() && edit.New.SameContent(ch.Old.Entry) && edit.MissingSince == 0
	isRefused := slices.ContainsFunc(refusals, func(r Refusal) bool { return r.Path == edit.Path })
	return isOverwritten && mayBeTouched && !isRefused
}
