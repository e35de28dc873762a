package tomcat

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file relates the states of the applications to the commits of a look.

// report completes that of the applications. isUntold is set if the tree cannot be read.
func (f *follower) report(facts artifact.Facts, isUntold bool) artifact.Report {
	r := f.memory.report(f.dir, func(p manifest.Path, app *application) source { return blamedSource(facts.View, p, app) })
	f.addDescriptors(&r)
	f.addKept(&r, facts.View)
	r.Stopped, r.Versions = facts.Stopped, f.versions
	f.runs.Note(r)

	others, hasPages := f.othersIn(facts)
	if isUntold || hasPages || len(others) > 0 {
		f.untold = append(f.untold, facts.Now)
	}
	f.untold = slices.DeleteFunc(f.untold, func(at time.Time) bool { return facts.Now.Sub(at).Abs() >= f.Time })
	if len(f.untold) > 0 && (r.Open.IsZero() || f.untold[0].Before(r.Open)) {
		r.Open = f.untold[0]
	}

	if len(others) > 0 {
		f.others = others
	}
	r.Items = append(r.Items, f.others...)
	return r
}

// othersIn returns the first files outside of applications that the commits of a look have changed.
// hasPages is set if they have changed files that a running folder serves without a reload, after its cache has expired.
func (f *follower) othersIn(facts artifact.Facts) (items []artifact.Item, hasPages bool) {
	const most, why = 9, "Tomcat's log does not tell about this kind of file"
	for _, c := range slices.Backward(facts.Commits) {
		applications := applicationsIn(c)
		for _, ch := range c.Changes {
			dir, below := splitFolder(ch.Path)
			app := f.memory.WARs[dir]
			isFile := ch.New.IsLeaf() || ch.Old.Entry.IsLeaf()
			switch {
			case !isFile, isWAR(ch.Path) && ch.New.Kind != manifest.Symlink:
			case app != nil && below != "":
				hasPages = hasPages || !applications[dir] && !app.isGone()
			case below != "" && (f.files.hasWAR[dir] || applications[dir]):
			case len(items) < most:
				items = append(items, artifact.Item{Path: string(ch.Path), State: artifact.Unconfirmed, Revision: c.Revision, Why: why})
			}
		}
	}
	return items, hasPages
}

// applicationsIn returns the folders that Tomcat loads or undeploys for a commit. The disk may lack them at this look.
func applicationsIn(c manifest.Commit) map[manifest.Path]bool {
	return lists.Set(lists.Collect(c.Changes, func(ch manifest.Committed) (manifest.Path, bool) {
		dir, below := splitFolder(ch.Path)
		return dir, below == webInf || needsReload(below)
	}))
}

// sourceOf returns the committed file that has made an application as it is on the disk.
func sourceOf(view manifest.View, p manifest.Path, app *application) source {
	own := source{path: p, digest: app.Digest}
	if !isWAR(p) && !app.isGone() {
		own.path = p.Join(webXML)
	}
	if view.Manifest == nil {
		return own
	}

	n, exists := view.Manifest.Get(own.path)
	isCommitted := exists && n.Entry.Digest.String() == app.Digest || !exists && app.Digest == noDescriptor
	switch {
	case !exists && app.isGone():
		own.revision = app.Deletion
	case isCommitted && app.Revision > n.Revision:
		return source{path: app.File, digest: view.Manifest.Entry(app.File).Digest.String(), revision: app.Revision}
	case isCommitted:
		own.revision = n.Revision
	}
	return own
}

// blamedSource is sourceOf, but has no revision if a hand edit has broken a folder that ran with its last one.
// Any later revision keeps the blame, because an edit beside a faulty release must not let that pass.
func blamedSource(view manifest.View, p manifest.Path, app *application) source {
	file := sourceOf(view, p, app)
	hasPassed := file.revision != 0 && file.revision <= app.Passed
	if app.State == artifact.Refused && hasPassed && hasEditedCode(view.Manifest, p, app) {
		file.revision = 0
	}
	return file
}

// notePassed notes the revision of each folder that Tomcat has loaded without a refusal.
func (a *applications) notePassed(view manifest.View) {
	for p, app := range a.WARs {
		if !isWAR(p) && app.mayRun() && !app.isStale() {
			app.Passed = max(app.Passed, sourceOf(view, p, app).revision)
		}
	}
}

// hasEditedCode reports whether the code of a folder on the disk differs from the committed one.
func hasEditedCode(committed *manifest.Manifest, dir manifest.Path, app *application) (isEdited bool) {
	if app.codeFiles == nil { // it has not been read since the daemon's start
		return false
	}

	for p, v := range app.codeFiles {
		if e := committed.Entry(p); e.Absent() || e.Kind == manifest.File && e.Digest.String() != v.Digest {
			return true
		}
	}

	committed.Under(dir, func(p manifest.Path, n manifest.Node) bool {
		_, below := splitFolder(p)
		_, exists := app.codeFiles[p]
		isEdited = n.Entry.IsLeaf() && needsReload(below) && below != webXML && !exists
		return !isEdited
	})
	return isEdited
}
