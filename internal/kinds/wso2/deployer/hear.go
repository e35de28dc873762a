package deployer

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// This file applies the entries of the log.

const (
	// readTime is how long the deployer may take from reading a file to its line about it.
	readTime = time.Second
	// clockTick is by how much the time of a file may lag behind the clock.
	clockTick = 12 * time.Millisecond
	// restoreTime is how long a write-back may take after its line.
	restoreTime = 5 * time.Second
)

func (l *Ledger) hear(e Entry) {
	id, p := l.locate(e)
	switch e.Event {
	case newProcess:
		l.restartSilently()
	case Booting:
		l.boot(e.At)
	case Booted:
		l.booted(e)
	case TenantLoading:
		l.beginStart(id, e.At)
	case TenantLoaded:
		if !l.tenant(id).Booting {
			l.endStart(id, e.At)
		}
	case TenantUnloaded:
		if id != SuperTenant {
			l.forget(id)
		}
	case Added, Removed:
		l.hearTracker(id, e)
	case Unbuilt:
		l.hearUnbuilt(id, e)
	case ServiceAdded:
		l.tenant(id).noteNamed(e)
	case ServiceRemoved:
		l.noteStopped(id, e)
		l.undeployed(l.namedBy(id, "", e), e)
	default:
		l.hearDeployer(id, p, e)
	}
}

// hearDeployer applies an entry of a poll. p is the file that it names, or "".
func (l *Ledger) hearDeployer(id string, p manifest.Path, e Entry) {
	t := l.tenant(id)
	if e.At.Sub(t.Active) >= l.idleTime() && t.CAR == "" {
		t.PollBegan = e.At
	}
	t.Active = e.At

	key := nameKey(id, e.Kind, e.Name)
	switch e.Event {
	case Deployed:
		t.Deployed = true
		t.Spoke = e.At
		l.overtakeSave(key, e)
		l.noteConfirmed(p)
		l.deployed(p, e.At)
		if car, _ := unpackedFrom(e.File); car == "" && t.CAR == "" { // a part of a CAR counts when the whole has loaded
			l.earnTries(id, p)
		}
		if p == "" {
			t.noteNamed(e)
		}
		l.notePacked(t, id, e)
	case Undeployed:
		t.Spoke = e.At
		l.overtakeSave(key, e)
		l.noteStopped(id, e)
		named := l.namedBy(id, p, e)
		if len(named) == 0 {
			t.Unmatched = e.At
		}
		if IsSynapse(e.Kind) && !slices.ContainsFunc(named, l.isChanging) {
			l.serviceUndeployed(id, e)
		}
		delete(t.Strays, e.File)
		l.undeployed(named, e)
		l.noteUnpacked(t, key, e)
	case Supplied:
		l.earnTries(id, "")
		l.awaitTriesWithConnector(id)
	case Skipped:
		t.Naming.Skip = e.Error
	case CARBegun:
		t.Naming = naming{}
		t.beginCAR(p, e.At)
		l.withdrawCharge(p)
	case Erred:
		l.charge(p, e)
	case CARDeployed:
		t.Spoke = e.At
		if !e.Unannounced { // there, silence may be a slow deployment, and an offer would take the CAR's APIs away again
			l.noteConfirmed(t.CAR)
		}
		l.carDeployed(id, p, e)
	case Failed:
		if e.Kind == CARs {
			p, e.At = l.carFailed(id, p, e)
		}
		l.failed(p, e)
		if l.writesBackUnannounced(p, e) {
			l.restoring(p, e.At)
		}
	case Restoring:
		l.restoring(p, e.At)
	case Restored:
		l.endWriteBack(key, e.At)
	case PollFailed:
		t.CAR = ""
		if e.Kind == UserStores {
			l.storeFailed(id, e)
		}
		l.pollFailed(id, e)
	}
}

// carFailed is endCAR for a refusal, which may also be about a CAR without a file.
func (l *Ledger) carFailed(id string, p manifest.Path, e Entry) (manifest.Path, time.Time) {
	l.tenant(id).Naming = naming{}
	isCarried := l.carriedFailed(id, e)
	p, read := l.endCAR(id, p, e)
	if l.Files[p] == nil && !isCarried && e.Unannounced {
		l.noteStray(id, e)
	}
	return p, read
}

