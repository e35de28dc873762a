package fate

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// group has the changes of a trial that stand or fall together.
type group struct {
	changes []uint32           // see Retry.Changes
	commits []*manifest.Commit // oldest first
	oldest  manifest.Revision  // of the present versions of its files; 0 if one is removed
	paths   []manifest.Path    // of the changes
	rank    int                // see Busy.Rank
	written int64              // when its files were last written, or 0 if a copy has kept an old time
	rested  manifest.Revision  // the last change of its files before the trial
}

func (g *group) last() *manifest.Commit { return g.commits[len(g.commits)-1] }

func (g *group) isWhole() bool {
	return slices.ContainsFunc(g.commits, func(c *manifest.Commit) bool { return isWhole(*c) })
}

// groupsOf divides the changes that undo some commits. The oldest group comes first.
// A new directory with files is in no group, because it returns with any of them.
func groupsOf(back []manifest.Change, commits []manifest.Commit) (all []*group) {
	tied, parents, byRoot := ties{}, map[manifest.Path]bool{}, map[manifest.Path]*group{}
	for _, ch := range slices.Backward(back) {
		parents[ch.Path.Dir()] = true
		if !parents[ch.Path] || !ch.New.Absent() {
			tied[ch.Path] = ch.Path
		}
	}
	tied.tieAll(commits)
	for i, ch := range back {
		if root := tied.root(ch.Path); root != "" {
			g := cmp.Or(byRoot[root], &group{oldest: ch.Expect})
			g.oldest = min(g.oldest, ch.Expect)
			g.paths = append(g.paths, ch.Path)
			g.changes, byRoot[root] = append(g.changes, uint32(i)), g
		}
	}
	for i, c := range commits {
		for _, ch := range c.Changes {
			g := byRoot[tied.root(ch.Path)]
			if g != nil && time.Duration(c.Time-ch.New.MTime) < maxEditAge {
				g.written = max(g.written, ch.New.MTime)
			}
			switch {
			case g == nil:
			case g.commits == nil:
				g.commits, g.rested, all = []*manifest.Commit{&commits[i]}, ch.Old.Revision, append(all, g)
			case g.last().Revision != c.Revision:
				g.commits = append(g.commits, &commits[i])
			}
		}
	}
	return all
}

// ties is a union-find structure of changed paths.
type ties map[manifest.Path]manifest.Path

// root returns "" for any other path.
func (t ties) root(p manifest.Path) manifest.Path {
	for t[p] != t[t[p]] {
		t[p] = t[t[p]]
	}
	return t[p]
}

// tie ties a changed path to another one if that is changed too, and returns the first path.
func (t ties) tie(p, other manifest.Path) manifest.Path {
	if t[other] != "" {
		t[t.root(p)] = t.root(other)
	}
	return p
}

// tieAll ties the files of a command, a directory to its files, and a link to its target. It also ties a node's keys to
// its certificates, and its removals to its new files, which may be their replacement.
func (t ties) tieAll(commits []manifest.Commit) {
	removed, keys, created := map[string]manifest.Path{}, map[string]manifest.Path{}, map[manifest.Path]string{}
	for _, c := range commits {
		var previous manifest.Path
		for _, ch := range c.Changes {
			if t[ch.Path] == "" {
				continue
			}
			t.tie(ch.Path, ch.Path.Dir())
			if ch.New.Kind == manifest.Symlink {
				t.tie(ch.Path, manifest.Path(path.Join(string(ch.Path.Dir()), ch.New.Target)))
			}
			if isWhole(c) {
				previous = t.tie(ch.Path, previous)
			}
			if MayBeKeyOrCertificate(ch.Path) {
				keys[c.ID.Node] = t.tie(ch.Path, keys[c.ID.Node])
			}
			if ch.New.Absent() {
				removed[c.ID.Node] = t.tie(ch.Path, removed[c.ID.Node])
			} else if ch.Old.Entry.Absent() {
				created[ch.Path] = c.ID.Node
			}
		}
	}
	for p, node := range created {
		t.tie(p, removed[node])
	}
}

func isWhole(c manifest.Commit) bool {
	return c.Retry.Whole || c.Retry.Of == 0 && c.Origin.Kind == manifest.FromAPI && c.Origin.ID != editsAuthor
}

// MayBeKeyOrCertificate judges a file by its name.
func MayBeKeyOrCertificate(p manifest.Path) bool {
	return slices.Contains([]string{".pem", ".key", ".crt", ".cer", ".cert"}, strings.ToLower(path.Ext(string(p))))
}
