package wso2

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/wso2/deployer"
	"github.com/gatesync/gatesync/manifest"
)

// maxRecent is how many deletions, and how many changes of other files, are remembered.
const maxRecent = 1024

// recentCommits remembers what the newest view no longer shows about the commits that have reached a disk.
type recentCommits struct {
	self      string                              // this node's id
	foreign   map[manifest.Revision]bool          // the deletions that this disk has not made
	deleted   map[manifest.Path]manifest.Revision // artifacts
	published map[manifest.Revision]bool          // by a command, so that no disk had them first
	others    map[manifest.Path]otherChange       // files about which the log does not tell
	delayed   []time.Time                         // the looks that have found such a change, until it has had its time
}

// otherChange is the last commit of such a file.
type otherChange struct {
	revision manifest.Revision
	found    time.Time
	written  time.Time // on this disk; zero for a deleted file, and while the gateway polls
}

func (c *recentCommits) note(f artifact.Facts, ignore *manifest.Ignore, layout deployer.Layout, delay time.Duration) {
	otherChanged := false
	for _, commit := range f.Commits {
		if commit.Origin.Kind == manifest.FromAPI {
			c.published = remember(c.published, commit.Revision, true)
		}
		for _, change := range commit.Changes {
			isLink := change.New.Kind == manifest.Symlink || change.Old.Entry.Kind == manifest.Symlink
			isOther := layout.KindOf(change.Path) == "" || isLink
			switch {
			case !isOther && !change.New.Absent():
			case !change.New.IsLeaf() && !change.Old.Entry.IsLeaf(), ignore.Match(change.Path, false):
			case isOther:
				c.others = remember(c.others, change.Path, otherChange{revision: commit.Revision, found: f.Now})
				otherChanged = true
			default:
				c.deleted = remember(c.deleted, change.Path, commit.Revision)
				c.foreign = remember(c.foreign, commit.Revision, commit.ID.Node != c.self || c.published[commit.Revision])
			}
		}
	}

	// A restore changes files without a commit.
	isOther := func(p manifest.Path) bool { return layout.KindOf(p) == "" && nodeAt(f.View, p).Entry.IsLeaf() }
	if otherChanged || slices.ContainsFunc(f.Paths, isOther) {
		c.delayed = append(c.delayed, f.Now)
	}
	c.delayed = slices.DeleteFunc(c.delayed, func(at time.Time) bool { return f.Now.Sub(at).Abs() >= delay })
}

// dateOthers asks the disk when the other files have changed.
// That may be long before their commit, as with the files that were there before `up`.
func (c *recentCommits) dateOthers(root vfs.FS) {
	for p, other := range c.others {
		other.written = time.Time{}
		if st, err := root.Lstat(p); err == nil {
			other.written = changedAt(st)
		}
		c.others[p] = other
	}
}

// remember adds to a map, which begins anew when it is full.
func remember[K, V comparable](m map[K]V, key K, value V) map[K]V {
	if m == nil || len(m) >= maxRecent {
		m = map[K]V{}
	}
	m[key] = value
	return m
}

func nodeAt(view manifest.View, p manifest.Path) (n manifest.Node) {
	if view.Manifest != nil {
		n, _ = view.Manifest.Get(p)
	}
	return n
}

// withOrigin returns a change with what the cluster knows about it. A local deletion is found before its commit.
func (c *recentCommits) withOrigin(change deployer.Change, view manifest.View, self string) deployer.Change {
	n := nodeAt(view, change.Path)
	if change.Gone() {
		change.Received = n.Entry.Absent()
		return change
	}

	change.Received = !n.Entry.Absent() && (n.Author != self || c.published[n.Revision])
	change.IsCommitted = !n.Entry.Absent() && n.Entry.Digest.String() == change.Digest
	return change
}

func (c *recentCommits) committed(view manifest.View) func(manifest.Path) deployer.Committed {
	return func(p manifest.Path) deployer.Committed {
		if n := nodeAt(view, p); !n.Entry.Absent() {
			return deployer.Committed{
				Digest: n.Entry.Digest.String(), MTime: n.Entry.MTime, Revision: n.Revision, ByCommand: c.published[n.Revision],
				IsForeign: n.Author != c.self || c.published[n.Revision],
			}
		}
		return deployer.Committed{Revision: max(c.deleted[p], 1), IsForeign: c.foreign[c.deleted[p]]} // a forgotten deletion counts as old
	}
}

// addOthers completes the report of a ledger.
func (c *recentCommits) addOthers(r *artifact.Report, view manifest.View, ledger *deployer.Ledger) {
	const why = "the gateway's log does not tell about this kind of file"
	for p, change := range c.others {
		if ledger.Layout.KindOf(p) != "" && nodeAt(view, p).Entry.Kind != manifest.Symlink {
			continue
		}
		it := artifact.Item{Path: string(p), State: artifact.Unconfirmed, Revision: change.revision, Why: why}
		if !ledger.Timers.HotDeployment && cmp.Or(change.written, change.found).After(ledger.Started()) {
			it = it.UntilRestart()
		}
		r.Items = append(r.Items, it)
	}
	slices.SortFunc(r.Items, func(a, b artifact.Item) int {
		return cmp.Or(cmp.Compare(b.Revision, a.Revision), cmp.Compare(a.Path, b.Path))
	})

	if len(c.delayed) > 0 && (r.Open.IsZero() || c.delayed[0].Before(r.Open)) {
		r.Open = c.delayed[0]
	}
}

// changedPaths returns the paths at which the disk may have changed. A commit of the content that the ledger has is old news.
func changedPaths(f artifact.Facts, ledger *deployer.Ledger) []manifest.Path {
	paths := slices.Clone(f.Paths)
	for _, commit := range f.Commits {
		for _, change := range commit.Changes {
			known := ledger.VersionOf(change.Path)
			if known.Gone() || known.Digest != change.New.Digest.String() || change.New.Touches != 0 {
				paths = append(paths, change.Path)
			}
		}
	}
	return paths
}