// isChanging reports whether the deployer has yet to deal with a change of a file.
func (l *Ledger) isChanging(p manifest.Path) bool {
	f := l.Files[p]
	return l.ahead[p] || f.Gone() || f.Poll.isQueued() && !f.isRunning()
}

// isAboutDisk reports whether the deployer's line of some time is about the version that the ledger has of a file.
func (l *Ledger) isAboutDisk(p manifest.Path, at time.Time) bool {
	f := l.Files[p]
	if l.ahead[p] || at.Before(f.Since) {
		return false
	}
	return f.Reading != readingRaced || at.Sub(f.Since) >= readTime
}

func (l *Ledger) deployed(p manifest.Path, at time.Time) {
	f := l.Files[p]
	if f == nil {
		return
	}
	if !f.Open.IsZero() {
		l.Progress = l.in.Now
	}
	if l.isAboutDisk(p, at) && !f.Gone() {
		f.loaded()
		f.Reloaded = true
		if l.Layout.KindOf(p) == CARs && f.Since.After(l.tenantOf(p).PollBegan) {
			f.Poll = pollQueued // this poll has listed an earlier version, so the next one deploys the CAR again
		}
		return
	}

	// The gateway runs some other version. If it was this one after all, no poll reads it again.
	f.leaveMemory()
	f.Memory = present
	f.Refusal = nil
	f.Record = recordSound
	f.Created = time.Time{}
	f.Reading.endTake()
	f.Doubt.miss()
	if !f.Open.IsZero() && !at.Before(f.Since) {
		f.Open = f.Noticed // the earlier changes have their answer
	}
	if !l.ahead[p] {
		l.await(f)
	}
}

// namedBy returns the files that an entry may be about. p is the one that it names, or "".
func (l *Ledger) namedBy(id string, p manifest.Path, e Entry) []manifest.Path {
	if l.Files[p] != nil {
		return []manifest.Path{p}
	}
	if e.Name == "" {
		return nil
	}
	return l.withName(nameKey(id, e.Kind, e.Name))
}

func (l *Ledger) undeployed(paths []manifest.Path, e Entry) {
	for _, p := range paths {
		f := l.Files[p]
		isChanged := l.ahead[p] || f.Poll.isQueued() && (e.Kind == CARs || !f.isRunning()) // or it was missing for a while
		if l.undeploysFirst(p) && f.Memory != absent && (f.Gone() || isChanged) {
			l.dropped(p, e.At)
			if id, _ := l.Layout.split(p); f.Gone() || !f.isPartial() { // otherwise this may be its own try
				l.earnTries(id, p)
			}
		}

		if id, _ := l.Layout.split(p); !l.undeploysFirst(p) && f.Gone() && f.Memory != absent {
			l.earnTriesOfDuplicates(id)
		}

		switch {
		case f.Gone():
			f.unloaded()
		case isChanged:
			if e.Unannounced && !l.ahead[p] {
				f.takeUp(e.At)
			}
			f.leaveMemory()
			l.await(f)
		}
	}
}

// hadReasonToRead reports whether the deployer can have read a file at some time. Otherwise a client has written the line.
func (l *Ledger) hadReasonToRead(p manifest.Path, at time.Time) bool {
	f := l.Files[p]
	if f.Poll.isQueued() || l.ahead[p] {
		return true
	}
	byStart := f.Doubt.isUnlisted() || !l.tenantOf(p).Starting.IsZero() || at.Sub(l.Process) < longestStep
	byLongPoll := at.Sub(f.Since) < l.longestWait()
	return !f.isRunning() && (byStart || byLongPoll)
}

