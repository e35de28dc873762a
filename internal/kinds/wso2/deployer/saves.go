package deployer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/wso2/publisher"
	"github.com/gatesync/gatesync/manifest"
)

// This file follows the changes that users make through the admin service, from their lines to their files.

// save is a change that the admin service has made in memory, and has yet to write.
// The deployer's own work begins with the same lines, and looks like a save until the deployer's line follows.
type save struct {
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
	Noticed time.Time `json:"noticed"`
	Removes bool      `json:"removes,omitempty"`
	// Versions counts the versions that were put into memory, without those that the deployer has accounted for.
	Versions int `json:"versions,omitempty"`
	// Replaces is set if the gateway ran the artifact before, so that the lines are not those of a start.
	Replaces bool `json:"replaces,omitempty"`
	// Queued is set if the deployer had a reason to load the file.
	Queued bool `json:"queued,omitempty"`
	// IsOwed is set if only a write can explain the lines. A busy gateway is late with it, so the save lasts up to longestStep.
	IsOwed bool `json:"owed,omitempty"`
}

// loss is a save that has reached no file.
type loss struct {
	Path manifest.Path `json:"path"`
	At   time.Time     `json:"at"`
	Why  string        `json:"why"`

	IsDeletion bool `json:"deletion,omitempty"`
}

// lossTime is how long a loss is reported if the artifact does not change again.
const lossTime = time.Hour

func (l *Ledger) itemOfLoss(lost *loss) artifact.Item {
	it := artifact.Item{Path: string(lost.Path), State: artifact.Lost, Why: lost.Why, Advice: "Save it again in the Publisher."}
	if lost.IsDeletion {
		it.Advice = "Delete that file, and those of its endpoints and policies."
	}
	if !l.VersionOf(lost.Path).Gone() { // otherwise a touch would make an empty file
		it.Advice += " To do without that change, touch the file on this gateway."
	}
	return it
}

// explains reports whether a write at some time may be that of a save, which may be nil.
func (l *Ledger) explains(s *save, write time.Time) bool {
	return s != nil && write.Sub(s.Last) < l.patienceFor(s)
}

// patienceFor returns how long after its last line the write of a save may come.
func (l *Ledger) patienceFor(s *save) time.Duration {
	if s.IsOwed {
		return max(longestStep, l.saveTime())
	}
	return l.saveTime()
}

func (l *Ledger) isSaving(p manifest.Path) bool {
	return len(l.Saves) > 0 && l.Saves[l.keyOf(p)] != nil
}

// BeingWritten returns the files that the admin service is about to write. No event may report that on a mount.
// Before a save without a file is given up, the empty path asks for a look at all files.
func (l *Ledger) BeingWritten(now time.Time) (paths []manifest.Path) {
	for key, s := range l.Saves {
		named := l.withName(key)
		paths = append(paths, named...)
		if len(named) == 0 && now.Sub(s.Last) >= l.saveTime() {
			paths = append(paths, "")
		}
	}
	for _, a := range l.APIs {
		if now.Sub(a.LastCall()) < stallTime {
			paths = append(paths, l.filesOfAPI(a)...)
		}
	}
	slices.Sort(paths)
	return paths
}

// noteSave notes a change in memory, whose file is about to follow.
func (l *Ledger) noteSave(key string, e Entry) {
	p, f := l.onlyWithName(key)
	if f == nil && e.Event == Removed { // the file has gone first
		delete(l.Saves, key)
		delete(l.Losses, key)
		l.undeployed(l.withName(key), e)
		return
	}
	if f != nil && e.Event == Added && l.wasJustWritten(p, e.At) && !f.WriteBack.isNear(e.At) {
		delete(l.Saves, key)
		delete(l.Losses, key)
		if _, pt := l.partAt(p); pt != nil {
			pt.Written = f.Digest
		}
		l.noteConfirmed(p)
		f.saved()
		l.doubtSharedSave(f)
		return
	}

	s := l.Saves[key]
	if !l.explains(s, e.At) {
		s = &save{First: e.At, Noticed: l.in.Now, Queued: f != nil && f.Poll == pollQueued}
	}
	s.Last = lists.Earliest(e.At, s.First.Add(l.saveTime())) // lines alone keep nobody waiting for long
	s.Removes = e.Event == Removed
	s.Replaces = s.Replaces || s.Removes || e.OfUpdate || f != nil && f.Memory == present
	if !s.Removes {
		s.Versions++
	}
	if len(l.Saves) < maxNames {
		l.Saves[key] = s
	}
}

