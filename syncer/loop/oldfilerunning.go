package loop

import (
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/oldfiles"
)

// This file has what differs for old files beside a running gateway. Edits must not wait there, so findings pass at once
// until a path goes back in time or to earlier content. The inquiry then also counts those that have just passed.

// copyGap is how long a copy may take from one file to the next. Edits wait that long after a path has gone back.
const copyGap = 200 * time.Millisecond

// passedFindings has the findings that have counted as edits within restorePause, and some older ones.
type passedFindings struct {
	byPath  map[manifest.Path]passedFinding
	sweptAt time.Time
}

type passedFinding struct {
	oldfiles.Finding
	had manifest.Revision // what the disk had before
	at  time.Time
}

func (f *passedFindings) add(p manifest.Path, found passedFinding) {
	if f.byPath == nil {
		f.byPath = map[manifest.Path]passedFinding{}
	}
	f.byPath[p] = found
}

// sweep forgets the old findings now and then.
func (f *passedFindings) sweep(now time.Time) {
	if now.Sub(f.sweptAt) > restorePause {
		f.forgetOld(now)
	}
}

func (f *passedFindings) forgetOld(now time.Time) {
	f.sweptAt = now
	maps.DeleteFunc(f.byPath, func(_ manifest.Path, found passedFinding) bool { return now.Sub(found.at) > restorePause })
	if len(f.byPath) == 0 {
		f.byPath = nil // a map keeps its memory
	}
}

// notePassed remembers a finding that is an edit. A first import has too many, and no history that it could undo.
func (l *Loop) notePassed(p manifest.Path, found oldfiles.Finding) {
	if l.anc.Len() > 0 {
		l.passedOld.add(p, passedFinding{found, l.view.Revision, l.now})
	}
}

// reopenIfAged takes back the verdict on a finding that has passed, if it now shows an old time.
// rsync sets the time of a directory after its deletions.
func (l *Loop) reopenIfAged(w *work, obs Observation) {
	if _, hasPassed := l.passedOld.byPath[w.path]; !hasPassed {
		return
	}

	ancestor, _ := l.anc.Get(w.path)
	if found, _ := obs.finding(ancestor); found.Older() && !found.Rewritten() {
		delete(l.passedOld.byPath, w.path)
		l.forgetVerdict(w.path)
	}
}

// forgetVerdict lets the next inquiry judge a path, and the changed directories above it.
func (l *Loop) forgetVerdict(p manifest.Path) {
	for ; p != "" && l.works.has(p); p = p.Dir() {
		delete(l.judged, p)
	}
}

// goesBack reports whether a path has got an older time or earlier content.
func (l *Loop) goesBack(w *work, f oldfiles.Finding) bool {
	return !f.Rewritten() && (f.Older() || l.former(w, f.Is))
}

// foundGatewayRunning lets the findings pass, unless one of them has gone back.
func (l *Loop) foundGatewayRunning() {
	q := &l.inquiry
	if !q.hasGoneBack {
		for p, found := range q.findings {
			l.passedOld.add(p, passedFinding{found, q.had, l.now})
		}
		l.endInquiry(oldfiles.Verdict{})
		return
	}

	q.phase = gatewayRunning
	l.passedOld.forgetOld(l.now)
	q.passed, l.passedOld.byPath = l.passedOld.byPath, nil
	for p, passed := range q.passed {
		l.reopen(p, passed.Finding)
	}
	for p := range q.findings {
		for dir := p.Dir(); dir != "" && l.works.has(dir); dir = dir.Dir() {
			q.dirs.add(dir)
		}
	}
}

// reopen adds a finding that has passed to the inquiry if its edit is not committed yet.
// One that is committed only counts if it may be a part of a release or of a copy.
func (l *Loop) reopen(p manifest.Path, found oldfiles.Finding) {
	q := &l.inquiry
	ancestor, _ := l.anc.Get(p)
	_, isFoundAgain := q.findings[p]
	isPending := l.works.has(p) && !found.Rewritten() && ancestor.Entry.Same(found.Was)
	isCommitted := found.Is.IsLeaf() && ancestor.Entry.Same(found.Is)

	if isFoundAgain || !isPending && !isCommitted {
		delete(q.passed, p)
	} else if isPending {
		q.findings[p] = found
		l.forgetVerdict(p)
	}
}

// factsBesideGateway returns the facts as if the findings that have passed had waited too.
func (l *Loop) factsBesideGateway() oldfiles.Facts {
	q := &l.inquiry
	findings := maps.Clone(q.findings)
	for p, passed := range q.passed {
		if _, isFoundAgain := findings[p]; !isFoundAgain {
			findings[p] = passed.Finding
		}
	}

	facts := l.cfg.factsAbout(findings, l.anc, q.had)
	facts.GatewayRuns = true
	for i, commit := range facts.History {
		isOfPassed := func(c manifest.Committed) bool {
			passed, hasPassed := q.passed[c.Path]
			return hasPassed && commit.Revision > passed.had && findings[c.Path] == passed.Finding
		}
		if slices.ContainsFunc(commit.Changes, isOfPassed) {
			facts.History[i].Changes = slices.DeleteFunc(slices.Clone(commit.Changes), isOfPassed)
		}
	}
	return facts
}