func (l *Ledger) failed(p manifest.Path, e Entry) {
	f := l.Files[p]
	if f == nil {
		return
	}
	l.noteFaulty(p)

	if !l.hadReasonToRead(p, e.At) {
		if e.Unannounced {
			f.Unexplained = &failure{At: e.At, Error: e.Error}
		}
		return
	}
	f.Reading.endTake()
	l.dropEcho(l.keyOf(p), e.At)

	isRemovedCAR := e.Kind == CARs && f.Gone() && !l.ahead[p]
	if e.NotFound == p.Base() && !l.seeksElsewhere(p) || isRemovedCAR {
		l.missedByPoll(p, f)
		return
	}

	l.noteLossByFailure(p, e)
	_, only := l.onlyWithName(l.keyOf(p))
	ownName := e.Duplicate && f.Memory != absent && (only == f || f.Memory == present)
	if e.Kind == CARs {
		ownName = e.Duplicate && l.tenantOf(p).CARLeftOver
	}
	if ownName {
		f.Record = recordStuck
		f.Memory = present
	}

	switch {
	case l.ahead[p]:
		// The next change may be the write-back. If it is not, the refusal ends with it.
		if f.Refusal == nil || f.Refusal.Restored {
			f.Refusal = &refusal{Error: e.Error}
		}
	case !l.isAboutDisk(p, e.At):
		f.Doubt.miss()
		f.EarlierError = e.Error
	case f.Refusal != nil && (f.Refusal.Error != "" || f.Refusal.Restored):
		f.Refusal.Error = cmp.Or(f.Refusal.Error, e.Error) // the first error says more than its repetitions
		if f.Memory == absent {
			f.refusedAgain()
		}
	case ownName && f.isRunning():
		f.Poll.dequeue()
	case ownName && f.PollError != "":
		f.refuse(refusal{Error: f.PollError})
	case e.Kind == CARs && !ownName && mayDependOnOtherCAR(e.Error):
		f.refuse(refusal{Error: e.Error, Open: l.curableSince(p, f, e.Error), Rival: l.rivalOf(p, e.Error), IsLeftover: l.isLeftover(p, e)})
	case (f.Memory == absent || l.isStarting(p)) && badMediator.MatchString(e.Error): // its connector may be in the same poll
		f.refuse(refusal{Error: e.Error, Open: l.curableSince(p, f, e.Error)})
	default:
		f.refuse(refusal{Error: e.Error, Blameless: ownName})
	}
}

// noteLossByFailure notes that the gateway runs no version of a file, if its failure shows that.
func (l *Ledger) noteLossByFailure(p manifest.Path, e Entry) {
	f := l.Files[p]
	isOfStart := f.Doubt.isUnlisted() && e.At.Sub(l.tenantOf(p).Loaded) < l.pollTime()
	switch {
	case l.undeploysFirst(p) && f.Memory == present && !f.Gone():
		l.dropped(p, e.At)
		f.leaveMemory()
	case l.undeploysFirst(p), f.Memory == perhaps && isOfStart && !e.OfUpdate && !e.Duplicate:
		f.leaveMemory()
	}
}

// missedByPoll notes that a file had gone when the poll that listed it came to read it. That says nothing about any version.
func (l *Ledger) missedByPoll(p manifest.Path, f *file) {
	if l.Layout.KindOf(p) == CARs || f.Memory == perhaps {
		f.leaveMemory()
	}
	if !f.Gone() && !l.ahead[p] { // it is back
		f.Doubt.miss()
		l.await(f)
	}
}

func (f *file) refuse(r refusal) {
	r.Digest = f.Digest
	r.Answers = f.Open
	f.Refusal = &r
	f.Open = time.Time{}
	f.Poll.dequeue()
	f.Doubt.endMiss()
}

// writesBackUnannounced reports whether a write-back follows a failure, and its own line is below the level of the log.
func (l *Ledger) writesBackUnannounced(p manifest.Path, e Entry) bool {
	f := l.Files[p]
	if f == nil || !l.tenantOf(p).Spoke.IsZero() || f.WriteBack.isNear(e.At) {
		return false
	}
	malformedUpdate := e.Malformed && f.Memory != absent
	return e.OfUpdate || malformedUpdate
}

