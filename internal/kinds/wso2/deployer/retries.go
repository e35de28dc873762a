package deployer

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/wso2/provides"
	"github.com/gatesync/gatesync/manifest"
)

// This file gives a refused artifact another try when its cause may have gone. The deployer itself waits for a new modification time.
//
// Only the load of another artifact, or the end of a service that ran, earns a try.
// A try that fails is neither, so the tries come to an end.

// faultyOf returns the files of a tenant that have had a refusal or a failure in this step, or at its beginning.
// Only the first call of a step looks at all files, so an import costs the same for each artifact that loads.
func (l *Ledger) faultyOf(id string) iter.Seq2[manifest.Path, *file] {
	if l.faulty == nil {
		l.faulty = map[manifest.Path]*file{}
		for p, f := range l.Files {
			if f.Refusal != nil || f.Unexplained != nil {
				l.noteFaulty(p)
			}
		}
	}
	return l.ofTenant(id, l.faulty)
}

// noteFaulty tells faultyOf that a line of the log may refuse a file.
func (l *Ledger) noteFaulty(p manifest.Path) {
	if l.faulty != nil {
		l.faulty[p] = l.Files[p]
	}
}

// earnTries notes that the gateway has loaded or dropped a file, which may be what the tenant's refused artifacts needed.
// p is "" for a file that the ledger does not follow, such as a connector.
func (l *Ledger) earnTries(id string, p manifest.Path) {
	for other, f := range l.faultyOf(id) {
		isTriedAnyway := f.Poll.isQueued() || l.ahead[other]
		if other != p && l.gainsFromTry(other, f) && !isTriedAnyway {
			f.Refusal.Retry = true
		}
		if other != p && f.Unexplained != nil {
			f.Unexplained.Retry = true
		}
	}
}

// earnTriesOfDuplicates notes that the gateway has dropped a deleted file, whose name or context a refused one may have too.
func (l *Ledger) earnTriesOfDuplicates(id string) {
	for p, f := range l.faultyOf(id) {
		if !f.Gone() && l.gainsFromTry(p, f) && isClash(f.Refusal.Error) {
			f.Refusal.Retry = true
		}
	}
}

// isClash reports whether an error says that another file has a name or a context.
func isClash(err string) bool { return duplicate.MatchString(err) || usedContext.MatchString(err) }

// awaitTriesWithConnector makes the refusals provisional again that a connector which has just loaded may cure.
func (l *Ledger) awaitTriesWithConnector(id string) {
	for _, f := range l.faultyOf(id) {
		if r := f.Refusal; r != nil && r.Retry && badMediator.MatchString(r.Error) {
			r.Open = l.in.Now
		}
	}
}

// curableSince returns since when a refusal is provisional, or zero.
// A start also reads unchanged files, and their connectors may follow them.
func (l *Ledger) curableSince(p manifest.Path, f *file, err string) time.Time {
	if l.isStarting(p) && badMediator.MatchString(err) {
		return cmp.Or(f.Open, l.in.Now)
	}
	return f.Open
}

// isStarting reports whether the gateway, or the tenant of a file, is reading all its files.
func (l *Ledger) isStarting(p manifest.Path) bool {
	began := l.Process
	if super := l.Tenants[SuperTenant]; super != nil { // without a pid file, Micro Integrator shows its start only by this load
		began = lists.Latest(began, super.Loaded)
	}

	isNewProcess := began.After(l.Up) && l.in.Now.Sub(began) < longestStep
	return isNewProcess || !l.tenantOf(p).Starting.IsZero()
}

// gainsFromTry reports whether the deployer has found a fault with a whole file, which another file may cure.
// A user store gets no try, because its failure ends the poll for all other files.
func (l *Ledger) gainsFromTry(p manifest.Path, f *file) bool {
	if f.Refusal == nil || l.Layout.KindOf(p) == UserStores {
		return false
	}

	lacksAll := f.Name != "" && f.Memory == absent && !f.Refusal.Blameless
	lacksCurable := f.isPartial() && f.Refusal.Rival == "" && mayDependOnOtherCAR(f.Refusal.Error)
	return (lacksAll || lacksCurable) && !l.repeatsProxy(p, f)
}

// repeatsProxy reports whether a CAR has a proxy service that runs from a file which stays. A try would undeploy that one.
func (l *Ledger) repeatsProxy(p manifest.Path, f *file) bool {
	return slices.ContainsFunc(f.Provides.AllServices(), func(s provides.Service) bool {
		return s.Kind == provides.Proxies && !l.VersionOf(l.holderOf(p, s)).Gone()
	})
}

