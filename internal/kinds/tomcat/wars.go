package tomcat

import (
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file keeps what is known about each WAR: its changes, and the lines of the log. It reads no clock and no disk.

// phase is how far the log has told about the deployment of the version on the disk.
type phase string

const (
	untold     phase = ""
	stopping   phase = "stopping"   // Tomcat undeploys the version before
	deploying  phase = "deploying"  // a line will tell the end
	restarting phase = "restarting" // it starts a context that has a descriptor; if that had failed, no line tells a success
	reloading  phase = "reloading"  // it reloads such a context, and a line will tell the end
	ended      phase = "ended"
)

// application is what is known about one WAR, or about a folder that has none. It can be stored as JSON.
type application struct {
	version
	folderState
	State artifact.State `json:"state"`
	Fault fault          `json:"fault,omitempty"` // why it is refused
	Doubt string         `json:"doubt,omitempty"` // why it is not confirmed
	// LostServlet is the line about a servlet that has failed in the last deployment.
	LostServlet string `json:"lost_servlet,omitempty"`
	// FailedServlet is the name of one that Tomcat cannot load when it is asked.
	FailedServlet string `json:"failed_servlet,omitempty"`
	// MetStop is set if the Doubt is only because Tomcat did not run.
	MetStop bool `json:"met_stop,omitempty"`

	// Since is when the wait for an answer has begun, and Progress when Tomcat has last shown work on the WAR.
	Since    time.Time `json:"since"`
	Progress time.Time `json:"progress,omitzero"`
	// IsFound is set if no change of the file has caused that wait, so Tomcat may have nothing to do.
	IsFound bool `json:"found,omitempty"`

	Phase phase `json:"phase,omitempty"`
	// Round is zero unless several hosts deploy the file.
	Round round `json:"round,omitzero"`
	// DescriptorDue is when the node has put back a descriptor that Tomcat has yet to read, or zero (descriptors.go).
	DescriptorDue time.Time `json:"descriptor_due,omitzero"`
	// IsOutdated is set if the deployment in that phase may have read an earlier version.
	IsOutdated bool   `json:"outdated,omitempty"`
	Error      string `json:"error,omitempty"`     // the line that tells its failure
	Complaint  string `json:"complaint,omitempty"` // a line that may tell it

	// Replaces is set if the file has had an earlier version that Tomcat may have served. Lacked is set while it serves none.
	Replaces bool `json:"replaces,omitempty"`
	Lacked   bool `json:"lacked,omitempty"`
	// KeptTime is set if the file has got other content with the same mtime, which Tomcat does not notice.
	KeptTime bool `json:"kept_time,omitempty"`
	// Tracked is the time of the folder's tracker at the last look, or 0.
	Tracked int64 `json:"tracked,omitempty"`

	// Answered is set once Tomcat has answered for any version. Only then does the lack of its answer show something.
	Answered bool `json:"answered,omitempty"`
	// Served is how the context has answered since the change.
	Served served `json:"served,omitempty"`

	// IsUntouched is set if Tomcat would unpack the new WAR, and had not begun to at the last look that found the file.
	IsUntouched bool `json:"untouched,omitempty"`
	// IsRetiring is set for a WAR that the cluster has deleted, and that is left to Tomcat (retire.go). No command waits for it.
	IsRetiring bool `json:"retiring,omitempty"`

	// These belong to a WAR that is gone. WasSeen is set unless only its folder was ever found.
	WasSeen  bool              `json:"seen,omitempty"`
	Deletion manifest.Revision `json:"deletion,omitempty"`

	answer  answer    // the last one since the change
	nextAsk time.Time // the earliest time of the next
	polls   int       // see notePoll
	// whyRestart says which context runs an earlier version until a restart, or is "".
	whyRestart string
	// whyHarms says which context loses its files because of this version, or is "".
	whyHarms string
	// isInDoubt is set during one step if a deployment that begins in it may be that of the version before.
	isInDoubt bool
}

// served tells a new version from the old one without a folder, by the gap in which the context does not answer.
type served uint8

const (
	servedEarlier served = iota // the version before runs, if any
	servedUnknown               // that may still be starting, so its gap proves nothing
	servedNone                  // the gap has begun
)

// applications has the WARs of an appBase.
type applications struct {
	WARs map[manifest.Path]*application `json:"wars"`
	// HeardAt is when the log has last told about any of them. It is zero if no line can be expected.
	HeardAt time.Time `json:"heard_at"`

	// Started has the version with which Tomcat has started, by the folder of each application that it reads only then (restarts.go).
	Started map[manifest.Path]string `json:"started,omitempty"`

	// hosts returns how many hosts deploy an application. Nil stands for one.
	hosts func(manifest.Path) int
	// early has the lines about each folder that Tomcat has begun to deploy before it had a WEB-INF.
	early map[manifest.Path][]event
}

// noteFiles takes what a look has found in the tree. A line never precedes its change, so this goes before hear.
// isFirst is set if the look follows no earlier one of this process.
func (a *applications) noteFiles(now time.Time, b appBase, isFirst bool) {
	for p, app := range a.WARs {
		app.isInDoubt = false
		if _, exists := b.wars[p]; !exists && !app.isGone() {
			app.change(now, version{})
			app.IsFound = isFirst // Tomcat may have started since
		}
	}

	for p, v := range b.wars {
		isNew := a.WARs[p] == nil
		if isNew {
			a.WARs[p] = &application{Answered: a.hasAnswered(contextPathOf(folderOf(p)))}
		}

		app := a.WARs[p]
		if !app.isLike(v) {
			app.change(now, v)
			app.Round = app.Round.next(now, a.hostsOf(p))
		}
		app.CTime = v.CTime

		// A folder arrives file by file, and Tomcat does not wait for the last.
		if isNew && !isFirst && !isWAR(p) {
			app.isInDoubt = true
		}
	}
}

func (a *applications) hostsOf(p manifest.Path) int {
	if a.hosts == nil {
		return 1
	}
	return a.hosts(p)
}

// hasAnswered reports whether Tomcat has answered for any version of a context.
func (a *applications) hasAnswered(contextPath string) bool {
	for p, app := range a.WARs {
		if app.Answered && contextPathOf(folderOf(p)) == contextPath {
			return true
		}
	}
	return false
}

func (app *application) change(now time.Time, v version) {
	wasPending := app.State == artifact.Pending && !app.isGone()
	mayHaveRun := app.State == artifact.Runs || app.State == artifact.Unconfirmed || app.State == artifact.NeedsRestart
	app.Replaces = app.Replaces || mayHaveRun && !app.isGone()
	app.KeptTime = app.MTime == v.MTime && (app.KeptTime || !wasPending && app.Digest != unreadable && v.Digest != unreadable)
	app.isInDoubt = wasPending && !app.IsFound && (app.Phase == untold || app.Phase == stopping)

	if app.Code != "" {
		app.changedAt = now
	}
	app.version = v
	app.WasSeen = true
	app.Deletion = 0
	app.LostServlet, app.FailedServlet = "", ""
	app.await(now)
	app.noteLoad()
	if wasPending {
		app.Served = servedUnknown
	}
}

// await begins the wait for an answer. A deployment that is under way is not part of it.
func (app *application) await(now time.Time) {
	if app.Phase == ended || app.State != artifact.Pending {
		app.Phase = untold
	}
	app.IsOutdated = app.isDeploying()
	app.Error, app.Complaint = "", ""

	app.State, app.Fault, app.Doubt = artifact.Pending, "", ""
	app.Since, app.Progress = now, now
	app.IsFound = false
	app.Served = servedEarlier
	app.answer, app.nextAsk = notAsked, time.Time{}
}

// review begins a short wait although the file has not changed, because the state may no longer be true.
func (app *application) review(now time.Time) {
	if app.State == artifact.Pending {
		return
	}
	app.await(now)
	app.IsFound = true
	app.Served = servedUnknown
}

// resume continues the wait for a deployment that was given up.
func (app *application) resume(now time.Time) {
	app.State, app.Fault, app.Doubt = artifact.Pending, "", ""
	app.Since, app.Progress = now, now
}

// mayRun reports whether the last wait has ended without a refusal.
// A folder that Tomcat has deployed before the node's first look is not confirmed, and runs all the same.
func (app *application) mayRun() bool {
	return app.State == artifact.Runs || app.State == artifact.Unconfirmed
}

// isDeploying reports whether the log has told the beginning of a deployment, and not its end.
func (app *application) isDeploying() bool {
	return app.Phase == deploying || app.Phase == restarting || app.Phase == reloading
}

// hear takes a line of the log.
func (a *applications) hear(now time.Time, e event) {
	if e.verb == boots {
		a.noteStart()
		return
	}

	a.HeardAt = now
	if app := a.WARs[e.war]; app != nil && a.counts(now, app, e) && !app.mayMisread(e) {
		app.hear(now, e)
	}

	// While a folder and a WAR take each other's place, only the undeployment is about the one that is gone.
	app := a.WARs[folderOf(e.war)]
	if app == nil {
		a.keepEarly(e)
		return
	}
	if a.counts(now, app, e) {
		app.hearAsFolder(now, e)
	}
}

// counts reports whether a line says something about all hosts that deploy an application. Any other only shows progress.
func (a *applications) counts(now time.Time, app *application, e event) bool {
	if e.isOfDescriptor && e.verb == begins {
		app.DescriptorDue = time.Time{}
	}
	if a.hostsOf(e.war) < 2 || app.isGone() || app.Round.count(now, e.verb) {
		return true
	}

	app.Progress = now
	return false
}

// keepEarly keeps the beginning and the end of the deployment of a folder that is no application yet.
func (a *applications) keepEarly(e event) {
	dir := folderOf(e.war)
	switch {
	case e.verb == deploysFolder && a.early == nil:
		a.early = map[manifest.Path][]event{dir: {e}}
	case e.verb == deploysFolder:
		a.early[dir] = []event{e}
	case e.verb == undeploys:
		delete(a.early, dir)
	case e.verb == ends && len(a.early[dir]) == 1:
		a.early[dir] = append(a.early[dir], e)
	}
}

// hearEarly gives the kept lines to the folders that have become applications.
func (a *applications) hearEarly(now time.Time) {
	for dir, events := range a.early {
		app := a.WARs[dir]
		if app == nil {
			continue
		}

		for _, e := range events {
			app.hearAsFolder(now, e)
		}
		delete(a.early, dir)
	}
}

func (app *application) hearAsFolder(now time.Time, e event) {
	if app.mayMisread(e) || app.isGone() && e.verb != undeploys {
		return
	}
	if e.verb == deploysFolder {
		e.verb = begins
	}
	app.hear(now, e)
}

// mayMisread reports whether a line that may be about another Host is not one that the application awaits.
func (app *application) mayMisread(e event) bool {
	switch {
	case !e.mayBeForeign:
		return false
	case e.verb == undeploys, e.verb == restarts:
		return app.State != artifact.Pending || app.IsFound || app.Phase != untold
	}
	return !app.isDeploying()
}

func (app *application) hear(now time.Time, e event) {
	switch {
	case e.verb == undeploys:
		app.begin(now, stopping)
	case e.verb == deploysFolder && app.isGone():
		app.Phase = ended
	case e.verb == begins:
		app.begin(now, deploying)
	case e.verb == restarts:
		app.begin(now, restarting)
	case e.verb == losesServlet:
		app.loseServlet(e.text)
	case app.isDeploying():
		app.hearOfDeployment(now, e)
	case e.verb == reloads && app.isStale(): // the context is reloadable
		app.begin(now, reloading)
	}
}

func (app *application) begin(now time.Time, p phase) {
	if app.State != artifact.Pending {
		app.await(now)
	}
	app.Phase, app.Progress = p, now
	app.answer = notAsked
	app.IsFound = false
	app.IsOutdated = p != stopping && (app.isInDoubt || app.isGone())
	app.Error, app.Complaint = "", ""
	app.LostServlet, app.FailedServlet = "", ""
	app.noteLoad()
}

// loseServlet takes the line about a servlet, which may come after the context has answered.
func (app *application) loseServlet(line string) {
	app.LostServlet = line
	if app.State == artifact.Runs || app.State == artifact.Unconfirmed {
		app.refuse(noServlet)
	}
}

func (app *application) hearOfDeployment(now time.Time, e event) {
	switch {
	case e.verb == complains:
		app.Complaint = e.text
	case e.verb == reloads && app.Phase == restarting:
		app.Phase = reloading
	case e.verb == reloads && app.Phase == reloading, e.verb == ends:
		app.end(now)
	case e.verb == fails:
		app.Error = e.text
		app.end(now)
	}
}

// end notes the end of a deployment. If the wait for it has been given up, its result still counts.
func (app *application) end(now time.Time) {
	if app.State != artifact.Pending {
		app.resume(now)
	}
	app.Phase, app.Progress = ended, now
	app.noteEnd(now)
	app.answer, app.nextAsk = notAsked, time.Time{}
}

// noteAnswer takes what Tomcat has said about the context.
func (app *application) noteAnswer(got answer, s sight) {
	switch {
	case got == notAsked:
		return
	case app.State != artifact.Pending:
		app.nextAsk = s.now.Add(s.delay)
	case got == overdue:
		app.nextAsk = s.now.Add(overduePause)
	default:
		app.nextAsk = s.now.Add(askInterval)
	}

	app.answer = got
	switch {
	case got == present && app.Served == servedUnknown:
		app.Served = servedEarlier
	case got == absent && app.Served == servedEarlier:
		app.Served = servedNone
	}
	app.Answered = app.Answered || got == present
}

// awaitsTomcat reports whether the state of some WAR depends on whether Tomcat runs.
func (a *applications) awaitsTomcat() bool {
	for _, app := range a.WARs {
		if app.State == artifact.Pending || app.Fault == retired {
			return true
		}
	}
	return false
}
