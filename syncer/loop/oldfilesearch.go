package loop

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/oldfiles"
)

// This file collects changes that may come from a backup or an archive, and lets package oldfiles judge them as a whole.
// Edits wait meanwhile. oldfilehold.go carries the result out.

const (
	// restorePause and unpackPause are how long a program may pause before its first files count as edits.
	restorePause = 5 * time.Second
	unpackPause  = 3 * time.Minute
	// installPause is how long after an installation the rest of its archive may still come.
	installPause = time.Hour
	// startInterval is how often a new installation is asked whether its gateway has started.
	startInterval = 5 * time.Second
	// askInterval limits the questions to a gateway that has just been found running.
	askInterval = 100 * time.Millisecond
)

// AskGateway asks whether the gateway is stopped. The answer is GatewayState.
type AskGateway struct{}

func (AskGateway) effect() {}

// GatewayState answers AskGateway. Stopped is false if that is unknown.
type GatewayState struct{ Stopped bool }

func (GatewayState) event() {}

// AskOtherTrees asks whether another tree of this node was restored, and when git has worked in this one. The answer is OtherTrees.
type AskOtherTrees struct{}

func (AskOtherTrees) effect() {}

// OtherTrees answers AskOtherTrees, once none of them is Status.Inquiring.
type OtherTrees struct {
	Restored     bool
	CheckedOutAt int64 // see oldfiles.Facts
}

func (OtherTrees) event() {}

// inquiryPhase says why edits wait.
type inquiryPhase uint8

const (
	noInquiry      inquiryPhase = iota
	daemonStarted               // the first scan reports what has changed since the last run
	gatewayUnknown              // a file looks old, and the gateway is being asked
	gatewayStopped
	gatewayRunning // and a path has gone back (oldfilerunning.go)
)

// inquiry is one series of findings.
type inquiry struct {
	phase    inquiryPhase
	findings map[manifest.Path]oldfiles.Finding
	older    int               // findings that have gone back in time
	dirs     pathSet           // directories that may have come, gone or got another mode
	unlooked pathSet           // the first scan has reported them
	had      manifest.Revision // what the disk had before
	begun    time.Time
	wakeAt   time.Time         // for which the last timer was set
	last     time.Time         // of the last finding
	verdict  *oldfiles.Verdict // nil: there are new findings
	writing  bool              // oldfiles.Facts.Writing, as of that result
	urgent   bool              // a command waits, or the gateway has started, so no more files will follow

	hasGoneBack bool                            // see Loop.goesBack
	passed      map[manifest.Path]passedFinding // just before it, beside a running gateway

	othersAsked bool
	others      *OtherTrees // nil until the answer
}

// gatewayQuestion is the state of the last AskGateway.
type gatewayQuestion struct {
	open     bool
	at       time.Time
	answered bool // any question of this run
}

func (l *Loop) beginInquiry(phase inquiryPhase, had manifest.Revision) {
	l.inquiry = inquiry{
		phase: phase, findings: map[manifest.Path]oldfiles.Finding{}, dirs: pathSet{}, unlooked: pathSet{}, had: had, begun: l.now,
	}
}

// Touched reports whether a look has found that a file or a link was written or removed since its ancestor.
func (o Observation) Touched(a Ancestor) bool {
	_, touched := o.finding(a)
	return touched
}

// finding describes what a look has found in place of an ancestor. It reports false if no file or link was written or removed.
func (o Observation) finding(a Ancestor) (oldfiles.Finding, bool) {
	f := oldfiles.Finding{Modified: o.DirMTime, WasModified: a.Stamp.MTime, Placed: a.Stamp.CTime}
	if a.Entry.IsLeaf() {
		f.Was = a.Entry
	}
	if o.Result == Seen && o.Entry.IsLeaf() {
		f.Is = o.Entry
		f.Modified = o.Stamp.MTime
		f.Changed = o.Stamp.CTime
	}

	if o.Ignored || o.Result != Seen && o.Result != Gone {
		return f, false
	}
	writtenAgain := f.Is.IsLeaf() && a.Stamp.CTime != 0 && (o.Stamp.Ino != a.Stamp.Ino || o.Stamp.MTime != a.Stamp.MTime)
	return f, !f.Rewritten() || writtenAgain
}

