package tomcat

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file keeps the applications whose removal would do lasting harm to this Tomcat.

// obstacle is why an application is not removed. The zero value is none.
type obstacle struct {
	why, advice string
	isPassing   bool // the node ends it by itself, so it is no refusal
}

// whyStays returns the obstacle to the removal of a file, a folder or a link. cluster is the committed tree, or nil.
func (in installation) whyStays(p manifest.Path, cluster *manifest.Manifest) obstacle {
	tomcat := in.reader()
	for _, c := range tomcat.contextsOfStart() {
		isRead := slices.Contains(c.reads, p) || tomcat.otherTree == "" && c.readsApplication(p)
		if isRead && !c.hasOtherForm(p, cluster) {
			return obstacle{
				why:       fmt.Sprintf("It is not removed, because Tomcat could not start again: %s needs it.", c.declaration),
				advice:    "Remove that Context from server.xml and restart Tomcat, or revert the removal.",
				isPassing: tomcat.awaitsLink(c, cluster),
			}
		}
	}
	if p.Dir() != "" {
		return obstacle{}
	}

	if path, err := in.whyLosesDescriptor(folderOf(p)); err != nil {
		advice := adviceToWrite(filepath.Dir(path))
		if errors.Is(err, errAttributes) {
			advice = "Give the descriptor to the daemon's user and group, or delete it if it is to go too."
		}
		return obstacle{
			why:    fmt.Sprintf("It is not removed, because Tomcat would delete its descriptor, and gatesync could not put %s back: %v.", path, err),
			advice: advice,
		}
	}
	return obstacle{}
}

// awaitsLink reports whether the cluster has another target for a link on the way of a context.
func (in installation) awaitsLink(c webContext, cluster *manifest.Manifest) bool {
	return cluster != nil && slices.ContainsFunc(c.reads, func(p manifest.Path) bool {
		target, err := os.Readlink(filepath.Join(in.treeDir(), string(p)))
		committed := cluster.Entry(p)
		return err == nil && committed.Kind == manifest.Symlink && committed.Target != target
	})
}

// hasOtherForm reports whether the cluster has a folder in the place of a WAR, or the reverse, and whether the context takes that.
func (c webContext) hasOtherForm(p manifest.Path, cluster *manifest.Manifest) bool {
	folder := folderOf(p)
	takesBoth := c.isOfTree && filepath.Base(c.source) == string(folder)
	switch {
	case cluster == nil, !takesBoth:
		return false
	case isWAR(p):
		return !cluster.Entry(folder).Absent()
	}
	return !cluster.Entry(folder + ".war").Absent()
}

// Keeps implements artifact.Witness. It may run during a look, so it uses nothing that a look changes.
func (f *follower) Keeps(r artifact.Removal) bool {
	stays, err := vfs.Pass(f.base, "read", func() (bool, error) {
		tomcat := f.settings.present()
		dir, below := splitFolder(r.Path)
		if below != webXML {
			return tomcat.whyStays(r.Path, f.cluster.Load()) != obstacle{}, nil
		}

		// A folder that loses its files in several revisions keeps its web.xml, and so Tomcat keeps its descriptor.
		_, err := tomcat.whyLosesDescriptor(dir)
		return err != nil, nil
	}, nil)
	return stays || err != nil
}

// addKept adds to a report the applications that the cluster has removed, and that stay here.
func (f *follower) addKept(r *artifact.Report, view manifest.View) {
	if view.Manifest == nil {
		return
	}

	removals := maps.Clone(f.removals)
	for p, app := range f.memory.WARs {
		if app.Deletion != 0 && !app.isGone() {
			removals[p] = app.Deletion
		}
	}

	tomcat := f.tomcat
	isRemoved := func(p manifest.Path) bool { return view.Manifest.Entry(p).Absent() }
	for _, p := range lists.Filter(slices.Sorted(maps.Keys(removals)), isRemoved) {
		o, err := vfs.Pass(f.base, "read", func() (obstacle, error) { return tomcat.whyStays(p, view.Manifest), nil }, nil)
		if err == nil && o != (obstacle{}) && !o.isPassing {
			r.Add(artifact.Item{
				Path: string(p), State: artifact.Refused, Revision: removals[p], Why: o.why, Advice: o.advice, Cause: o.why + " " + o.advice,
			})
		}
	}
}

// readAtStart returns the entries of the tree without which Tomcat cannot start, or none while its files hang.
func (f *follower) readAtStart() []manifest.Path {
	tomcat := f.tomcat.reader()
	contexts, _ := vfs.Pass(f.base, "read", func() ([]webContext, error) { return tomcat.contextsOfStart(), nil }, nil)
	return slices.Concat(lists.Map(contexts, func(c webContext) []manifest.Path { return c.reads })...)
}

// noteRemovals keeps the revisions that have removed links and plain folders from the top of the tree,
// or anything that Tomcat needs for its start, while the disk has those.
func (f *follower) noteRemovals(facts artifact.Facts, root vfs.FS) {
	needed := sync.OnceValue(f.readAtStart)
	for _, c := range facts.Commits {
		for _, ch := range c.Changes {
			isRemoved := ch.New.Absent() && f.memory.WARs[ch.Path] == nil
			if isRemoved && (ch.Path.Dir() == "" || slices.Contains(needed(), ch.Path)) {
				f.removals[ch.Path] = c.Revision
			}
		}
	}

	maps.DeleteFunc(f.removals, func(p manifest.Path, _ manifest.Revision) bool {
		_, err := root.Lstat(p)
		return err != nil || f.files.folders[p].hasTracker()
	})
}
