package browse

import (
	"cmp"
	"iter"
	"slices"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
)

const (
	versionsPerPage = 20
	searchBatch     = 200 // commits that are in memory at once while the history is searched
)

// Commit returns a revision.
func (b Browser) Commit(n manifest.Revision) (manifest.Commit, error) {
	if found := b.History("", n, 1); len(found) == 1 && found[0].Revision == n {
		return found[0], nil
	}
	return manifest.Commit{}, notFound("The history of this node has no revision %s. It is older than history.keep, or has not arrived yet.",
		text.Count(n))
}

// Version is what one revision did to a file.
type Version struct {
	Commit    manifest.Commit // with only the change of the file
	MovedFrom manifest.Path   // the revision deleted the same content there
}

// Change returns the change of the file.
func (v Version) Change() manifest.Committed { return v.Commit.Changes[0] }

// File is a path with a page of its history.
type File struct {
	Node     manifest.Node     // as committed; zero if the path does not exist
	Versions []Version         // the newest first
	Older    manifest.Revision // where the next page begins; 0: there is none
}

// File returns a path with its versions from a revision (0: the newest) backwards. The path
// may be unknown, because a node can have a file that was never committed.
func (b Browser) File(tree string, p manifest.Path, from manifest.Revision) (File, error) {
	v, err := b.view(tree)
	if err != nil {
		return File{}, err
	}
	var f File
	f.Node, _ = v.Manifest.Get(p)
	from = cmp.Or(from, f.Node.Revision)
	for {
		version, ok := b.Version(tree, p, from)
		if !ok {
			return f, nil
		}
		if len(f.Versions) == versionsPerPage {
			f.Older = version.Commit.Revision
			return f, nil
		}
		f.Versions = append(f.Versions, version)
		// A change names the one before it. Only the time before an addition needs a search.
		from = version.Commit.Revision - 1
		if old := version.Change().Old.Revision; old != 0 {
			from = min(from, old)
		}
		if from == 0 {
			return f, nil
		}
	}
}

// Version finds the newest change of a path that is not newer than a revision (0: the newest).
func (b Browser) Version(tree string, p manifest.Path, from manifest.Revision) (Version, bool) {
	for c := range b.Commits(tree, from) {
		if i := slices.IndexFunc(c.Changes, func(ch manifest.Committed) bool { return ch.Path == p }); i >= 0 {
			v := Version{Commit: c, MovedFrom: movedFrom(c, c.Changes[i])}
			v.Commit.Changes = []manifest.Committed{c.Changes[i]}
			return v, true
		}
	}
	return Version{}, false
}

// Commits yields the history of a tree ("": of all), from a revision (0: the newest) backwards.
func (b Browser) Commits(tree string, from manifest.Revision) iter.Seq[manifest.Commit] {
	return func(yield func(manifest.Commit) bool) {
		for batch := b.History(tree, from, 1); len(batch) > 0; batch = b.History(tree, batch[len(batch)-1].Revision-1, searchBatch) {
			for _, c := range batch {
				if !yield(c) || c.Revision == 1 {
					return
				}
			}
		}
	}
}

// movedFrom returns the only path at which a commit deletes the content that it adds.
func movedFrom(c manifest.Commit, added manifest.Committed) (from manifest.Path) {
	if !added.Old.Entry.Absent() || !added.New.HasContent() || added.New.Size == 0 {
		return ""
	}
	for _, ch := range c.Changes {
		if ch.New.Absent() && ch.Old.Entry.SameContent(added.New) {
			if from != "" {
				return ""
			}
			from = ch.Path
		}
	}
	return from
}