// noteFinding adds the result of a look to the inquiry. A file that looks old begins one.
func (l *Loop) noteFinding(w *work, obs Observation) {
	q := &l.inquiry
	if obs.Result == Busy || obs.Result == Unreadable {
		return
	}
	q.unlooked.drop(w.path)
	late := l.lateLooks.has(w.path)
	l.lateLooks.drop(w.path)
	l.reopenIfAged(w, obs)
	if !l.mayBeOld(w, obs) {
		return
	}

	ancestor, _ := l.anc.Get(w.path)
	found, changed := obs.finding(ancestor)
	if q.phase == noInquiry {
		if !changed {
			return
		}
		if !l.looksOld(w, found) {
			l.notePassed(w.path, found)
			return
		}
		l.beginInquiry(gatewayUnknown, l.view.Revision)
		q.urgent = w.proposal.urgent
	}
	if late && q.phase == gatewayUnknown { // it has changed during a stop, whatever runs now
		q.phase = gatewayStopped
	}

	if obs.Entry.IsDir() || ancestor.Entry.IsDir() {
		q.dirs.add(w.path)
	}
	// The oldest time of a directory counts. rsync sets it last, and this node's own steps renew it.
	before, known := q.findings[w.path]
	nothingNew := known && before.Is.Same(found.Is) && before.Modified <= found.Modified
	if !changed || nothingNew {
		return
	}
	q.findings[w.path] = found
	if found.Older() && !found.Rewritten() {
		q.older++
	}
	if !l.looksOld(w, found) {
		return
	}

	q.verdict = nil
	goesBack := (q.phase == gatewayUnknown || q.phase == gatewayRunning) && l.goesBack(w, found)
	q.hasGoneBack = q.hasGoneBack || goesBack
	continuesCopy := (goesBack || found.Rewritten()) && (!known || found.Is.Absent()) // a running program may change one file without end
	if q.phase != gatewayRunning || continuesCopy {
		q.last = l.now
	}
}

// mayBeOld reports whether no other rule, and no earlier inquiry, decides what a look has found.
func (l *Loop) mayBeOld(w *work, obs Observation) bool {
	if l.cfg.History == nil || l.root.joiner() || l.root.takenOver || l.readOnly.closed() {
		return false
	}
	if l.rulings[w.path] != 0 || l.isLeftToMount(w.path) || l.deployed.has(w.path) || l.isRestOfImport(w.path) {
		return false
	}
	if note, held := l.notes.get(w.path); held && note.Entry.Same(obs.Entry) || obs.fate() == artifact.Retired {
		return false
	}
	_, judged := l.provenanceOf(w.path, obs.Entry)
	return !judged
}

// looksOld reports whether a finding is anything but new content with a new time.
func (l *Loop) looksOld(w *work, f oldfiles.Finding) bool {
	switch {
	case l.anc.Len() == 0: // a first import
		return false
	case f.Is.Absent(), f.Rewritten(), f.Older(), l.mayStillUnpack():
		return true
	}
	return l.now.Sub(time.Unix(0, f.Modified)) > l.cfg.Window || l.former(w, f.Is)
}

// mayStillUnpack reports whether the root is from a new installation whose gateway has not been found running.
func (l *Loop) mayStillUnpack() bool { return l.now.Sub(l.installed.takenAt) < installPause }

// gatewayAnswered continues an inquiry that has asked. The start of a gateway ends the wait for further files.
func (l *Loop) gatewayAnswered(ev GatewayState) {
	l.question.open = false
	l.question.answered = true
	if !ev.Stopped {
		l.installed.takenAt = time.Time{}
	}
	if !ev.Stopped && l.previous.phase == gatewayStopped {
		l.previous = inquiry{}
	}

	switch q := &l.inquiry; {
	case q.phase == gatewayUnknown && ev.Stopped:
		q.phase = gatewayStopped
	case q.phase == gatewayUnknown:
		l.foundGatewayRunning()
	case q.phase != noInquiry && q.phase != gatewayRunning && !ev.Stopped:
		q.urgent = true
	}
}