func (l *Ledger) restoring(p manifest.Path, at time.Time) {
	f := l.Files[p]
	if f == nil || f.Refusal == nil && !l.hadReasonToRead(p, at) {
		return
	}
	l.noteFaulty(p)

	refused, isRaced := l.refusedVersion(p, at)
	if f.Refusal == nil {
		f.Refusal = &refusal{Error: f.EarlierError}
	}
	f.WriteBack = writeBack{At: at, Error: f.Refusal.Error, For: refused, IsRaced: isRaced, Before: l.committedBefore(p, refused)}
	f.Refusal.Restored = false
	f.Memory = present

	// Commands wait for the write, because it would overwrite a quick correction.
	f.Open = cmp.Or(f.Open, f.Refusal.Answers, f.Noticed, l.in.Now)
	if l.wasJustWritten(p, at) {
		f.Refusal.Digest = ""
		f.WriteBack.For = ""
		f.restored()
	}
}

// endWriteBack notes that the last write so far was the write-back. A look may have taken a part of it for the whole.
func (l *Ledger) endWriteBack(key string, at time.Time) {
	p, f := l.onlyWithName(key)
	if f == nil || !f.WriteBack.isNear(at) {
		return
	}

	switch {
	case l.ahead[p] && !l.in.OtherClock: // a user may have replaced it before any look
		f.WriteBack.Ended = at
		f.Poll.skip()
	case !l.ahead[p] && f.InPlace && f.WriteBack.Done && !at.Before(f.Since):
		f.restored()
	}
}

// wasJustWritten reports whether a write that follows a line of some time may only seem to precede it.
func (l *Ledger) wasJustWritten(p manifest.Path, at time.Time) bool {
	f := l.Files[p]
	return !l.ahead[p] && f.InPlace && f.Name != "" && at.Sub(f.Since) < clockTick
}

// pollFailed notes that an update has ended the poll. The log does not say which. If the files do not show it either,
// all of them are offered again, and the deployer then refuses that one with its path.
func (l *Ledger) pollFailed(id string, e Entry) {
	began := l.tenant(id).PollBegan
	var suspects []manifest.Path
	for p, f := range l.filesOf(id) {
		isOld := f.Open.IsZero() && began.Sub(f.Since) > max(time.Minute, 2*l.pollTime())
		isJudged := e.Kind == UserStores && l.Layout.KindOf(p) == UserStores
		if f.Gone() || !f.Poll.isQueued() || f.isAnswered() || isOld || isJudged {
			continue
		}
		f.Doubt.miss()
		f.Record.failPoll(f.Memory)
		if f.Record != recordStuck && l.Layout.KindOf(p) != CARs {
			f.PollError = e.Error
		}
		l.await(f)
		if l.mayHaveCaused(p, e) {
			suspects = append(suspects, p)
		}
	}

	fitting := lists.Filter(suspects, func(p manifest.Path) bool { return l.fitsError(p, e) })
	if len(fitting) == 1 && e.Culprit == "" {
		suspects = fitting
	}

	// Each file with the missing class would fail. An offer would only get it stuck, too.
	if len(suspects) == 1 || e.Culprit != "" {
		for _, p := range suspects {
			l.noteFaulty(p)
			l.Files[p].refuse(refusal{Error: e.Error})
			if len(suspects) == 1 {
				l.Files[p].Record = recordStuck
			}
		}
	}
}

// fitsError reports whether a file has the mistake that an error describes.
func (l *Ledger) fitsError(p manifest.Path, e Entry) bool {
	if m := missingElement.FindStringSubmatch(e.Error); m != nil {
		return !l.in.Mentions(p, m[1])
	}
	m := wrongValue.FindStringSubmatch(e.Error)
	return m != nil && l.in.HasValue(p, m[1])
}

func (l *Ledger) mayHaveCaused(p manifest.Path, e Entry) bool {
	kind := l.Layout.KindOf(p)
	isUpdate := l.Files[p].Memory != absent && l.Files[p].Record != recordStuck && IsSynapse(kind)
	ofThatKind := e.Kind == "" || e.Kind == kind
	switch {
	case e.Error == "", e.Vague, e.Unrelated, !isUpdate, !ofThatKind, l.ahead[p]:
		return false
	case e.Culprit != "":
		return l.in.Mentions(p, e.Culprit)
	}
	return l.isAboutDisk(p, e.At)
}
