package browse

import (
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Committed returns the newest files of a tree, like Source.View.
type Committed func(tree string) (manifest.View, bool)

// IsFolder reports whether a held change is about a folder, and about no file. A deletion does not tell that by itself.
func (view Committed) IsFolder(item *pb.HeldItem) bool {
	local, _ := proto.ToEntry(item.GetEntry()) // a node that does not know the entry sends none
	var committed manifest.Entry
	if v, isKnown := view(item.GetTree()); isKnown {
		committed = v.Manifest.Entry(manifest.Path(item.GetPath()))
	}

	hasFile := local.IsLeaf() || committed.IsLeaf()
	return !hasFile && (local.IsDir() || committed.IsDir())
}

// Tally counts changes as people do. Folders follow their files, so they count only where there is no file.
// Roots counts the trees whose whole directory is held.
type Tally struct{ Files, Folders, Roots int }

// Add counts one change.
func (t *Tally) Add(isFolder bool) {
	if isFolder {
		t.Folders++
	} else {
		t.Files++
	}
}

// Count returns the number of files, or else that of folders.
func (t Tally) Count() int {
	if t.Files == 0 {
		return t.Folders + t.Roots
	}
	return t.Files
}

func (t Tally) String() string {
	if t.Roots > 0 {
		whole := text.Verb(t.Roots, "the whole directory", text.Plural(t.Roots, "whole tree"))
		if rest := (Tally{Files: t.Files, Folders: t.Folders}); rest.Count() > 0 {
			return whole + " and " + rest.String()
		}
		return whole
	}
	if t.Files == 0 && t.Folders > 0 {
		return text.Plural(t.Folders, "folder")
	}
	return text.Plural(t.Files, "file")
}

// HeldTally counts held changes, and the deletions among them.
type HeldTally struct{ All, Deleted Tally }

// Tally counts some held changes.
func (view Committed) Tally(items []*pb.HeldItem) (t HeldTally) {
	for _, item := range items {
		if len(item.GetPath()) == 0 {
			t.All.Roots++
			continue
		}

		isFolder := view.IsFolder(item)
		t.All.Add(isFolder)
		if item.GetChange() == "delete" {
			t.Deleted.Add(isFolder)
		}
	}
	return t
}
