package deployer

import (
	"cmp"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
)

// write is a Change with what the ledger knew when it came.
type write struct {
	Change
	f   *file  // the record, which has the new version already
	was file   // the record before
	key string // see nameKey

	save      *save // the announced save or removal that may explain the write, or nil
	restoring bool  // an announced write-back may explain it
	isOffer   bool  // it only offers the same content again
}

func (w *write) isWhole() bool { return w.Name != "" }

// isExpected reports whether the gateway has announced that it writes the file.
func (w *write) isExpected() bool { return w.save != nil || w.restoring }

// fitsRemoval reports whether the write is what an announced removal does.
func (w *write) fitsRemoval() bool { return w.save != nil && w.save.Removes && w.Gone() }

// fitsSave reports whether the write is what an announced save does.
func (w *write) fitsSave() bool {
	return w.save != nil && !w.save.Removes && w.f.InPlace && w.isWhole() && !w.isOffer
}

// change notes a new version of a file.
func (l *Ledger) change(c Change) {
	w := l.recordVersion(c)
	l.noteReplaced(w.Path, &w.was)
	l.endOutdatedFacts(w)
	echo := l.attribute(w)
	l.updateState(w, echo)
	l.finishChange(w)
}

// recordVersion puts a new version into the file's record, and finds the announcements that may explain it.
func (l *Ledger) recordVersion(c Change) *write {
	f := l.Files[c.Path]
	w := &write{Change: c, f: f, was: *f}
	delete(l.ahead, c.Path)
	if w.isWhole() && c.Name != f.Known {
		l.unindex(c.Path)
		f.Known = c.Name
		l.index(c.Path)
	}

	if c.Provides != nil && c.Digest != f.Digest {
		if f.Memory == present {
			f.Replaced = f.inMemory()
		}
		f.Provides = c.Provides
	}
	f.Provides = cmp.Or(f.Provides, c.Provides)

	f.Version = c.Version
	f.Poll.queue()
	isRecreated := (w.was.Gone() || !c.IsCommitted) && l.awaitsReturn(c.Path) // no look may have found it missing
	f.InPlace = c.Inode == w.was.Inode || w.was.Gone() && !c.Received || isRecreated
	f.Echo = artifact.Edit
	if w.isWhole() || c.Gone() {
		f.Received = c.Received
	}

	w.key = l.keyOf(c.Path)
	l.noteDefinition(w.key)
	s := l.Saves[w.key]
	isRemoval := s != nil && s.Removes && c.Gone() // a deletion has the time of its folder, which may have changed since
	if isRemoval || l.explains(s, c.Since) {
		w.save = s
	}
	w.restoring = f.WriteBack.explains(c.Since)
	w.isOffer = c.Digest == w.was.Digest && artifact.IsOffer(w.was.MTime, c.MTime)
	return w
}

// endOutdatedFacts forgets a lost save or a race with the deployer, if the write shows that it is over.
func (l *Ledger) endOutdatedFacts(w *write) {
	mayBeSave := w.save != nil && w.f.InPlace
	if !w.isOffer && !mayBeSave && len(l.Losses) > 0 {
		l.endLosses(w)
	}
	if w.isOffer && w.Since.Sub(w.was.Since) >= readTime { // whenever the deployer has read the file since, it had this content
		w.f.Reading.endRace()
	}
}

// attribute tells the file's API about a write.
// For a write that the gateway has not announced, it returns whether that is an echo.
func (l *Ledger) attribute(w *write) artifact.Fate {
	l.noteWrite(w)
	if w.isOffer || w.isExpected() {
		return artifact.Edit
	}
	return l.echoIn(w.Change, &w.was)
}

// updateState applies the first explanation that fits a write.
func (l *Ledger) updateState(w *write, echo artifact.Fate) {
	f := w.f
	wasAway := l.in.Now.Sub(l.Heard) > restoreTime // the inode may be that of a version which no look has found

	switch {
	case w.Gone():
		l.fileRemoved(w)
	case w.restoring && (f.InPlace || wasAway || l.printsOverUnseen(w)): // before a save, so that no line can get a write-back committed
		l.fileWrittenBack(w)
	case w.fitsSave():
		l.saveWritten(w.key, w.Path)
		l.doubtSharedSave(f)
	case echo != artifact.Edit:
		f.echoed(echo, &w.was)
	case w.was.Echo == artifact.Reprint && w.Digest == f.Runs: // the file is back, and has the time that the deployer skips
		f.Earlier = nil
	case l.returnsToWriteBack(w.Change, &w.was):
		f.loaded()
		f.Poll = pollOwnWrite
	case w.Digest != w.was.Digest:
		l.fileEdited(w)
	case !w.isOffer && l.isTouchOfRunningCAR(w.Path, f, w.was.Version):
		l.touched(f)
	case f.Refusal != nil && !f.Refusal.Restored:
		l.refusedFileTouched(w)
	}
}

