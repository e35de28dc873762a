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

// source is the file that stands for an application in a report. Its revision is 0 unless the disk has the committed version.
type source struct {
	path     manifest.Path
	digest   string
	revision manifest.Revision
}

// report returns the state of each application in a directory.
func (a *applications) report(dir string, sourceOf func(manifest.Path, *application) source) (r artifact.Report) {
	r.Running = map[manifest.Path]string{}
	for _, p := range slices.Sorted(maps.Keys(a.WARs)) {
		app := a.WARs[p]
		if app.IsRetiring && app.State != artifact.Runs {
			continue
		}

		file := sourceOf(p, app)
		it := app.item(dir, p, file)
		r.Add(it)

		if it.State == artifact.Runs {
			r.Running[file.path] = file.digest
		}
		if it.State == artifact.Pending {
			since := app.Since
			if app.State != artifact.Pending {
				since = app.StaleSince
			}
			r.Open = lists.Earliest(cmp.Or(r.Open, since), since)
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
		if app.State == artifact.Refused && app.Lacked && app.Replaces {
			r.Outages = append(r.Outages, artifact.Outage{Path: file.path, Digest: file.digest, Earlier: file.path})
		}
	}

	slices.SortStableFunc(r.Items, func(a, b artifact.Item) int { return cmp.Compare(b.Revision, a.Revision) })
	return r
}

func (app *application) item(dir string, p manifest.Path, file source) artifact.Item {
	it := artifact.Item{Path: string(file.path), State: app.State, Revision: file.revision}
	changed := filepath.Join(dir, string(p))
	if !isWAR(p) {
		changed = filepath.Join(changed, webXML)
	}

	if app.whyHarms != "" {
		it.State, it.Why = artifact.Refused, app.whyHarms
		it.Advice = "Release it under the name that this context reads, and " + artifact.UndoAdvice(it.Revision == 0) + "."
		it.Cause = it.Why
		return it
	}

	isLoaded := app.State != artifact.Pending && app.State != artifact.Refused && !app.owesReload()
	if isLoaded && app.whyRestart != "" {
		it = it.UntilRestart()
		it.Why = app.whyRestart + " So an earlier version still runs."
		return it
	}

	if app.owesReload() {
		it.State = artifact.Pending
	} else if app.isStale() && app.mayRun() {
		it.State, it.AwaitsReload = artifact.Unconfirmed, true
		it.Why = "Tomcat still runs the earlier code, until it is restarted"
		if app.Digest != noDescriptor {
			it.Why += " or you run `touch " + text.Quote(changed) + "`"
		}
		return it
	}

	switch it.State {
	case artifact.Pending:
		it.Why = "the gateway has yet to load it"
	case artifact.Unconfirmed:
		it.Why = cmp.Or(app.Doubt, "gatesync has no answer of Tomcat about this version")
	case artifact.NeedsRestart:
		it = it.UntilRestart()
	case artifact.Refused:
		app.explainRefusal(&it, changed, filepath.Join(dir, string(folderOf(p))))
	}
	return it
}

// explainRefusal completes an item. war and folder are paths on this machine.
func (app *application) explainRefusal(it *artifact.Item, war, folder string) {
	adviseCorrection := func() {
		it.Advice = "Tomcat's logs have the cause. Correct the file or " + artifact.UndoAdvice(it.Revision == 0) + "."
		it.AdvisesRevert = it.Revision > 0
	}
	removeFolder := "`rm -rf " + text.Quote(folder) + "`"

	switch app.Fault {
	case noAnswer:
		it.Why = "The application does not answer."
		adviseCorrection()
		it.Cause = it.Why
		it.Output = app.Complaint
	case noServlet:
		it.Why = app.explainServlet()
		if app.LostServlet == "" {
			it.Cause = it.Why
		}
		adviseCorrection()
		it.Output = app.LostServlet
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
		it.Why = "It serves no version of this application."
		adviseCorrection()
		it.Output = app.Error
	}
}