// askGateway asks again once an interval has passed.
func (l *Loop) askGateway(interval time.Duration) {
	if !l.question.open && l.awaitTime(l.question.at.Add(interval)) {
		l.question.open = true
		l.question.at = l.now
		l.emit(AskGateway{})
	}
}

// awaitTime reports whether a time has come. Otherwise the loop is woken then.
func (l *Loop) awaitTime(at time.Time) bool {
	if l.now.Before(at) && !at.Equal(l.inquiry.wakeAt) {
		l.inquiry.wakeAt = at
		l.timers.add(at, "")
	}
	return !l.now.Before(at)
}

// advanceInquiry ends the inquiry when its findings are complete.
func (l *Loop) advanceInquiry() {
	l.passedOld.sweep(l.now)

	q := &l.inquiry
	if q.phase == gatewayUnknown {
		l.askGateway(askInterval)
	} else if q.phase == noInquiry && l.mayStillUnpack() && l.cfg.History != nil {
		l.askGateway(startInterval)
	}
	if q.phase == noInquiry || q.phase == gatewayUnknown || !l.mayAct() || !l.awaitFindings() {
		return
	}

	if l.mayStillUnpack() && !l.question.answered { // the gateway may have started while the daemon was stopped
		l.askGateway(askInterval)
		return
	}

	if writing := len(l.looks.temporary.open) > 0; q.verdict == nil || writing != q.writing {
		q.writing = writing
		q.verdict = new(l.judgeFindings())
		l.wakeAfterInquiry()
	}

	isOver := l.awaitTime(q.last.Add(q.pause(l.now)))
	switch {
	case !isOver && q.phase == gatewayRunning:
	case !isOver:
		l.askGateway(l.cfg.Settle)
	case !q.verdict.Awaits.IsRestore() || q.others != nil:
		l.endInquiry(*q.verdict)
	case !q.othersAsked: // a backup of the whole product may undo only one change in this tree
		q.othersAsked = true
		l.emit(AskOtherTrees{})
	}
}

// pause returns how long after the last finding more files may follow that change the verdict.
func (q *inquiry) pause(now time.Time) time.Duration {
	isWatched := q.phase != daemonStarted
	switch awaits := q.verdict.Awaits; {
	case q.urgent || now.Sub(q.begun) > unpackPause:
		return 0
	case awaits == oldfiles.RestOfArchive, awaits == oldfiles.RestOfCopy && isWatched:
		return unpackPause
	case awaits == oldfiles.RestOfRestore && isWatched:
		return restorePause
	}
	return 0
}

func (l *Loop) otherTreesAnswered(ev OtherTrees) {
	if q := &l.inquiry; q.othersAsked {
		q.others = &ev
		q.verdict = nil
	}
}

// awaitFindings reports whether all that has changed so far was looked at.
func (l *Loop) awaitFindings() bool {
	q := &l.inquiry
	q.begun = cmp.Or(q.begun, l.now)
	if q.phase == daemonStarted {
		for p := range q.unlooked {
			w := l.works.get(p)
			if w != nil && (w.state == lookDue || w.state == looking) {
				if !w.stuck() { // without leases, a file has to rest first
					return false
				}
				l.lateLooks.add(p)
			}
			q.unlooked.drop(p)
		}
		return true
	}

	if l.now.Sub(q.begun) >= l.cfg.Window { // a program may write without end
		return true
	}

	gap := l.cfg.Settle
	if q.phase == gatewayRunning {
		gap = copyGap
	}
	quiet := q.urgent || l.awaitTime(q.last.Add(gap))
	return quiet && (!l.works.stillLooking() || l.awaitTime(q.last.Add(l.cfg.Burst)))
}

