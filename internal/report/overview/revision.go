package overview

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
)

// Revision is one revision of the log in short.
type Revision struct {
	Number                  uint64
	Time                    time.Time
	Node, Tree, Message     string
	Added, Changed, Deleted int
	Paths                   []Path // the first of them

	fillsEmptyTree bool // see markImport
}

// Path is a changed path, with + for added, ~ for changed and - for deleted.
type Path struct{ Sign, Name string }

// More returns how many changed paths are not named.
func (r Revision) More() int { return r.Added + r.Changed + r.Deleted - len(r.Paths) }

// RevisionOf describes a commit. Node is the id of the author.
func RevisionOf(c manifest.Commit) Revision {
	r := Revision{Number: uint64(c.Revision), Time: time.Unix(0, c.Time), Node: c.ID.Node, Tree: c.Tree, Message: c.Message}
	counts := map[string]int{}
	for _, ch := range c.Changes {
		sign := text.Change(ch, "+", "~", "-")
		counts[sign]++
		if len(r.Paths) < maxPaths {
			r.Paths = append(r.Paths, Path{sign, string(ch.Path)})
		}
	}
	r.Added, r.Changed, r.Deleted = counts["+"], counts["~"], counts["-"]
	return r
}

// named returns revisions with the names of their authors, where those are known.
func named(list []Revision, members []status.MemberStatus) []Revision {
	list = slices.Clone(list)
	for i := range list {
		author, _ := lists.Find(members, func(m status.MemberStatus) bool { return m.ID == list[i].Node })
		list[i].Node = cmp.Or(author.Name, list[i].Node)
	}
	return list
}

// markImport marks the oldest listed revision of a tree if the tree was empty before it. The list has the newest first.
// The log does not name imports, so this counts back from the tree's present number of entries.
func markImport(list []Revision, t status.TreeStatus) {
	var oldest *Revision
	entries := t.Entries
	for i, r := range list {
		if r.Tree == t.Name && r.Number <= t.Applied {
			entries -= r.Added - r.Deleted
			oldest = &list[i]
		}
	}
	if oldest != nil {
		onlyAdds := oldest.Changed == 0 && oldest.Deleted == 0
		oldest.fillsEmptyTree = onlyAdds && entries == 0
	}
}