func (l *Ledger) fileRemoved(w *write) {
	l.newContent(w.f, w.was)
	if w.fitsRemoval() {
		delete(l.Saves, w.key)
		w.f.unlinked()
	}
	if w.restoring { // a gateway without the property workerNode renames the file first
		w.f.Refusal = w.was.Refusal
	}
}

func (l *Ledger) fileWrittenBack(w *write) {
	if w.isWhole() {
		w.f.WriteBack.IsOutdated = l.overwritesUnread(w)
		w.f.restored()
		w.f.WriteBack.Of = l.sourceOfPrint(w.Path, &w.was)
	}
}

func (l *Ledger) fileEdited(w *write) {
	l.newContent(w.f, w.was)
	w.f.Origin.forgetSave()
	if w.isExpected() {
		w.f.Doubt.miss()
	}
}

// refusedFileTouched waits for a new answer of the gateway, if the refusal may not hold any longer.
func (l *Ledger) refusedFileTouched(w *write) {
	f := w.f
	hasNewTime := w.MTime != w.was.MTime
	if hasNewTime { // the next poll tries it anyway
		f.Refusal.Retry = false
	}

	aboutOtherVersion := f.Refusal.Digest == ""
	successIsSilent := l.tenantOf(w.Path).Spoke.IsZero() // so only a new error can keep the refusal
	isTouchedCAR := l.Layout.KindOf(w.Path) == CARs && hasNewTime && !w.isOffer
	isTriedAgain := isTouchedCAR && l.Timers.HotDeployment && (!f.Refusal.Blameless || f.Refusal.Silent)
	if aboutOtherVersion || successIsSilent || isTriedAgain {
		f.Refusal = nil
		f.Origin.forgetFind()
		f.Noticed = l.in.Now
		l.await(f)
	}
}

// finishChange notes when the file was created, and ends the wait for an answer that the write itself has given.
func (l *Ledger) finishChange(w *write) {
	f := w.f
	if w.was.Gone() && !w.Gone() && !l.Heard.IsZero() {
		f.Created = w.Since
	}
	if f.isAnswered() && !f.WriteBack.explains(w.Since) {
		f.Open = time.Time{}
	}
}

// newContent begins the wait for the gateway's answer.
func (l *Ledger) newContent(f *file, was file) {
	f.remember(&was)

	mayHaveRead := !was.Since.IsZero() && !was.isAnswered()
	if mayHaveRead && f.Record != recordStuck && l.Timers.HotDeployment {
		f.Runs = ""
	}
	f.Reading = l.readingOf(f, was, mayHaveRead)
	if f.Gone() && mayHaveRead && f.Memory == absent && l.Timers.HotDeployment {
		f.Memory = perhaps
	}
	f.Refusal = nil
	f.PollError = ""
	if was.Refusal != nil {
		f.EarlierError = was.Refusal.Error // this change may be the beginning of its write-back
	} else if !was.Gone() { // `rm` and `cp` are one change for the deployer
		f.EarlierError = ""
	}
	f.Doubt = doubtNone
	if f.Poll.skips() {
		f.Doubt = doubtMissed
	}
	if f.noteListed(&was) {
		f.Doubt.unlist()
	}
	f.Served = false
	f.IsHearsay = false
	f.OwnLine = nil
	f.Origin.forgetFind()
	if l.Heard.IsZero() {
		f.Origin = originFound
	}
	f.Offers = 0
	f.Noticed = l.in.Now

	// Nobody waits for the old files that the first step finds.
	if !l.Heard.IsZero() || l.in.Now.Sub(f.Since) < l.Delay {
		l.await(f)
	}
}

// readingOf returns whether new content may have come while the deployer read the version before.
func (l *Ledger) readingOf(f *file, was file, mayHaveRead bool) reading {
	stillRaced := was.Reading == readingRaced && f.Since.Sub(was.Since) < readTime // as when a look has found the file half written

	// The deployer reads a touched file again, whatever it has answered before.
	mayBeReading := mayHaveRead || was.Poll.isQueued()
	if f.Gone() && was.Open.IsZero() && l.tenant(SuperTenant).Starting.IsZero() {
		mayBeReading = was.Poll.isQueued() // a deletion may be much older than it seems, and a restart alone leaves nothing to read
	}

	if mayBeReading && was.Name != "" || stillRaced {
		return readingRaced
	}
	return readingCalm
}

func (l *Ledger) await(f *file) { f.Open = cmp.Or(f.Open, l.in.Now) }
