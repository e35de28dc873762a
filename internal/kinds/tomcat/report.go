package tomcat

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file puts the states of the WARs into words.

// report returns the state of each WAR in a directory. revisionOf returns the revision that has made a WAR as it is, or 0.
func (a *applications) report(dir string, revisionOf func(manifest.Path, *application) manifest.Revision) (r artifact.Report) {
	r.Running = map[manifest.Path]string{}
	for _, p := range slices.Sorted(maps.Keys(a.WARs)) {
		app := a.WARs[p]
		it := app.item(dir, p, revisionOf(p, app))
		r.Add(it)

		if app.State == artifact.Runs {
			r.Running[p] = app.Digest
		}
		if app.State == artifact.Pending {
			r.Open = lists.Earliest(cmp.Or(r.Open, app.Since), app.Since)
			r.Awaited = r.Open
		}
		if app.isGone() {
			continue
		}

		if app.State == artifact.Pending && !app.Replaces && !app.IsFound {
			r.FirstAwaited = append(r.FirstAwaited, p)
		}
		if app.Lacked {
			r.Lacks = append(r.Lacks, artifact.Lack{Path: string(p), Revision: it.Revision, Ran: app.Replaces})
		}
		if app.State == artifact.Refused && app.Lacked && app.Replaces && it.Revision > 0 {
			r.Outages = append(r.Outages, artifact.Outage{Path: p, Digest: app.Digest, Earlier: p})
		}
	}

	slices.SortStableFunc(r.Items, func(a, b artifact.Item) int { return cmp.Compare(b.Revision, a.Revision) })
	return r
}

func (app *application) item(dir string, p manifest.Path, rev manifest.Revision) artifact.Item {
	it := artifact.Item{Path: string(p), State: app.State, Revision: rev}
	switch app.State {
	case artifact.Pending:
		it.Why = "the gateway has yet to load it"
	case artifact.Unconfirmed:
		it.Why = cmp.Or(app.Doubt, "gatesync has no answer of Tomcat about this version")
	case artifact.NeedsRestart:
		it = it.UntilRestart()
	case artifact.Refused:
		app.explainRefusal(&it, filepath.Join(dir, string(p)), filepath.Join(dir, string(folderOf(p))))
	}
	return it
}

// explainRefusal completes an item. war and folder are paths on this machine.
func (app *application) explainRefusal(it *artifact.Item, war, folder string) {
	correctAdvice := "Tomcat's logs have the cause. Correct the file or " + artifact.UndoAdvice(it.Revision == 0) + "."
	removeFolder := "`rm -rf " + text.Quote(folder) + "`"

	switch app.Fault {
	case noAnswer:
		it.Why = "The application does not answer."
		it.Advice = correctAdvice
		it.Cause = it.Why
		it.Output = app.Complaint
	case hidden:
		it.Why = fmt.Sprintf("Tomcat serves the folder %q in its place, because it has not unpacked that folder itself.", filepath.Base(folder))
		it.Advice = "If you do not need the folder, run " + removeFolder + " on each machine that still has it."
		it.Cause = it.Why + " " + it.Advice
	case unread:
		it.Why = "Tomcat has not unpacked this version, so it still serves an earlier one."
		it.Advice = "Look into Tomcat's logs for a deployment that hangs, and restart Tomcat."
		it.Blameless = true
	case unnoticed:
		it.Why = "Tomcat ignores a change if the file's time is in the future or is that of the earlier version."
		it.Advice = "Run `touch " + text.Quote(war) + "` on that machine."
		it.Blameless = true
	case retired:
		it.Why = fmt.Sprintf("The WAR is gone, but Tomcat serves the folder %q that it has unpacked, also after a restart.",
			filepath.Base(folder))
		it.Advice = "On each machine that reports this, stop Tomcat, run " + removeFolder + ", and start Tomcat."
		it.Blameless = true
	default:
		it.Why = "It serves no version of this WAR."
		it.Advice = correctAdvice
		it.Output = app.Error
	}
}