// saveWritten notes that a file has what the gateway runs. After a loss, that is not what the user has saved.
func (l *Ledger) saveWritten(key string, p manifest.Path) {
	if l.Saves[key].Versions > 0 {
		delete(l.Losses, key)
	}
	delete(l.Saves, key)
	l.noteConfirmed(p)
	l.Files[p].saved()
}

// doubtSharedSave waits for the deployer's line about a file on a file server, where another machine may have overwritten
// the save before any look has found it. Neither the times of the looks nor the server's clock can rule that out.
// The deployer would skip that version as the gateway's own, so the file gets an offer.
func (l *Ledger) doubtSharedSave(f *file) {
	if !l.in.OtherClock || l.Heard.IsZero() || !l.Timers.HotDeployment {
		return
	}

	f.Runs = ""
	f.Noticed = l.in.Now
	f.Doubt.miss()
	l.await(f)
}

// overtakeSave notes that the deployer has loaded or dropped an artifact. That undoes a save which is not written yet.
func (l *Ledger) overtakeSave(key string, e Entry) {
	l.discountCall(key, e)
	s := l.Saves[key]
	if s == nil {
		return
	}
	if e.Event == Deployed {
		s.Versions-- // the deployer's own
	}
	isLost := s.Versions > 0 && l.explains(s, e.At) && l.wasWatched(s)
	s.Versions = 0

	if !isLost {
		l.dropEcho(key, e.At)
		return
	}
	l.lose(key, "Before it had written that change, a poll replaced it with the state of the file. No gateway serves it.")
	if e.Event == Undeployed { // no write follows
		delete(l.Saves, key)
	}
}

// dropEcho forgets what looked like a save, and was the dependency tracker's line for the deployer's own work.
func (l *Ledger) dropEcho(key string, at time.Time) {
	if s := l.Saves[key]; s != nil && at.Sub(s.First) < 2*readTime {
		delete(l.Saves, key)
	}
}

// wasWatched reports whether the ledger would have seen the write of a save, even if another change had followed soon.
func (l *Ledger) wasWatched(s *save) bool {
	return !l.Heard.IsZero() && s.Noticed.Sub(s.First) < l.saveTime()
}

// expireSaves gives up the saves whose files have not come. It is unknown then what the gateway runs.
func (l *Ledger) expireSaves() {
	maps.DeleteFunc(l.Losses, func(_ string, lost *loss) bool { return l.in.Now.Sub(lost.At).Abs() > lossTime })

	for key, s := range l.Saves {
		s.IsOwed = !l.in.Deaf && l.wasWatched(s) && l.isUnwritten(key, s) && l.pathOfLoss(key) != ""
		if l.in.Now.Sub(s.Last).Abs() < l.patienceFor(s) {
			continue
		}
		l.giveUpSave(key, l.in.Deaf)

		_, f := l.onlyWithName(key)
		if f == nil {
			continue
		}
		f.Runs = ""
		if f.Since.After(s.First) && f.Refusal == nil { // another version has replaced that of the save
			f.Doubt.miss()
			f.Poll.queue()
			l.await(f)
		}
	}
}