// judgeFindings also asks about the findings together with those just before, because a slow restore arrives in parts.
func (l *Loop) judgeFindings() oldfiles.Verdict {
	facts := l.inquiryFacts()
	alone := oldfiles.Decide(facts)
	if alone.Provenance.Holds() || !alone.Awaits.IsRestore() || l.now.Sub(l.previous.last) > l.cfg.Window {
		return alone
	}

	findings := maps.Clone(l.previous.findings)
	maps.Copy(findings, facts.Findings)
	both := l.cfg.factsAbout(findings, l.anc, l.previous.had)
	both.CheckedOutAt, both.GatewayRuns = facts.CheckedOutAt, facts.GatewayRuns
	if together := oldfiles.Decide(both); together.Provenance.Holds() {
		return together
	}
	return alone
}

// addHeldDeletions adds the files that a restore has not brought back into a tree which was emptied for it.
func (l *Loop) addHeldDeletions() {
	q := &l.inquiry
	refilled := slices.ContainsFunc(slices.Collect(maps.Values(q.findings)), oldfiles.Finding.Rewritten)
	if !refilled {
		return
	}

	for _, p := range l.noteSum().byGuard[GuardMassDelete] {
		ancestor, _ := l.anc.Get(p)
		if _, found := q.findings[p]; !found && l.rulings[p] == 0 && ancestor.Entry.IsLeaf() {
			q.findings[p] = oldfiles.Finding{Was: ancestor.Entry}
		}
	}
}

func (l *Loop) inquiryFacts() oldfiles.Facts {
	q := &l.inquiry
	l.addHeldDeletions()
	maps.DeleteFunc(q.findings, func(p manifest.Path, f oldfiles.Finding) bool {
		_, hidden := l.notes.covers.nearestAbove(p)
		return l.followsLog(p, f) || hidden || l.isLeftToMount(p)
	})

	var facts oldfiles.Facts
	if q.phase == gatewayRunning {
		facts = l.factsBesideGateway()
	} else {
		facts = l.cfg.factsAbout(q.findings, l.anc, q.had)
	}
	facts.HoldsRestored = len(l.noteSum().byGuard[GuardRestored]) > 0
	facts.Writing = q.writing
	if q.others != nil {
		facts.OtherTreeRestored = q.others.Restored
		facts.CheckedOutAt = q.others.CheckedOutAt
	}
	if l.mayStillUnpack() {
		facts.InstalledAt = l.installed.takenAt.UnixNano()
	}
	return facts
}

// followsLog reports whether a finding is the committed entry, or one on the way to it. A node that is stopped
// may have placed or proposed such an entry without recording it.
func (l *Loop) followsLog(p manifest.Path, f oldfiles.Finding) bool {
	if f.Rewritten() {
		return false
	}
	if w := l.works.get(p); w != nil && !f.Older() {
		for _, logged := range w.news.chain {
			if logged.entry.Same(f.Is) {
				return true
			}
		}
	}
	return f.Is.Same(l.view.Manifest.Entry(p))
}

// LooksRestored reports whether a start with some ancestors and a revision would take these looks for a restore.
func (c Config) LooksRestored(looks []Observation, ancestors *AncestorMap, had manifest.Revision) bool {
	findings := map[manifest.Path]oldfiles.Finding{}
	for _, obs := range looks {
		ancestor, _ := ancestors.Get(obs.Path)
		if found, touched := obs.finding(ancestor); touched {
			findings[obs.Path] = found
		}
	}
	return oldfiles.Decide(c.factsAbout(findings, ancestors, had)).Provenance == oldfiles.Restored
}

// factsAbout returns what is needed to judge findings on a disk that had some ancestors, and a revision.
func (c Config) factsAbout(findings map[manifest.Path]oldfiles.Finding, ancestors *AncestorMap, had manifest.Revision) oldfiles.Facts {
	if len(findings) == 0 || c.History == nil {
		return oldfiles.Facts{}
	}

	facts := oldfiles.Facts{Findings: findings, Self: c.Self, HasStockFiles: c.OtherVersion != nil}
	facts.History = lists.Filter(c.History(), func(commit manifest.Commit) bool { return commit.Revision <= had })
	for p, a := range ancestors.All {
		if _, found := findings[p]; a.Entry.IsLeaf() && !found {
			facts.Untouched = append(facts.Untouched, p)
		}
	}
	return facts
}
