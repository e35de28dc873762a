package history

import (
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
)

// MaxRenameGap is how far apart the two halves of a rename may be committed. They can be in
// different revisions, because a node waits before it believes a deletion.
const MaxRenameGap = 10 * time.Second

// Rename is a file or a directory that has got another path.
type Rename struct{ From, To manifest.Path }

// Renames finds the renames that have at least one half in the commit c. The log does not record
// renames. A file counts as renamed if the same node deleted it and added its content elsewhere, in
// c or in one of the commits near. It also counts if c alone moved it to another directory and edited
// it. A deleted directory counts as renamed if such a file has the same path below an added one.
func Renames(c manifest.Commit, near []manifest.Commit) []Rename {
	deleted, added := halves(c.Changes)
	found := pairs(deleted, added)
	found = append(found, editedMoves(deleted, added, found)...)
	for _, other := range near {
		if other.Revision == c.Revision || other.Tree != c.Tree || other.ID.Node != c.ID.Node ||
			time.Duration(other.Time-c.Time).Abs() > MaxRenameGap {
			continue
		}
		otherDeleted, otherAdded := halves(other.Changes)
		there := pairs(otherDeleted, otherAdded)
		more := pairs(unpaired(otherDeleted, there), unpaired(added, found))
		found = append(found, append(more, pairs(unpaired(deleted, found), unpaired(otherAdded, there))...)...)
	}
	return append(found, directories(found, append([]manifest.Commit{c}, near...))...)
}

// halves returns the files and links that changes delete and add.
func halves(changes []manifest.Committed) (deleted, added []deletions.File) {
	for _, ch := range changes {
		switch {
		case ch.New.Absent() && ch.Old.Entry.IsLeaf():
			deleted = append(deleted, deletions.File{Path: ch.Path, Content: deletions.ContentOf(ch.Old.Entry)})
		case ch.Old.Entry.Absent() && ch.New.IsLeaf():
			added = append(added, deletions.File{Path: ch.Path, Content: deletions.ContentOf(ch.New)})
		}
	}
	return deleted, added
}

// pairs matches files by their content. Empty files must also have the same name.
func pairs(deleted, added []deletions.File) (found []Rename) {
	missing := lists.Map(deleted, func(f deletions.File) deletions.Missing { return deletions.Missing{File: f} })
	arrived := lists.Map(added, func(f deletions.File) deletions.New { return deletions.New{File: f} })
	moves, empty := deletions.Moves(missing, arrived), manifest.DigestOf(nil)
	for i, from := range deleted {
		j, moved := moves[i]
		if moved && from.Path != added[j].Path && (from.Content.Digest != empty || from.Path.Base() == added[j].Path.Base()) {
			found = append(found, Rename{from.Path, added[j].Path})
		}
	}
	return found
}

// unpaired returns the files that are part of none of the renames.
func unpaired(files []deletions.File, renames []Rename) []deletions.File {
	paired := map[manifest.Path]bool{}
	for _, r := range renames {
		paired[r.From], paired[r.To] = true, true
	}
	return slices.DeleteFunc(slices.Clone(files), func(f deletions.File) bool { return paired[f.Path] })
}

// editedMoves matches the remaining files by their name, where only one deleted and one added file has it.
func editedMoves(deleted, added []deletions.File, known []Rename) (found []Rename) {
	byName := func(files []deletions.File) map[string][]manifest.Path {
		paths := map[string][]manifest.Path{}
		for _, f := range unpaired(files, known) {
			paths[f.Path.Base()] = append(paths[f.Path.Base()], f.Path)
		}
		return paths
	}
	from, to := byName(deleted), byName(added)
	for _, f := range deleted {
		if name := f.Path.Base(); len(from[name]) == 1 && from[name][0] == f.Path && len(to[name]) == 1 {
			found = append(found, Rename{f.Path, to[name][0]})
		}
	}
	return found
}

// directories derives the renames of directories from those of their files.
func directories(files []Rename, commits []manifest.Commit) (found []Rename) {
	deleted, added := map[manifest.Path]bool{}, map[manifest.Path]bool{}
	for _, c := range commits {
		for _, ch := range c.Changes {
			if ch.Old.Entry.IsDir() && ch.New.Absent() {
				deleted[ch.Path] = true
			} else if ch.New.IsDir() && ch.Old.Entry.Absent() {
				added[ch.Path] = true
			}
		}
	}
	for _, r := range files {
		for r.From.Base() == r.To.Base() {
			if r = (Rename{r.From.Dir(), r.To.Dir()}); !deleted[r.From] || !added[r.To] {
				break
			}
			found, added[r.To] = append(found, r), false
		}
	}
	slices.SortFunc(found, func(a, b Rename) int { return strings.Compare(string(a.To), string(b.To)) })
	return found
}
