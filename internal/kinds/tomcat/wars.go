package tomcat

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/policy/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file puts the lines of the log into one order with the changes of the WARs. It reads no clock and no disk.

const (
	// startTimeout is how long a deployment may take before nothing waits for it any more.
	startTimeout = 5 * time.Minute
	// deletionMemory is how long a deletion without a line is shown.
	deletionMemory = time.Minute
)

// version is one WAR on the disk. The zero value is a missing file.
type version struct {
	Size   int64  `json:"size"`
	MTime  int64  `json:"mtime"`
	Digest string `json:"digest"`
}

func (v version) isGone() bool { return v == version{} }

// application is what is known about one WAR.
type application struct {
	version
	State artifact.State `json:"state"`
	Since time.Time      `json:"since"`           // when the change was found that is pending
	Error string         `json:"error,omitempty"` // of the last deployment
	// Replaces is set if the file has had an earlier version that Tomcat may have served. Lacked is set while it serves none.
	Replaces bool `json:"replaces,omitempty"`
	Lacked   bool `json:"lacked,omitempty"`

	// Begun is when the deployment began that is under way, or zero. IsCurrent is set if it has read the present version.
	Begun     time.Time `json:"begun"`
	IsCurrent bool      `json:"is_current,omitempty"`

	// isInDoubt is set during one step if a deployment that begins in it may be that of the version before.
	isInDoubt bool
}

// applications has the WARs of an appBase.
type applications struct {
	WARs    map[manifest.Path]*application `json:"wars"`
	HeardAt time.Time                      `json:"heard_at"` // of the last line about any of them
}

// step takes the lines that were read, and the files as they were after that. A line never precedes its change, so the files go first.
// delay is how long a change waits for its first line.
func (a *applications) step(now time.Time, files map[manifest.Path]version, events []event, delay time.Duration) {
	for p := range a.WARs {
		a.change(now, p, files[p])
	}
	for p, v := range files {
		a.change(now, p, v)
	}

	for _, e := range events {
		a.hear(now, e)
	}
	a.expire(now, delay)
}

func (a *applications) change(now time.Time, p manifest.Path, v version) {
	app := cmp.Or(a.WARs[p], &application{})
	if app.version == v {
		return
	}

	wasUnread := app.State == artifact.Pending && !app.IsCurrent && !app.isGone()
	if !app.isGone() && (app.State == artifact.Runs || app.State == artifact.Unconfirmed) {
		app.Replaces = true
	}
	app.version, app.State, app.Since = v, artifact.Pending, now
	app.IsCurrent, app.isInDoubt = false, wasUnread
	a.WARs[p] = app
}

func (a *applications) hear(now time.Time, e event) {
	a.HeardAt = now
	app := a.WARs[e.war]
	switch {
	case app == nil:
	case app.isGone() && e.verb == undeploys:
		delete(a.WARs, e.war)
	case e.verb == begins:
		app.Begun, app.IsCurrent, app.Error = now, !app.isInDoubt && !app.isGone(), ""
	case e.verb == fails && !app.Begun.IsZero(): // the reload of an application that was not running has no further line
		app.Error = e.text
		app.end()
	case e.verb == ends:
		app.end()
	}
}

// end gives the verdict of a deployment to the version that it has read.
func (app *application) end() {
	if app.IsCurrent {
		app.Lacked = app.Error != ""
		app.State = artifact.Runs
		if app.Lacked {
			app.State = artifact.Refused
		}
	}
	app.Begun, app.IsCurrent = time.Time{}, false
}

// expire gives up the changes that have had their time. Tomcat looks for none while it deploys any application.
func (a *applications) expire(now time.Time, delay time.Duration) {
	isBusy := false
	for _, app := range a.WARs {
		app.isInDoubt = false
		isBusy = isBusy || !app.Begun.IsZero() && now.Sub(app.Begun).Abs() < startTimeout
	}

	for p, app := range a.WARs {
		waited := now.Sub(app.Since).Abs()
		isSilent := !isBusy && min(waited, now.Sub(a.HeardAt).Abs()) >= delay
		if app.State == artifact.Pending && (isSilent || waited >= 2*startTimeout) {
			app.State, app.Lacked = artifact.Unconfirmed, false
		}
		if app.isGone() && app.State != artifact.Pending && waited >= deletionMemory {
			delete(a.WARs, p)
		}
	}
}

// forgetDeployments ends the wait for a Tomcat whose lines will not come.
func (a *applications) forgetDeployments() {
	for _, app := range a.WARs {
		app.Begun, app.IsCurrent = time.Time{}, false
		if app.State == artifact.Pending {
			app.State, app.Lacked = artifact.Unconfirmed, false
		}
	}
}

// report returns the state of each WAR. revisionOf returns the revision that has given a file some content, or 0.
func (a *applications) report(revisionOf func(p manifest.Path, digest string) manifest.Revision) (r artifact.Report) {
	r.Running = map[manifest.Path]string{}
	for _, p := range slices.Sorted(maps.Keys(a.WARs)) {
		app := a.WARs[p]
		it := app.item(p)
		it.Revision = revisionOf(p, app.Digest)
		r.Add(it)

		if app.State == artifact.Runs {
			r.Running[p] = app.Digest
		}
		if app.State == artifact.Pending && (r.Open.IsZero() || app.Since.Before(r.Open)) {
			r.Open, r.Awaited = app.Since, app.Since
		}
		if app.State == artifact.Pending && !app.Replaces && !app.isGone() {
			r.FirstAwaited = append(r.FirstAwaited, p)
		}
		if app.Lacked && !app.isGone() {
			r.Lacks = append(r.Lacks, artifact.Lack{Path: string(p), Revision: it.Revision, Ran: app.Replaces})
		}
		if app.State == artifact.Refused && app.Replaces && it.Revision > 0 {
			r.Outages = append(r.Outages, artifact.Outage{Path: p, Digest: app.Digest, Earlier: p})
		}
	}

	slices.SortStableFunc(r.Items, func(a, b artifact.Item) int { return cmp.Compare(b.Revision, a.Revision) })
	return r
}

func (app *application) item(p manifest.Path) artifact.Item {
	it := artifact.Item{Path: string(p), State: app.State}
	switch app.State {
	case artifact.Pending:
		it.Why = "the gateway has yet to load it"
	case artifact.Unconfirmed:
		it.Why = "gatesync has read no line about this version in Tomcat's log"
	case artifact.Refused:
		it.Why = "It serves no version of this WAR."
		it.Advice = "Tomcat's logs have the cause. Correct the file or revert the change."
		it.Output = app.Error
	}
	return it
}
