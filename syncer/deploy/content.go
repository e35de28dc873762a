package deploy

import (
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// maxReleaseSearch is how many revisions are searched for the release that a deployment repeats.
const maxReleaseSearch = 100

// History has the commits of the trees.
type History interface {
	// Since returns the commits after a revision, and reports whether it has all of them.
	Since(tree string, after manifest.Revision) ([]manifest.Commit, bool)
	// History returns the commits up to a revision, the newest first.
	History(tree string, upTo manifest.Revision, limit int) []manifest.Commit
}

// reading is what a commit has found on the disk.
type reading struct {
	base  manifest.View
	edits []Edit // also those that another node has committed meanwhile
	// changes are what the log lacks of the edits. It has the rest as of upTo.
	changes []manifest.Change
	upTo    manifest.Revision
}

// Outcome is a deployment that is committed.
type Outcome struct {
	manifest.Result
	read reading
}

// Content has the entries that the gateways must run for a deployment to succeed. A deleted path has an absent entry.
type Content map[manifest.Path]manifest.Entry

// Content returns the content of the deployment, and the revision that the gateways need for it.
//
// A file that the tree already had is no edit, although it may belong to the release. So the content also
// has the files that a rollout took back during the deployment. A deployment without edits repeats the
// last release, and has the files of that.
func (o Outcome) Content(log History, tree string) (Content, manifest.Revision) {
	base, content := o.read.base, Content{}
	if len(o.read.edits) == 0 {
		for _, ch := range lastRelease(log, tree, base.Revision) {
			if base.Manifest.Entry(ch.Path).Same(ch.New) {
				content[ch.Path] = ch.New
			}
		}
	}
	later, _ := log.Since(tree, base.Revision) // Compare finds the changes of revisions that the history has lost
	for _, c := range later {
		if c.TakesBack == 0 || c.TakesBack > base.Revision {
			continue
		}
		for _, ch := range c.Changes {
			content[ch.Path] = base.Manifest.Entry(ch.Path)
		}
	}
	for _, e := range o.read.edits {
		content[e.Path] = e.Disk
	}
	rev := max(base.Revision, o.Revision, o.AsOf)
	for _, c := range later {
		if slices.ContainsFunc(c.Changes, content.has) {
			rev = max(rev, c.Revision)
		}
	}
	return content, rev
}

// lastRelease returns the changes of the newest commit up to a revision that a command has made.
func lastRelease(log History, tree string, upTo manifest.Revision) []manifest.Committed {
	isRelease := func(c manifest.Commit) bool { return c.Origin.Kind == manifest.FromAPI && len(c.Changes) > 0 }
	c, _ := lists.Find(log.History(tree, upTo, maxReleaseSearch), isRelease)
	return c.Changes
}

// has reports whether a change gives a path its entry of the content.
func (c Content) has(ch manifest.Committed) bool {
	e, ok := c[ch.Path]
	return ok && e.Same(ch.New)
}

// Compare returns the sorted paths on which a tree differs from the content, and the newest revision
// that has written one of the other paths.
func (c Content) Compare(tree *manifest.Manifest) (differing []manifest.Path, written manifest.Revision) {
	for p, want := range c {
		switch now, _ := tree.Get(p); {
		case now.Entry.Same(want):
			written = max(written, now.Revision)
		case want.Absent() && now.Entry.IsDir(): // another file may need the directory again
		default:
			differing = append(differing, p)
		}
	}
	slices.SortFunc(differing, manifest.Compare)
	return differing, written
}