// refusedAgain notes a failure of a file that is refused already. It answers any try that was earned before.
func (f *file) refusedAgain() {
	f.Refusal.Retry = false
	f.Poll.dequeue()
}

// mayDependOnOtherCAR reports whether an error is that of a missing connector, or of a name that another CAR has.
func mayDependOnOtherCAR(err string) bool {
	return badMediator.MatchString(err) || isClash(err)
}

// rivalOf returns the running version of the same application with which an error says that a CAR clashes, or "".
func (l *Ledger) rivalOf(p manifest.Path, err string) manifest.Path {
	if !isClash(err) {
		return ""
	}
	return l.otherVersionOf(p)
}

// otherVersionOf returns another file of a CAR's application that the gateway may run, or "".
func (l *Ledger) otherVersionOf(p manifest.Path) (rival manifest.Path) {
	id, _ := l.Layout.split(p)
	for other, f := range l.bundlesOf(id) {
		isVersion := other != p && l.Layout.KindOf(other) == CARs && applicationOf(f) == applicationOf(l.Files[p])
		if isVersion && f.Memory != absent {
			rival = max(rival, other)
		}
	}
	return rival
}

// noteGoneRival gives a CAR its try as soon as its rival's file has gone, so that one poll exchanges the two.
// So does a rival that has had its answer, and does not bring the missing service.
func (l *Ledger) noteGoneRival(p manifest.Path, f *file) {
	r := f.Refusal
	if r == nil || r.Rival == "" {
		return
	}

	hasGone := l.VersionOf(r.Rival).Gone()
	if hasGone || l.lacksService(p, f) && l.Files[r.Rival].Open.IsZero() {
		r.Rival, r.Retry, r.Open = "", true, earlier(r.Open, l.in.Now)
	}
}

// isProvisional reports whether the rest of a release may still cure a refusal, so that commands and rollouts go on waiting.
func (f *file) isProvisional() bool { return f.Refusal != nil && !f.Refusal.Open.IsZero() }

// retryRefused returns the refused files to offer, and ends the provisional refusals that nothing can cure any more.
func (l *Ledger) retryRefused() (offer []manifest.Path) {
	var provisional []*file
	awaitsAnswer := false
	for p, f := range l.Files {
		l.noteGoneRival(p, f)
		if l.mayRetry(p, f) {
			f.retry(l.in.Now)
			offer = append(offer, p)
		}
		if f.isProvisional() {
			provisional = append(provisional, f)
			awaitsAnswer = awaitsAnswer || l.isStarting(p)
		}
		awaitsAnswer = awaitsAnswer || !f.Open.IsZero() && !f.isAnswered()
	}

	for _, f := range provisional {
		awaitsTry := f.Refusal.Retry && l.in.Deaf // the log can tell of a start before the node has seen the open port
		mayBeCured := awaitsAnswer || awaitsTry
		if !mayBeCured || l.in.Now.Sub(f.Refusal.Open) > l.longestWait() {
			f.Refusal.Open = time.Time{}
		}
	}
	return offer
}

// mayRetry reports whether a file has earned a try, and whether that disturbs neither a save nor another gateway.
func (l *Ledger) mayRetry(p manifest.Path, f *file) bool {
	if f.Refusal == nil || !f.Refusal.Retry {
		return false
	}
	polls := l.Timers.HotDeployment && !l.in.Deaf
	return polls && !l.isSaving(p) && (l.in.MateMayRun == nil || !l.in.MateMayRun(p))
}

// awaitsNextTry reports whether the deployer's next poll takes a refused file again, because that has a new time.
func (l *Ledger) awaitsNextTry(f *file) bool {
	polls := l.Timers.HotDeployment && !l.in.Deaf
	mayLoad := !f.Refusal.Blameless && !f.Refusal.Restored && !f.Gone() && f.Record != recordStuck
	return polls && mayLoad && f.Poll.isQueued() && l.in.Now.Sub(f.triedSince()) < l.longestWait()
}

// triedSince returns when a file has last got a new time.
func (f *file) triedSince() time.Time { return lists.Latest(f.Since, f.Offered) }

// retry notes the offer of a refused file. A refusal that was reported stands until the gateway loads the file.
func (f *file) retry(now time.Time) {
	f.Offered = now
	f.Poll.queue()
	f.Refusal.Retry = false
	if f.isProvisional() {
		f.Open = f.Refusal.Open
		f.EarlierError = f.Refusal.Error
		f.Refusal = nil
		f.Doubt.list()
	}
}