// giveUpSave forgets a save whose write is no longer expected. It is a loss unless the lines may have another cause.
func (l *Ledger) giveUpSave(key string, hasStopped bool) {
	s := l.Saves[key]
	delete(l.Saves, key)

	if s.Removes && hasStopped {
		l.giveUpDeletion(key, s)
		return
	}

	isObserved := l.wasWatched(s) || hasStopped && publisher.OwnerOf(key) != ""
	if isObserved && l.isUnwritten(key, s) {
		l.lose(key, "It has not written that change into the file. No other gateway serves it, and neither does this one after a restart.")
	}
}

// isUnwritten reports whether a save has put a version into memory that no file has, and that the deployer does not account for.
func (l *Ledger) isUnwritten(key string, s *save) bool {
	if s.Versions == 0 || s.Removes || s.Queued {
		return false
	}

	files := lists.Filter(l.withName(key), l.mayBeOnDisk)
	isNew := len(files) == 0 && !l.APIsFromDatabase
	isUnchanged := len(files) == 1 && s.Replaces && !l.ahead[files[0]] && l.Files[files[0]].Since.Before(s.First)
	return isNew || isUnchanged
}

// giveUpDeletion reports the deletion of an API that the gateway's stop has kept from reaching the file.
func (l *Ledger) giveUpDeletion(key string, s *save) {
	p, f := l.onlyWithName(key)
	isOfPublisher := l.publisherPath(key) != "" && publisher.OwnerOf(key) != ""
	if f == nil || !isOfPublisher || s.Queued || len(l.Losses) >= maxNames {
		return
	}

	if isUntouched := l.mayBeOnDisk(p) && !l.ahead[p] && f.Since.Before(s.First); isUntouched {
		const why = "It has stopped before it had deleted the API's file, so the gateways go on serving that API."
		l.Losses[key] = &loss{Path: p, At: l.in.Now, Why: why, IsDeletion: true}
	}
}

// lose reports that a part of a save has reached no file.
func (l *Ledger) lose(key, why string) {
	if _, a := l.apiOf(key); a != nil && a.Main != "" && a.Main != key {
		_, _, part := publisher.SplitKey(key)
		why = fmt.Sprintf("That concerns its part %q. %s", part, why)
	}

	if p := l.pathOfLoss(key); p != "" && len(l.Losses) < maxNames {
		l.Losses[key] = &loss{Path: p, At: l.in.Now, Why: why}
	}
}

// pathOfLoss returns the file that the report of a lost part names. That is the file of the API, because its team waits for it.
// It returns "" if the artifact needs no file, or if the Publisher has shown an error for that save.
func (l *Ledger) pathOfLoss(key string) manifest.Path {
	_, a := l.apiOf(key)
	if a != nil && a.HasEndedInFailure() && a.Failure.Error != "" {
		return ""
	}

	if a != nil && a.Main != "" {
		key = a.Main
	}
	p, _ := l.onlyWithName(key)
	return cmp.Or(p, l.publisherPath(key))
}

// endLosses notes that a user has dealt with a file. Files that are put back end no loss.
func (l *Ledger) endLosses(w *write) {
	if a, _ := l.partAt(w.Path); a != nil && a.IsReturning() && a.IsDamaged() && !a.Failure.Dismissed {
		return
	}
	maps.DeleteFunc(l.Losses, func(key string, lost *loss) bool { return key == w.key || lost.Path == w.Path })
}

// publisherPath returns the path that the Publisher gives to an API, or "". Artifacts of other kinds may exist without a file.
func (l *Ledger) publisherPath(key string) manifest.Path {
	if _, kind, _ := publisher.SplitKey(key); kind != "api" {
		return ""
	}
	return l.usualPath(key)
}

// usualPath returns the path that the gateway gives to an artifact, or "" if the tree can have none.
func (l *Ledger) usualPath(key string) manifest.Path {
	id, kind, name := publisher.SplitKey(key)
	p := l.Layout.join(id, synapseDir+kind+"/"+strings.Replace(name, ":v", "_v", 1)+".xml")
	if _, err := manifest.ParsePath(string(p)); err != nil {
		return ""
	}
	return p
}
