package deployer

import (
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
	return s != nil && write.Sub(s.Last) < l.saveTime()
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
		if len(named) == 0 && !l.explains(s, now) {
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

// longestBlindTime is the longest pause between two looks that is taken to hide only one write of a file.
const longestBlindTime = 2 * time.Second

// doubtUnwatchedSave waits for the deployer's line if another machine may have overwritten a save before any look has found it.
// The deployer would skip that version as the gateway's own, so the file gets an offer.
func (l *Ledger) doubtUnwatchedSave(w *write) {
	blindTime := w.Since.Sub(lists.Latest(l.Heard, w.save.First))
	isOnFileServer := l.in.OtherClock
	if !isOnFileServer || l.Heard.IsZero() || !l.Timers.HotDeployment || blindTime <= longestBlindTime {
		return
	}

	w.f.Runs = ""
	w.f.Noticed = l.in.Now
	w.f.Doubt.miss()
	l.await(w.f)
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
		if l.in.Now.Sub(s.Last).Abs() < l.saveTime() {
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
	if s.Versions == 0 || s.Removes || s.Queued || !isObserved {
		return
	}

	files := lists.Filter(l.withName(key), l.mayBeOnDisk)
	isNew := len(files) == 0 && !l.APIsFromDatabase
	isUnwritten := len(files) == 1 && s.Replaces && !l.ahead[files[0]] && l.Files[files[0]].Since.Before(s.First)
	if isNew || isUnwritten {
		l.lose(key, "It has not written that change into the file. No other gateway serves it, and neither does this one after a restart.")
	}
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

// lose reports that a part of a save has reached no file, unless the Publisher has shown an error for that save.
// The report names the file of the API, because that is what its team waits for.
func (l *Ledger) lose(key, why string) {
	_, a := l.apiOf(key)
	if a != nil && a.HasEndedInFailure() && a.Failure.Error != "" {
		return
	}

	named := key
	if a != nil && a.Main != "" && a.Main != key {
		_, _, part := publisher.SplitKey(key)
		named = a.Main
		why = fmt.Sprintf("That concerns its part %q. %s", part, why)
	}

	p, _ := l.onlyWithName(named)
	if p == "" {
		p = l.publisherPath(named)
	}
	if p != "" && len(l.Losses) < maxNames {
		l.Losses[key] = &loss{Path: p, At: l.in.Now, Why: why}
	}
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
